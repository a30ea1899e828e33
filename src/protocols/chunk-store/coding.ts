import { decode, encode } from '../../kernel/index.ts';

/** A piece is a part of a chunk, or makes up for a lost part; the chunk had so many bytes. */
export interface Piece {
  readonly length: number;
  readonly bytes: Uint8Array;
}

/** A chunk is kept in three pieces. Missing ones are undefined; null if too few are there. */
export interface Coding {
  split(chunk: string): readonly Piece[];
  join(pieces: readonly (Piece | undefined)[]): string | null;
}

const xor = (a: Uint8Array, b: Uint8Array): Uint8Array => a.map((byte, at) => byte ^ (b[at] ?? 0));

const whole = (chunk: string): Piece => {
  const bytes = encode(chunk);
  return { length: bytes.length, bytes };
};

const textOf = (bytes: Uint8Array): string => String(decode(bytes));

export const CODINGS: Readonly<Record<'copies' | 'parity', Coding>> = {
  /** Copies take three times the room, and bear the loss of any two. */
  copies: {
    split: (chunk) => [whole(chunk), whole(chunk), whole(chunk)],
    join: (pieces) => {
      const piece = pieces.find((each) => each !== undefined);
      return piece === undefined ? null : textOf(piece.bytes);
    },
  },
  /** Two halves and their parity take half as much room again, and bear the loss of any one. */
  parity: {
    split: (chunk) => {
      const { length, bytes } = whole(chunk);
      const half = Math.ceil(length / 2);
      const [first, second] = [bytes.slice(0, half), new Uint8Array(half)];
      second.set(bytes.subarray(half));
      return [first, second, xor(first, second)].map((each) => ({ length, bytes: each }));
    },
    join: ([first, second, parity]) => {
      const left = first?.bytes ?? (second && parity && xor(second.bytes, parity.bytes));
      const right = second?.bytes ?? (first && parity && xor(first.bytes, parity.bytes));
      const length = first?.length ?? second?.length ?? 0;
      return left && right ? textOf(Uint8Array.of(...left, ...right).subarray(0, length)) : null;
    },
  },
};
