import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes, text } from '../../../test/support/values.ts';
import { MemoryStorage } from '../../kernel/storage/memory-storage.ts';
import { StoreRequest, type StoreResponse } from '../api/command_pb.ts';
import { Compare, type KeyValue, type RangeResponse, type TxnRequest } from '../api/kv_pb.ts';
import { LeaseGrantRequest, LeaseRevokeRequest } from '../api/lease_pb.ts';
import { LEASES_MAX } from '../api/lease-limit.ts';
import { refuse } from '../api/refusal.ts';
import { AT, apply, executeCommand, read, execute as run } from './execute.fixture.ts';
import { StoreMachine } from './machine.ts';
import { compact, EVERYTHING, put, range, remove, txn } from './requests.ts';

const everything = { end: EVERYTHING.end };

/** Makes a machine that has executed these requests. */
function machineAfter(...requests: readonly StoreRequest[]): StoreMachine {
  const machine = new StoreMachine(new MemoryStorage());
  for (const request of requests) assert.notEqual(run(machine, request).type, 'refused');
  return machine;
}

function readRange(machine: StoreMachine, key: string, options: Parameters<typeof range>[1] = {}): RangeResponse {
  const response = read(machine, range(bytes(key), options));
  assert.equal(response.type, 'range');
  return response;
}

const shown = (kvs: readonly KeyValue[]) => kvs.map(({ key, value }) => `${text(key)}=${text(value)}`).join(' ');
const set = (key: string, value: string, options: Parameters<typeof put>[2] = {}) =>
  put(bytes(key), bytes(value), options);
const drop = (key: string, options: Parameters<typeof remove>[1] = {}) => remove(bytes(key), options);
const isMissing = (key: string): Compare => Compare.of({ key: bytes(key), target: 'create' });

function assertRefused(response: StoreResponse, message: string): void {
  assert.equal(response.type, 'refused');
  assert.equal(response.message, message);
}

test('an empty store is at revision 1, and each write increments the revision', () => {
  const machine = machineAfter();
  assert.equal(machine.stats().revision, 1);
  assert.equal(run(machine, set('a', '1')).type, 'put');
  assert.equal(machine.stats().revision, 2);
  run(machine, txn([], [set('b', '1'), set('c', '1'), drop('a')]));
  assert.equal(machine.stats().revision, 3);
});

test('reads, deletes of missing keys, no-op transactions and rejected requests do not advance the revision', () => {
  const machine = machineAfter(set('a', '1'));
  const idle = [
    range(bytes('a')),
    drop('nothing'),
    txn([], [drop('nothing'), range(bytes('a'))]),
    txn([isMissing('a')], [set('a', '2')]),
    set('', '1'),
  ];
  for (const request of idle) run(machine, request);
  assert.equal(machine.stats().revision, 2);
});

test('a key reports its create revision, mod revision and version', () => {
  const machine = machineAfter(set('a', '1'), set('a', '2'), drop('a'), set('a', '3'), set('a', '4'));
  const [kv] = readRange(machine, 'a').kvs;
  assert.deepEqual(kv, {
    key: bytes('a'),
    value: bytes('4'),
    createRevision: 5,
    modRevision: 6,
    version: 2,
    lease: 0n,
  });
});

test('every revision can be read until it is compacted', () => {
  const machine = machineAfter(set('a', '1'), set('b', '1'), set('a', '2'), drop('b'));
  const seen = [1, 2, 3, 4, 5].map((revision) => shown(readRange(machine, '\0', { ...everything, revision }).kvs));
  assert.deepEqual(seen, ['', 'a=1', 'a=1 b=1', 'a=2 b=1', 'a=2']);
});

test("a historical read's header has the current revision, not the requested one", () => {
  const machine = machineAfter(set('a', '1'), set('a', '2'));
  assert.equal(readRange(machine, 'a', { revision: 2 }).revision, 3);
});

test('a read at a future revision is rejected', () => {
  const machine = machineAfter(set('a', '1'));
  assertRefused(
    read(machine, range(bytes('a'), { revision: 3 })),
    'etcdserver: mvcc: required revision is a future revision',
  );
});

test('keys are sorted bytewise, regardless of character encoding', () => {
  const machine = machineAfter();
  for (const key of [[0xff, 0xff], [0x7f], [0xff], [0x80, 0], [0x80]]) {
    run(machine, put(Uint8Array.from(key), bytes('')));
  }
  const { kvs } = readRange(machine, '\0', everything);
  assert.deepEqual(
    kvs.map(({ key }) => [...key]),
    [[0x7f], [0x80], [0x80, 0], [0xff], [0xff, 0xff]],
  );
});

test('a range includes its start and excludes its end, and an inverted range is empty', () => {
  const machine = machineAfter(set('a', '1'), set('b', '1'), set('c', '1'));
  assert.equal(shown(readRange(machine, 'a', { end: bytes('c') }).kvs), 'a=1 b=1');
  assert.equal(readRange(machine, 'c', { end: bytes('a') }).count, 0);
});

test("keys and values may far exceed the storage engine's key size limit", () => {
  const key = new Uint8Array(10_000).fill(0xff);
  const machine = machineAfter(put(key, bytes('long')));
  while (!machine.reload());
  const response = read(machine, range(key));
  assert.equal(response.type === 'range' && shown(response.kvs).endsWith('=long'), true);
});

test('a put returns the previous value on request', () => {
  const machine = machineAfter(set('a', '1'));
  const told = run(machine, set('a', '2', { previous: true }));
  assert.equal(told.type === 'put' && told.previous !== null && shown([told.previous]), 'a=1');
  const untold = run(machine, set('a', '3'));
  assert.deepEqual(untold, { type: 'put', revision: 4, previous: null });
});

test('a put with ignoreValue rewrites the key with its current value', () => {
  const machine = machineAfter(set('a', '1'), set('a', '', { ignoreValue: true }));
  const [kv] = readRange(machine, 'a').kvs;
  assert.deepEqual([kv?.version, text(kv?.value ?? bytes(''))], [2, '1']);
});

test("invalid puts are rejected with etcd's error messages", () => {
  const machine = machineAfter(set('a', '1'));
  const refusals: (readonly [StoreRequest, string])[] = [
    [set('', '1'), 'etcdserver: key is not provided'],
    [set('b', '', { ignoreValue: true }), 'etcdserver: key not found'],
    [set('b', '1', { ignoreLease: true }), 'etcdserver: key not found'],
    [set('a', '1', { ignoreValue: true }), 'etcdserver: value is provided'],
    [set('a', '1', { ignoreLease: true, lease: 5n }), 'etcdserver: lease is provided'],
    [set('a', '1', { lease: 5n }), 'etcdserver: requested lease not found'],
  ];
  for (const [request, message] of refusals) assertRefused(run(machine, request), message);
});

test('a delete returns the number of deleted keys, and their previous values on request', () => {
  const machine = machineAfter(set('a', '1'), set('b', '2'), set('c', '3'));
  const response = run(machine, drop('a', { end: bytes('c'), previous: true }));
  assert.ok(response.type === 'delete');
  assert.deepEqual([response.revision, response.deleted, shown(response.previous)], [5, 2, 'a=1 b=2']);
  assert.deepEqual(run(machine, drop('a')), { type: 'delete', revision: 5, deleted: 0, previous: [] });
});

test('a transaction sees its own writes, in order, all at one revision', () => {
  const machine = machineAfter(set('a', '1'));
  const all = range(bytes('\0'), everything);
  const response = run(machine, txn([], [all, set('b', '2'), all, drop('a'), all]));
  assert.ok(response.type === 'txn');
  const ranges = response.responses.filter((one) => one.type === 'range');
  assert.deepEqual(
    ranges.map(({ revision, kvs }) => `${revision}: ${shown(kvs)}`),
    ['2: a=1', '3: a=1 b=2', '3: b=2'],
  );
});

test("a read of the previous revision inside a transaction does not see the transaction's writes", () => {
  const machine = machineAfter(set('a', '1'));
  const response = run(machine, txn([], [set('a', '2'), range(bytes('a'), { revision: 2 })]));
  const [, read] = response.type === 'txn' ? response.responses : [];
  assert.equal(read?.type === 'range' && shown(read.kvs), 'a=1');
});

test('compares select the success or the failure branch', () => {
  const claim = (owner: string) => txn([isMissing('lock')], [set('lock', owner)], [range(bytes('lock'))]);
  const machine = machineAfter();
  const first = run(machine, claim('me'));
  const second = run(machine, claim('you'));
  assert.deepEqual([first.type === 'txn' && first.succeeded, second.type === 'txn' && second.succeeded], [true, false]);
  assert.equal(shown(readRange(machine, 'lock').kvs), 'lock=me');
});

test('compares of nested transactions see the state before the first write', () => {
  const machine = machineAfter();
  run(machine, txn([], [set('a', '1'), txn([isMissing('a')], [set('b', 'absent')], [set('b', 'there')])]));
  assert.equal(shown(readRange(machine, 'b').kvs), 'b=absent');
});

test('a transaction with one failing operation changes nothing', () => {
  const machine = machineAfter(set('a', '1'), set('a', '2'), compact(3));
  const refusals: (readonly [TxnRequest, string])[] = [
    [
      txn([], [set('b', '1'), range(bytes('a'), { revision: 9 })]),
      'etcdserver: mvcc: required revision is a future revision',
    ],
    [
      txn([], [set('b', '1'), range(bytes('a'), { revision: 2 })]),
      'etcdserver: mvcc: required revision has been compacted',
    ],
    [txn([], [set('b', '1'), set('c', '', { ignoreValue: true })]), 'etcdserver: key not found'],
    [txn([], [set('b', '1'), txn([], [set('c', '1', { lease: 1n })])]), 'etcdserver: requested lease not found'],
    [txn([], [range(bytes('a'), { revision: 2 }), set('c', '', { ignoreValue: true })]), 'etcdserver: key not found'],
  ];
  for (const [request, message] of refusals) assertRefused(run(machine, request), message);
  assert.equal(machine.stats().revision, 3);
  assert.equal(readRange(machine, 'b').count, 0);
});

test('a range compare must hold for every key, and an empty range compares as zeros', () => {
  const machine = machineAfter(set('a', '1'), set('b', '1'), set('b', '2'));
  const holds = (compare: Compare) => {
    const response = read(machine, txn([compare], []));
    return response.type === 'txn' && response.succeeded;
  };
  const all = { key: bytes('a'), end: bytes('z') };
  assert.equal(holds(Compare.of({ ...all, relation: 'greater' })), true);
  assert.equal(holds(Compare.of({ ...all, version: 1 })), false);
  const none = { key: bytes('x'), end: bytes('z') };
  assert.equal(holds(Compare.of({ ...none, target: 'mod' })), true);
  assert.equal(holds(Compare.of({ ...none, relation: 'greater', target: 'lease', lease: -1n })), true);
  for (const relation of ['equal', 'notEqual', 'less', 'greater'] as const) {
    assert.equal(holds(Compare.of({ ...none, relation, target: 'value' })), false);
  }
});

test('the read path rejects requests that contain a write', () => {
  const machine = machineAfter(set('a', '1'));
  assert.equal(read(machine, txn([], [range(bytes('a')), txn([], [], [range(bytes('b'))])])).type, 'txn');
  assert.equal(read(machine, txn([], [set('a', '2')])).type, 'refused');
  assert.equal(read(machine, set('a', '2')).type, 'refused');
  assert.equal(machine.stats().revision, 2);
});

test('a malformed command is rejected and changes nothing', () => {
  const machine = machineAfter(set('a', '1'));
  for (const command of [[], [0], [99, 1, 2], [2, 0, 200]]) {
    const response = executeCommand(machine, Uint8Array.from(command));
    assert.equal(response.type === 'refused' && response.code, 'malformedRequest');
  }
  assert.equal(machine.stats().revision, 2);
});

test('a large delete runs in many small steps, while compaction continues', () => {
  const machine = machineAfter();
  for (let index = 0; index < 5_000; index += 1) run(machine, set(`${index}`, 'v'));
  run(machine, compact(5_001));
  const { storage } = machine.versions;
  const touch = storage.set.bind(storage);
  let touched = 0;
  storage.set = (...entry) => {
    touched += 1;
    touch(...entry);
  };
  let steps = 0;
  const outcome = apply(machine, StoreRequest.encode(txn([], [drop('0'), remove(EVERYTHING.key, everything)])), () => {
    steps += 1;
    assert.ok(touched <= 501, `${touched} rows`);
    touched = 0;
    assert.equal(readRange(machine, '0', { end: bytes('9') }).count, 4_889);
  });
  assert.deepEqual([steps, outcome], [9, [5_002, 5_000, 1, 1, 4_999]]);
  assert.equal(machine.stats().sweeping, false);
});

test('a large response is built in steps, from the state at which its request was executed', () => {
  const machine = new StoreMachine(new MemoryStorage(), { defersLongResponses: true });
  const mebibyte = new Uint8Array(1 << 20);
  for (let index = 0; index < 17; index += 1)
    machine.apply(StoreRequest.encode(put(bytes(`k${10 + index}`), mebibyte)), AT);
  const command = StoreRequest.encode(txn([], [set('x', 'y'), range(EVERYTHING.key, everything), drop('k10')]));
  const outcome = apply(machine, command);
  assert.deepEqual(outcome, [19, 2, 1, 1], 'its revision, two writes, the first list, one key deleted');
  assert.equal(machine.answer(command, outcome).type, 'unfinished');
  const slices = machine.buildResponse(StoreRequest.decode(command), outcome);
  for (let written = 0; ; written += 1) {
    const { done, value } = slices.next();
    if (!done) {
      assert.ok(value < 2 * mebibyte.length, 'no slice reads more than a value too many');
      machine.apply(StoreRequest.encode(set(`k${10 + (written % 20)}`, 'later')), AT);
      continue;
    }
    assert.ok(value.type === 'txn' && value.responses[1]?.type === 'range');
    const { kvs, count } = value.responses[1];
    assert.deepEqual([kvs.length, count, kvs.at(-1)?.value.length], [18, 18, 1]);
    assert.ok(kvs.slice(0, 17).every(({ value }) => value.length === mebibyte.length));
    return;
  }
});

test('no step of building a response visits more than 64 index leaves, in any sort order', () => {
  const machine = machineAfter();
  for (let index = 0; index < 5_000; index += 1) run(machine, set(`${index}`, 'v'));
  const { index } = machine.versions;
  const findSome = index.findSome.bind(index);
  let leaves = 0;
  index.findSome = (...asked) => {
    leaves += 1;
    return findSome(...asked);
  };
  for (const sortBy of ['key', 'mod', 'value'] as const) {
    const slices = machine.buildResponse(
      range(EVERYTHING.key, { ...everything, sortBy, order: 'descend' }),
      [5_001, 0],
    );
    let all = 0;
    while (!slices.next().done) {
      assert.ok(leaves <= 64, `${leaves}`);
      all += leaves;
      leaves = 0;
    }
    assert.ok(all > 64, `${all}`);
  }
});

test("rebuilding a write's response after its history is compacted gives answerGone, with the write's revision", () => {
  const machine = machineAfter(set('a', '1'), set('a', '2'));
  const command = StoreRequest.encode(set('a', '3', { previous: true }));
  const outcome = apply(machine, command);
  run(machine, set('a', '4'));
  const first = machine.answer(command, outcome);
  assert.equal(first.type === 'put' && text(first.previous?.value ?? bytes('')), '2');
  run(machine, compact(3));
  assert.deepEqual(machine.answer(command, outcome), first);
  run(machine, compact(5));
  assert.deepEqual(machine.answer(command, outcome), { type: 'answerGone', revision: 4 });
});

test('lease grants are rejected at the lease limit, until a lease is removed', () => {
  const machine = new StoreMachine(new MemoryStorage());
  const grant = (id: number) => run(machine, LeaseGrantRequest.of({ id: BigInt(id), ttlSeconds: 10 }));
  for (let id = 1; id <= LEASES_MAX; id += 1) machine.leases.grant(BigInt(id), 10, 1, machine.versions.storage);
  assert.deepEqual(grant(LEASES_MAX + 1), refuse('tooManyLeases'));
  assert.equal(run(machine, LeaseRevokeRequest.of({ id: 1n })).type, 'leaseRevoke');
  assert.equal(grant(LEASES_MAX + 1).type, 'leaseGrant');
});

test('a keep-alive does not wait for a large delete, and the next leader honours the renewal', () => {
  const machine = new StoreMachine(new MemoryStorage(), { limits: { keysPerStep: 2, longCommandSteps: 3 } });
  for (let key = 0; key < 100; key += 1) run(machine, set(`k${key}`, ''));
  run(machine, { type: 'leaseGrant', id: 1n, ttlSeconds: 2 });
  machine.lead(0);
  for (const nowMs of [0, 600]) for (const checkpoint of machine.due(nowMs, 7)) machine.apply(checkpoint, AT);
  const keepAlive = StoreRequest.encode({ type: 'leaseKeepAlive', id: 1n });
  assert.equal(machine.prepareConsult(keepAlive, 700), false, 'the checkpoint must be cleared first');

  const command = StoreRequest.encode(drop('k', { end: bytes('l') }));
  for (let step = 0; step < 5; step += 1) assert.equal(machine.apply(command, AT), null);
  assert.equal(machine.prepareConsult(keepAlive, 1_900), true);
  while (machine.apply(command, AT) === null);
  while (!machine.save());
  while (!machine.reload());
  machine.lead(0);
  assert.equal(machine.leases.timeOf(1n, 1_900)?.leftSeconds, 2);
});
