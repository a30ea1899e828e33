import * as fc from 'fast-check';
import { bytes as utf8 } from '../../../test/support/values.ts';
import type { StoreRequest } from '../api/command_pb.ts';
import { Compare, type Operation } from '../api/kv_pb.ts';
import { LeaseGrantRequest, LeaseRevokeRequest } from '../api/lease_pb.ts';
import { compact, increment, put, range, remove, txn } from './requests.ts';

const bytes = (...values: number[]) => Uint8Array.from(values);
const A = 97;
const KEYS = [bytes(A), bytes(A, 0), bytes(A, A), bytes(A + 1), bytes(A + 2), bytes(0xff), bytes(0xff, 0xff)];

const key = fc.constantFrom(...KEYS);
const someKey = fc.oneof({ weight: 60, arbitrary: key }, { weight: 1, arbitrary: fc.constant(bytes()) });
const end = fc.oneof(
  { weight: 5, arbitrary: fc.constant(bytes()) },
  { weight: 3, arbitrary: key },
  { weight: 3, arbitrary: fc.constant(bytes(0)) },
);
const value = fc.constantFrom(bytes(), bytes(1), bytes(1, 0), bytes(2), utf8('7'), utf8('-8'), utf8(String(2n ** 63n)));
const flag = fc.oneof({ weight: 4, arbitrary: fc.constant(false) }, { weight: 1, arbitrary: fc.constant(true) });

const lease = fc.constantFrom(7n, -8n);
const aGrant = fc
  .record({ id: lease, ttlSeconds: fc.constantFrom(3_600, 5_000, 9_000_000_001) })
  .map((fields) => LeaseGrantRequest.of(fields));
const aRevocation = fc.record({ id: lease }).map((fields) => LeaseRevokeRequest.of(fields));

const anIncrement = fc
  .tuple(someKey, fc.constantFrom(1n, -1n, 2n ** 62n, -(2n ** 63n), 2n ** 63n - 1n))
  .map(([of, by]) => increment(of, by));

const aNumber = fc.oneof(value, fc.constantFrom(utf8('0'), utf8('-1'), utf8('007'), utf8(String(2n ** 63n - 1n))));
const aNumericCompare = fc
  .record({ key, end, relation: fc.constantFrom('equal', 'notEqual', 'greater', 'less'), value: aNumber })
  .map((fields) => Compare.of({ ...fields, target: 'number' }));
const anAddition = fc
  .record({
    key,
    by: aNumber,
    previous: flag,
    ignoreLease: flag,
    isMalformed: flag,
    lease: fc.option(lease, { nil: 0n }),
  })
  .map(({ key: at, by, isMalformed, ...options }) =>
    put(at, by, { ...options, adds: true, ignoreValue: !isMalformed }),
  );
const aNumericTxn = fc
  .tuple(
    fc.array(aNumericCompare, { maxLength: 2 }),
    fc.array(anAddition, { maxLength: 2 }),
    fc.array(anAddition, { maxLength: 1 }),
  )
  .map((lists) => txn(...lists));

/** Generates requests of every kind, some invalid, over a few keys. Any revision that they name is at least `least`. */
export function someRequest(least = 0): fc.Arbitrary<StoreRequest> {
  return fc.oneof(
    { weight: 16, arbitrary: someEtcdRequest(least) },
    { weight: 2, arbitrary: anIncrement },
    { weight: 2, arbitrary: aNumericTxn },
  );
}

/** Generates only requests that etcd also supports. */
export function someEtcdRequest(
  least = 0,
): fc.Arbitrary<Exclude<StoreRequest, { type: 'increment' | 'setAlarm' | 'auth' }>> {
  const near = fc.nat(40).map((above) => least + above);
  const revision = fc.oneof({ weight: 2, arbitrary: fc.constant(0) }, { weight: 1, arbitrary: near });

  const aRange = fc
    .record({
      key: someKey,
      end,
      revision,
      limit: fc.constantFrom(0, 0, 1, 2, 3),
      order: fc.constantFrom('none', 'ascend', 'descend'),
      sortBy: fc.constantFrom('key', 'version', 'create', 'mod', 'value'),
      keysOnly: flag,
      countOnly: flag,
      bounds: fc.option(fc.record({ minModRevision: revision, maxModRevision: revision }), { freq: 3, nil: {} }),
      createBounds: fc.option(fc.record({ minCreateRevision: revision, maxCreateRevision: revision }), {
        freq: 3,
        nil: {},
      }),
    })
    .map(({ key: from, bounds, createBounds, ...options }) => range(from, { ...options, ...bounds, ...createBounds }));

  const aPut = fc
    .record({
      key: someKey,
      value,
      previous: flag,
      ignoreValue: flag,
      ignoreLease: flag,
      lease: fc.oneof({ weight: 4, arbitrary: fc.constant(0n) }, { weight: 1, arbitrary: lease }),
    })
    .map(({ key: at, value: to, ...options }) => put(at, options.ignoreValue ? bytes() : to, options));

  const aDelete = fc
    .record({ key: someKey, end, previous: flag })
    .map(({ key: from, ...options }) => remove(from, options));

  const aCompare: fc.Arbitrary<Compare> = fc
    .record({
      key,
      end,
      relation: fc.constantFrom('equal', 'notEqual', 'greater', 'less'),
      target: fc.constantFrom('version', 'create', 'mod', 'value', 'lease'),
      number: fc.nat(6),
      value,
    })
    .map(({ number, value: text, ...fields }) => {
      const operands = {
        version: { version: number },
        create: { createRevision: number },
        mod: { modRevision: number },
        value: { value: text },
        lease: { lease: number % 2 === 0 ? 0n : 7n },
      };
      return Compare.of({ ...fields, ...operands[fields.target] });
    });

  const anOperation: fc.Memo<Operation> = fc.memo((depth) =>
    depth <= 1
      ? fc.oneof(aRange, aPut, aPut, aDelete)
      : fc.oneof(
          { weight: 5, arbitrary: fc.oneof(aRange, aPut, aPut, aDelete) },
          { weight: 1, arbitrary: aTxn(depth - 1) },
        ),
  );
  const aTxn = (depth: number): fc.Arbitrary<Operation> =>
    fc
      .tuple(
        fc.array(aCompare, { maxLength: 2 }),
        fc.array(anOperation(depth), { maxLength: 4 }),
        fc.array(anOperation(depth), { maxLength: 3 }),
      )
      .map((lists) => txn(...lists));

  return fc.oneof(
    { weight: 6, arbitrary: aPut },
    { weight: 3, arbitrary: aRange },
    { weight: 2, arbitrary: aDelete },
    { weight: 4, arbitrary: aTxn(3) },
    { weight: 1, arbitrary: near.map(compact) },
    { weight: 1, arbitrary: aGrant },
    { weight: 1, arbitrary: aRevocation },
  );
}
