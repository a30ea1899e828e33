import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, op } from '../../../exports/coterie.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { ALL_KEYS } from '../../api/shard.ts';
import { StoreMachine } from '../machine.ts';
import { comparedBy, comparesOf, exceedsCompareLimit, mayExceedCompareLimit } from './compare-limit.ts';
import { Transaction } from './transaction.ts';

const wholeRanges = (count: number) => ({ spans: Array(count).fill(ALL_KEYS), valueCompares: 0 });
const groupOf = (size: number) => ({ index: { size, count: () => size } });

test("a request's compares may cover 16 times the number of stored keys, or 4,000,000 keys if that is more", () => {
  assert.equal(exceedsCompareLimit(wholeRanges(16), groupOf(10_000_000)), false);
  assert.equal(exceedsCompareLimit(wholeRanges(17), groupOf(10_000_000)), true);
  assert.equal(exceedsCompareLimit(wholeRanges(200), groupOf(20_000)), false);
  assert.equal(exceedsCompareLimit(wholeRanges(201), groupOf(20_000)), true);
});

test('the compares of all branches count towards the limit', () => {
  const compares = [compare.version({ prefix: 'a' }).equals(1), compare.version('a').equals(1)];
  const inner = op.txn({ compares });
  assert.equal(comparesOf(op.txn({ compares, success: [inner], failure: [op.txn({ failure: [inner] })] })).length, 6);
});

test("the compare limit does not reveal a range's size to a caller without read permission", (t) => {
  const machine = new StoreMachine(new MemoryStorage());
  Object.assign(machine.versions, groupOf(1_000_000));
  const request = op.txn({ compares: Array(17).fill(compare.version({ prefix: 'a' }).equals(1)) });
  assert.equal(machine.checkCompareLimit(request, 'eve')?.code, 'tooManyOperations');
  t.mock.method(machine.auth, 'authorize', () => ({ code: 'permissionDenied' }));
  assert.equal(machine.checkCompareLimit(request, 'eve')?.code, 'permissionDenied');
});

const MIB = 2 ** 20;
const times = (count: number, ...compares) => Array(count).fill(compares).flat();
const ofValue = (keys) => compare.value(keys).notEquals('x');
const numbered = (prefix: string, count: number) => Array.from({ length: count }, (_, at) => `${prefix}${1e6 + at}`);

function execute({ versions, leases }: StoreMachine, operation) {
  const transaction = new Transaction(operation);
  for (let steps = 1; ; steps += 1) {
    const outcome = transaction.execute(versions, { leases, compacted: 0 }, [], versions.limits.keysPerStep);
    if (outcome !== null) return { outcome, steps };
  }
}

/**
 * Returns a machine with a value of the given size under each key, and a function that checks compares against the
 * limit.
 */
function storeOf(...groups: (readonly [keys: string[], valueBytes: number])[]) {
  const machine = new StoreMachine(new MemoryStorage());
  for (const [keys, bytes] of groups) for (const key of keys) execute(machine, op.put(key, new Uint8Array(bytes)));
  return { machine, refuses: (compares) => machine.checkCompareLimit(op.txn({ compares }), '') !== null };
}

test('a single-key compare counts as one key towards the compare limit', () => {
  const { refuses } = storeOf([numbered('k', 2_000), 0]);
  const atLimit = times(2_000, compare.version({ prefix: 'k' }).equals(1));
  assert.equal(refuses(atLimit), false);
  assert.equal(refuses([...atLimit, compare.version('other').equals(0)]), true);
});

test('sixteen value compares never exceed the limit, whatever ranges they cover', () => {
  const { machine, refuses } = storeOf([numbered('k', 20), 0]);
  for (const version of machine.versions.index.within(ALL_KEYS, machine.versions.revision)) version.rowBytes = 16 * MIB;
  machine.versions.bytes = 20 * 16 * MIB;
  const all = ofValue({ prefix: '' });
  assert.equal(refuses(times(16, all)), false);
  assert.equal(refuses([...times(16, all), ...times(100, compare.version({ prefix: '' }).equals(1))]), false);
  assert.equal(refuses(times(17, all)), true);
  // Each key is compared only 16 times.
  assert.equal(refuses(times(16, ...numbered('k', 20).map(ofValue))), true);
});

test("the stored value's size counts towards the compare limit, and the operand's does not", () => {
  const { refuses } = storeOf([['large'], MIB], [['small'], 10]);
  assert.equal(refuses(times(15_625, ofValue('large'))), true);
  assert.equal(refuses(times(15_625, compare.modRevision('large').greaterThan(0))), false);
  for (const key of ['small', 'missing'])
    assert.equal(refuses(times(15_625, compare.value(key).equals(new Uint8Array(MIB)))), false);
});

test('a value counts towards the limit once for each distinct compared range or key that covers it', () => {
  const { refuses } = storeOf([['large'], MIB]);
  const ranges = (prefix: string) => numbered(prefix, 2_000).map((from) => ofValue({ from, to: 'z' }));
  assert.equal(refuses([...ranges('a'), ...times(2_000, ofValue('large'))]), true);
  assert.equal(refuses([...ranges('m'), ...times(2_000, ofValue('large'))]), false);
});

test('a large value among many small values is detected without reading them all', (t) => {
  const small = numbered('k', 12_000);
  const { machine, refuses } = storeOf([small, 0], [numbered('l', 20), MIB]);
  for (const version of machine.versions.index.within(ALL_KEYS, machine.versions.revision)) version.rowBytes = 0;
  assert.equal(refuses([...small.map(ofValue), ...times(4_000, ofValue('l1000000'))]), true);
  const reads = t.mock.method(machine.versions, 'readEncoded').mock;
  assert.equal(refuses(times(200, ofValue({ prefix: '' }))), true);
  assert.equal(reads.callCount(), 10_000);
  assert.equal(refuses(times(100, ofValue({ prefix: '' }))), false);
});

test('comparing many small values twice each is allowed in any store size, and reads few rows', (t) => {
  const small = numbered('k', 12_000);
  const { machine, refuses } = storeOf([small, 1]);
  for (const version of machine.versions.index.within(ALL_KEYS, machine.versions.revision)) version.rowBytes = 0;
  machine.versions.bytes = 2 ** 40;
  const reads = t.mock.method(machine.versions, 'readEncoded').mock;
  assert.equal(refuses(times(2, ...small.map(ofValue))), false);
  assert.equal(reads.callCount(), 500);
});

test('the limit check reads no data for ordinary writes', () => {
  const ordinary = [...times(20_000, compare.modRevision('a').equals(1)), ...times(128, ofValue('a'))];
  assert.equal(mayExceedCompareLimit([...ordinary, ...times(16, compare.version({ prefix: '' }).equals(1))]), false);
});

test('comparedBy lists the ranges of value compares before those of other compares', () => {
  const compared = comparedBy([compare.version('a').equals(1), ofValue('b')]);
  assert.partialDeepStrictEqual(compared, { spans: [{ from: 'b' }, { from: 'a' }], valueCompares: 1 });
});

test('a write that is already in the log executes although it exceeds the compare limit, and reads each large value once', (t) => {
  const { machine, refuses } = storeOf([['a', 'b'], MIB]);
  const compares = times(8_000, ofValue('a'), ofValue({ prefix: 'b' }));
  assert.equal(refuses(compares), true);
  const reads = t.mock.method(machine.versions, 'readEncoded').mock;
  // The number of steps is replicated state: see `longCommandSteps`.
  assert.deepEqual(execute(machine, op.txn({ compares, success: [op.put('a', 'x')] })), {
    outcome: [4, 1, 1],
    steps: 32,
  });
  assert.equal(reads.callCount(), 2);
  assert.deepEqual(execute(machine, op.txn({ compares })).outcome, [4, 0, 0]);
});
