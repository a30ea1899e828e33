import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import * as fc from 'fast-check';
import protobuf from 'protobufjs';
import type { Codec } from './codec.ts';

// protobufjs loads the same .proto files at run time, and serves as the reference implementation.
const proto = fileURLToPath(new URL('../../../proto/store/', import.meta.url));
const root = new protobuf.Root();
root.resolvePath = (_origin, target) => (target.startsWith(proto) ? target : `${proto}${target}`);
root.loadSync(readdirSync(proto));
root.resolveAll();

const int64 = fc.oneof(fc.bigInt({ min: -9n, max: 9n }), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }));
const uint64 = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n });
const SCALARS: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  bool: fc.boolean(),
  bytes: fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes).toString('base64')),
  string: fc.string({ unit: 'grapheme', maxLength: 20 }),
  int64: fc.oneof(fc.integer({ min: -200, max: 200 }), fc.maxSafeInteger()).map(String),
  uint64: fc.oneof(fc.nat(200), fc.maxSafeNat()).map(String),
  uint32: fc.nat(2 ** 31),
};

/** Generates protobufjs plain objects of a message type, nested at most `depth` levels deep. */
function plainOf(type: protobuf.Type, depth = 3): fc.Arbitrary<object> {
  const fields = type.fieldsArray.map((field) => ({ field, value: valuesOf(field, depth) }));
  const inOneof = fields.filter(({ field }) => isInOneof(field));
  const others = fields.filter(({ field }) => !isInOneof(field));
  const record = fc.record(Object.fromEntries(others.map(({ field, value }) => [field.name, value])));
  if (inOneof.length === 0) return record;
  const chosen = inOneof.map(({ field, value }) => value.filter(isSet).map((set) => ({ [field.name]: set })));
  return fc.tuple(record, fc.oneof(...chosen)).map(([one, other]) => ({ ...one, ...other }));
}

function valuesOf(field: protobuf.Field, depth: number): fc.Arbitrary<unknown> {
  const { resolvedType, type, options } = field;
  // Every response has a header, from Coterie and from etcd.
  if (resolvedType instanceof protobuf.Type && resolvedType.name === 'ResponseHeader') return plainOf(resolvedType);
  if (resolvedType instanceof protobuf.Type && depth <= 0 && !isInOneof(field)) {
    return fc.constant(field.repeated ? [] : null);
  }
  if (field.repeated) return fc.array(oneOf(), { maxLength: 3 });
  return resolvedType instanceof protobuf.Type && !isInOneof(field) ? fc.option(oneOf()) : oneOf();

  function oneOf(): fc.Arbitrary<unknown> {
    if (resolvedType instanceof protobuf.Type) return plainOf(resolvedType, depth - 1);
    if (resolvedType instanceof protobuf.Enum) return fc.constantFrom(...Object.keys(resolvedType.values));
    const isId = options?.['jstype'] === 'JS_NORMAL';
    const scalar = isId ? (type === 'int64' ? int64 : uint64).map(String) : (SCALARS[type] ?? fc.constant(null));
    return options?.['proto3_optional'] === true ? scalar.filter(isSet) : scalar;
  }
}

function isInOneof({ partOf, options }: protobuf.Field): boolean {
  return partOf !== null && options?.['proto3_optional'] !== true;
}

/**
 * Whether a value is non-zero. An optional field is encoded only then, because decoders treat a missing field as zero.
 */
function isSet(value: unknown): boolean {
  return value !== null && value !== '' && value !== '0' && value !== false;
}

const AS_STRINGS: protobuf.IConversionOptions = { longs: String, bytes: String, enums: String, defaults: true };

for (const file of readdirSync(proto)) {
  const name = file.replace('.proto', '');
  const codecs: Readonly<Record<string, Codec<unknown>>> = await import(`./${name}_pb.ts`);
  const types = Object.entries(codecs).filter(([, codec]) => 'encode' in codec);
  test(`messages of ${name}.proto round-trip between our codec and protobufjs`, async () => {
    assert.ok(types.length > 0);
    for (const [typeName, codec] of types) {
      const type = root.lookupType(typeName);
      const agrees = (plain: object): void => {
        const theirs = type.encode(type.fromObject(withOneRound(plain))).finish();
        const ours = codec.encode(codec.decode(theirs));
        assert.deepEqual(type.toObject(type.decode(ours), AS_STRINGS), type.toObject(type.decode(theirs), AS_STRINGS));
      };
      await fc.assert(fc.property(plainOf(type), agrees), { numRuns: 40 });
    }
  });
}

/** Gives a status response the same `round` in its body and in its header, as real responses have. */
function withOneRound(plain: object): object {
  if (!('round' in plain && 'header' in plain && typeof plain.header === 'object')) return plain;
  return { ...plain, round: '7', header: { ...plain.header, round: '7' } };
}
