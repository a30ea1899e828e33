/**
 * Draws a program's random values from the seed. Node's own function runs first, to validate the arguments and to create
 * the result, whose bytes are then overwritten.
 */
import { createHook } from 'node:async_hooks';
import crypto, { type KeyObject, type webcrypto } from 'node:crypto';
import { matchesGlob } from 'node:path';
import { types } from 'node:util';
import type { Random } from '../../kernel/random.ts';
import { bytesOf } from './bytes-of.ts';
import { complete } from './completion.ts';
import { warnOnce } from './io/real-call.ts';
import { RANDOM_BYTES_ALIASES } from './node-internals/aliases.ts';
import { withoutWarnings } from './node-internals/binding.ts';
import { unseededUseOf } from './node-internals/resource-types.ts';
import { currentProgram, outsidePrograms, type Program } from './program.ts';
import type { ReplacedCall, Replacements } from './replacements.ts';
import { replaceResourceUsage } from './resource-usage.ts';

const { randomBytes, randomFillSync, randomInt } = crypto;

// Load Node's glob library now, because it consumes random numbers as it loads. Inside a program, that would change the
// values of only the first run.
withoutWarnings(() => matchesGlob('a', '*'));

export function replaceMathRandom(replacements: Replacements, math: Math): void {
  replacements.method(math, 'random', ({ program }) => bits53(program.random) / 2 ** 53);
}

export function replaceRandomness(replacements: Replacements): void {
  replaceMathRandom(replacements, Math);
  replaceBytes(replacements);
  replaceIdentifiers(replacements);
  replaceSecretKeys(replacements);
  replaceResourceUsage(replacements);
  warnOfUnseededValues(replacements);
}

function warnOfUnseededValues(replacements: Replacements): void {
  const warn = (program: Program, name: string, advice: string): void =>
    warnOnce(program, name, `the result differs between runs of one seed; ${advice}`);
  for (const { prototype, name } of [crypto.ECDH, crypto.DiffieHellman, crypto.DiffieHellmanGroup]) {
    replacements.method(prototype, 'generateKeys', ({ program, real }) => {
      warn(program, `crypto.${name}.generateKeys`, 'use a fixed key');
      return real();
    });
  }
  const hook = createHook({
    trackPromises: false,
    init(_id, type) {
      const unseeded = unseededUseOf(type);
      const program = unseeded && currentProgram();
      if (unseeded !== undefined && program !== undefined) warn(program, ...unseeded);
    },
  }).enable();
  replacements.onRestore(() => hook.disable());
}

function replaceBytes(replacements: Replacements): void {
  replacements.method(crypto, 'randomBytes', (call) =>
    withOptionalCallback(call, (args) => fill(call.program, unseeded(randomBytes, args) as Buffer)),
  );
  for (const alias of RANDOM_BYTES_ALIASES) replacements.value(crypto, alias, crypto.randomBytes);

  const fillPart = (program: Program, args: unknown[]): unknown => {
    const target = unseeded(randomFillSync, args) as NodeJS.TypedArray | ArrayBuffer;
    const [, offset = 0, count] = args as [unknown, number?, number?];
    const elementSize = 'BYTES_PER_ELEMENT' in target ? target.BYTES_PER_ELEMENT : 1;
    const rest = bytesOf(target).subarray(offset * elementSize);
    fill(program, count === undefined ? rest : rest.subarray(0, count * elementSize));
    return target;
  };
  replacements.method(crypto, 'randomFillSync', ({ program, args }) => fillPart(program, args));
  replacements.method(crypto, 'randomFill', (call) =>
    endsWithCallback(call.args) ? withOptionalCallback(call, (args) => fillPart(call.program, args)) : call.real(),
  );
  replacements.method(Object.getPrototypeOf(crypto.webcrypto), 'getRandomValues', ({ program, real }) => {
    const array = outsidePrograms(real) as NodeJS.TypedArray;
    fill(program, bytesOf(array));
    return array;
  });
  replacements.method(crypto, 'randomInt', (call) =>
    withOptionalCallback(call, (args) => {
      unseeded(randomInt, args);
      const [min, max] = (args[1] === undefined ? [0, args[0]] : args) as [number, number];
      const limit = 2 ** 53 - (2 ** 53 % (max - min)); // rejection sampling avoids modulo bias
      let drawn = bits53(call.program.random);
      while (drawn >= limit) drawn = bits53(call.program.random);
      return min + (drawn % (max - min));
    }),
  );
}

function replaceIdentifiers(replacements: Replacements): void {
  const uuid = ({ program, real }: ReplacedCall<object>, version: 4 | 7): string => {
    outsidePrograms(real);
    const bytes = fill(program, Buffer.alloc(16));
    if (version === 7) bytes.writeUIntBE(Date.now(), 0, 6);
    bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | (version << 4), 6);
    bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8);
    return bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  };
  replacements.method(crypto, 'randomUUID', (call) => uuid(call, 4));
  replacements.method(crypto, 'randomUUIDv7', (call) => uuid(call, 7));
  replacements.method(Object.getPrototypeOf(crypto.webcrypto), 'randomUUID', (call) => uuid(call, 4));
}

function replaceSecretKeys(replacements: Replacements): void {
  const { generateKeySync, subtle } = crypto;
  const secretKey = (program: Program, args: unknown[]): KeyObject =>
    crypto.createSecretKey(fill(program, (unseeded(generateKeySync, args) as KeyObject).export()));
  replacements.method(crypto, 'generateKeySync', ({ program, args }) => secretKey(program, args));
  replacements.method(crypto, 'generateKey', (call) =>
    endsWithCallback(call.args) ? withOptionalCallback(call, (args) => secretKey(call.program, args)) : call.real(),
  );
  replacements.method(Object.getPrototypeOf(subtle), 'generateKey', async ({ program, real }) => {
    const key = (await real()) as webcrypto.CryptoKey | webcrypto.CryptoKeyPair;
    if (!types.isCryptoKey(key) || !/^(?:AES-(?!OCB)|HMAC)/.test(key.algorithm.name)) return key;
    const bytes = fill(program, new Uint8Array(Math.ceil((key.algorithm as webcrypto.AesKeyAlgorithm).length / 8)));
    return subtle.importKey('raw', bytes, key.algorithm, key.extractable, key.usages);
  });
}

/** Returns the value that `draw` computes from the other arguments, or passes it to a final callback. */
function withOptionalCallback(call: ReplacedCall<object>, draw: (args: unknown[]) => unknown): unknown {
  const { program, args } = call;
  if (!endsWithCallback(args)) return draw(args);
  const callback = args.at(-1) as (error: null, value: unknown) => void;
  return complete(program, draw(args.slice(0, -1)), (value) => callback(null, value));
}

function endsWithCallback(args: readonly unknown[]): boolean {
  return args.length > 1 && typeof args.at(-1) === 'function';
}

function unseeded(real: (...args: never[]) => unknown, args: readonly unknown[]): unknown {
  return outsidePrograms(() => Reflect.apply(real, crypto, args));
}

function fill<Bytes extends Uint8Array>({ random }: Program, bytes: Bytes): Bytes {
  let word = 0;
  for (let index = 0; index < bytes.length; index += 1) {
    word = index % 4 === 0 ? random.next() : word >>> 8;
    bytes[index] = word;
  }
  return bytes;
}

/** Returns an integer in [0, 2^53). */
function bits53(random: Random): number {
  return (random.next() >>> 11) * 2 ** 32 + random.next();
}
