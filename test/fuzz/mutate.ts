import type { Random } from '../../src/exports/kernel.ts';

export function noise(random: Random, length: number): Buffer {
  return Buffer.from(
    Array.from({ length }, () => (random.chance(0.5) ? random.pick([0, 1, 0x7f, 0x80, 0xff]) : random.integer(256))),
  );
}

/** Damages bytes in one place: what is nearly right gets further into a parser than noise does. */
export function mutate(random: Random, bytes: Uint8Array): Buffer {
  const at = random.integer(bytes.length + 1);
  const length = 1 + random.integer(8);
  const rests = [
    [Buffer.from([(bytes[at] ?? 0) ^ (1 << random.integer(8))]), bytes.subarray(at + 1)],
    [noise(random, length), bytes.subarray(at + length)],
    [noise(random, length), bytes.subarray(at)],
    [bytes.subarray(random.integer(bytes.length + 1))],
    [],
  ];
  return Buffer.concat([bytes.subarray(0, at), ...random.pick(rests)]);
}

/** Cuts bytes into pieces, some of them tiny. */
export function cut(random: Random, bytes: Buffer): Buffer[] {
  const pieces: Buffer[] = [];
  for (let at = 0, end = 0; at < bytes.length; at = end) {
    end = at + 1 + random.integer(random.chance(0.3) ? 9 : bytes.length);
    pieces.push(bytes.subarray(at, end));
  }
  return pieces;
}

export const COUNTS: readonly number[] = [0, 1, 2, 3, 255, 65_536, 2 ** 31, 2 ** 32, 2 ** 48, Number.MAX_SAFE_INTEGER];
const TEXTS = ['', '/', 'a/', '__proto__', 'constructor', '\u{1f4a5}', 'x'.repeat(300)];
/** The last one throws when it is made a number or a text. */
const ODD = [null, true, -1, 0.5, Number.NaN, Number.POSITIVE_INFINITY, 2n ** 64n, [], new Map(), { toString: 0 }];

/** Changes plain data in one place, mostly deep down: to an extreme of its kind, or to something of another. */
export function distort(random: Random, value: unknown): unknown {
  if (random.chance(0.1)) return random.pick(ODD);
  if (value instanceof Uint8Array) return mutate(random, value);
  if (typeof value === 'number') return random.pick([...COUNTS, ...ODD]);
  if (typeof value === 'string') return random.pick([...TEXTS, ...ODD]);
  const entries = Object.entries(value ?? {});
  if (entries.length === 0) return random.pick(ODD);
  const [key, inner] = random.pick(entries);
  return Object.assign(Array.isArray(value) ? [] : {}, value, { [key]: distort(random, inner) });
}
