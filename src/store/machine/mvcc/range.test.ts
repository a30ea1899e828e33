import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes, text } from '../../../../test/support/values.ts';
import { Random } from '../../../kernel/random.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import type { RangeRequest, RangeResponse } from '../../api/kv_pb.ts';
import { preferredWorker } from '../../api/queue-keys.ts';
import { apply, read as ask, execute } from '../execute.fixture.ts';
import { StoreMachine } from '../machine.ts';
import { EVERYTHING, put, range, remove, txn } from '../requests.ts';
import { etcdRanges, HISTORY, tableOfRanges } from './etcd-ranges.fixture.ts';

/**
 * Test data, as key=value (create revision, mod revision): c=1 (2, 2), a=3 (3, 6; written twice), b=2 (4, 4), d=2 (5,
 * 5).
 */
const machine = new StoreMachine(new MemoryStorage());
for (const [key, value] of ['c1', 'a9', 'b2', 'd2', 'a3']) {
  machine.apply(StoreRequest.encode(put(bytes(key ?? ''), bytes(value ?? ''))), { slot: 1, timeMs: 0, principal: '' });
}

function read(options: Partial<Omit<RangeRequest, 'type' | 'key'>>): RangeResponse {
  const response = ask(machine, range(EVERYTHING.key, { end: EVERYTHING.end, ...options }));
  assert.equal(response.type, 'range');
  return response;
}

const keys = (options: Partial<Omit<RangeRequest, 'type' | 'key'>>) =>
  read(options)
    .kvs.map(({ key }) => text(key))
    .join('');

test('range responses match those recorded from etcd', async () => {
  const store = new StoreMachine(new MemoryStorage());
  for (const request of HISTORY) store.apply(StoreRequest.encode(request), { slot: 1, timeMs: 0, principal: '' });
  const table = await tableOfRanges(async (request) => {
    const response = ask(store, request);
    assert(response.type === 'range');
    return response;
  });
  assert.equal(table, etcdRanges());
});

test('a range is sorted by key or by another field, ascending or descending', () => {
  assert.equal(keys({}), 'abcd');
  assert.equal(keys({ order: 'descend' }), 'dcba');
  assert.equal(keys({ order: 'ascend', sortBy: 'create' }), 'cabd');
  assert.equal(keys({ order: 'descend', sortBy: 'mod' }), 'adbc');
  assert.equal(keys({ order: 'ascend', sortBy: 'value' }), 'cbda');
});

test('keys with equal sort fields stay in key order, in both directions', () => {
  assert.equal(keys({ order: 'ascend', sortBy: 'version' }), 'bcda');
  assert.equal(keys({ order: 'descend', sortBy: 'version' }), 'abcd');
});

test('a limit is applied after a sort', () => {
  assert.equal(keys({ order: 'descend', limit: 2 }), 'dc');
  assert.equal(keys({ order: 'descend', sortBy: 'mod', limit: 1 }), 'a');
});

test('a sort target without a sort order sorts only the first limit + 1 keys, as in etcd', () => {
  assert.equal(keys({ sortBy: 'create', limit: 2 }), 'ca'); // sorts only the first limit + 1 keys: a, b and c
});

test('a limit that truncates the result sets `more`, and does not affect `count`', () => {
  const cut = read({ limit: 3 });
  assert.deepEqual([cut.kvs.length, cut.more, cut.count], [3, true, 4]);
  const exact = read({ limit: 4 });
  assert.deepEqual([exact.kvs.length, exact.more, exact.count], [4, false, 4]);
});

test('revision filters apply before the limit, and do not affect `count`', () => {
  assert.equal(keys({ minModRevision: 5 }), 'ad');
  assert.equal(keys({ maxModRevision: 4 }), 'bc');
  assert.equal(keys({ minCreateRevision: 3, maxCreateRevision: 4 }), 'ab');
  const filtered = read({ minModRevision: 4, limit: 2 });
  assert.deepEqual([filtered.kvs.length, filtered.more, filtered.count], [2, true, 4]);
});

test('keysOnly leaves out values, also when it sorts by them', () => {
  const { kvs } = read({ keysOnly: true, order: 'descend', sortBy: 'value' });
  assert.deepEqual(
    kvs.map(({ key, value, version }) => [text(key), value.length, version]),
    [
      ['a', 0, 2],
      ['b', 0, 1],
      ['d', 0, 1],
      ['c', 0, 1],
    ],
  );
});

test('countOnly counts, at past revisions too', () => {
  assert.deepEqual(read({ countOnly: true, limit: 1 }), {
    type: 'range',
    revision: 6,
    kvs: [],
    more: false,
    count: 4,
  });
  assert.equal(read({ countOnly: true, revision: 3 }).count, 2);
});

test('reading the last key, or a page in either order, visits only the leaves of the returned keys', () => {
  const store = new StoreMachine(new MemoryStorage());
  const write = (key: number) => {
    const request = put(bytes(String(key).padStart(4, '0')), bytes('v'));
    store.apply(StoreRequest.encode(request), { slot: 1, timeMs: 0, principal: '' });
  };
  for (let key = 0; key < 1_000; key += 1) write(key);
  const { revision } = store.stats();
  for (let key = 0; key < 1_000; key += 1) write(key);
  const { index } = store.versions;
  const findSome = index.findSome.bind(index);
  let leaves = 0;
  index.findSome = (...asked) => {
    leaves += 1;
    return findSome(...asked);
  };
  const leavesFor = (options: Partial<RangeRequest>): number => {
    leaves = 0;
    ask(store, range(EVERYTHING.key, { ...EVERYTHING, ...options }));
    return leaves;
  };
  assert.ok(leavesFor({}) > 30);
  assert.ok(leavesFor({ order: 'descend', limit: 1 }) <= 2);
  // A leaf has at least sixteen versions, two of each key.
  assert.ok(leavesFor({ order: 'descend', limit: 50, end: bytes('0500') }) <= 8);
  assert.ok(leavesFor({ order: 'descend', limit: 50, revision, uncounted: true }) <= 8);
  assert.ok(leavesFor({ limit: 50, revision, uncounted: true }) <= 8);
});

test('the count at a past revision is the same with and without a limit', () => {
  const large = new StoreMachine(new MemoryStorage());
  const random = new Random('count');
  const someKey = (of = 2_000) => bytes(String(90 + random.integer(of)).padStart(4, '0'));
  const apply = (request: StoreRequest) =>
    large.apply(StoreRequest.encode(request), { slot: 1, timeMs: 0, principal: '' });
  for (let writes = 0; writes < 3_000; writes += 1) apply(put(someKey(), bytes('')));
  const first = large.stats().revision;
  while (large.stats().revision < first + 30)
    apply(random.chance(0.5) ? put(someKey(20), bytes('')) : remove(someKey(20)));
  for (let revision: number = first; revision <= first + 30; revision += 1) {
    const asked = { end: bytes('1900'), revision } as const;
    const all = ask(large, range(bytes('0100'), asked));
    const one = ask(large, range(bytes('0100'), { ...asked, limit: 1 }));
    assert.ok(all.type === 'range' && one.type === 'range');
    assert.deepEqual([one.count, one.more], [all.kvs.length, true]);
  }
});

test('reads inside a transaction see its earlier writes, and read each written row only once', (t) => {
  const store = new StoreMachine(new MemoryStorage());
  const keys = Array.from({ length: 40 }, (_, key) => bytes(String(key + 10)));
  const operations = keys.flatMap((key) => [range(key), put(key, key), range(key), range(EVERYTHING.key, EVERYTHING)]);
  const command = StoreRequest.encode(txn([], operations));
  const outcome = apply(store, command);
  const entries = t.mock.method(store.versions.storage, 'entries');
  const response = store.answer(command, outcome);
  assert.ok(response.type === 'txn');
  assert.deepEqual(
    response.responses.flatMap((each) => (each.type === 'range' ? [each.kvs.length] : [])),
    keys.flatMap((_, index) => [0, 1, index + 1]),
  );
  const spans = entries.mock.calls.map((call) => call.arguments);
  assert.equal(spans.flatMap(([from, to]) => [...store.versions.storage.entries(from, to)]).length, keys.length - 1);
});

test('a range with workerIndex returns only the jobs assigned to that queue worker, plus all jobs with non-ASCII ids', () => {
  const store = new StoreMachine(new MemoryStorage());
  const ids = ['a', 'b', 'c', 'd/e', 'f/', 'é', '😀', 'g', 'h', 'i'];
  const prefix = 'queue/q/waiting/';
  for (const [at, id] of ids.entries()) execute(store, put(bytes(`${prefix}!1_${at}/${id}`), bytes(id)));
  const idsFor = (options: Partial<RangeRequest>) => {
    const response = ask(store, range(bytes(`${prefix}!1_0\0`), { end: bytes('queue/q/waiting0'), ...options }));
    assert.ok(response.type === 'range');
    return response.kvs.map(({ value }) => text(value));
  };
  for (const workerIndex of [0, 1, 2]) {
    const expected = ids.filter((id) => preferredWorker(id, 3) === workerIndex || id === 'é' || id === '😀');
    assert.deepEqual(idsFor({ workerCount: 3, workerIndex }), expected);
    assert.deepEqual(idsFor({ workerCount: 3, workerIndex, limit: 2 }), expected.slice(0, 2));
  }
  for (const workerCount of [-1, 0, 1]) assert.deepEqual(idsFor({ workerCount, workerIndex: 5 }), ids);
});

test("a queue worker's range omits the same jobs inside a namespace as outside", () => {
  const store = new StoreMachine(new MemoryStorage());
  const ids = ['a', 'b', 'c', 'd/e', 'f/', 'g', 'h', 'i'];
  for (const namespace of ['t/', 'a/b/c/d/é/']) {
    const [from, end] = [bytes(`${namespace}queue/q/waiting/`), bytes(`${namespace}queue/q/waiting0`)];
    for (const [at, id] of ids.entries()) execute(store, put(bytes(`${text(from)}${at}/${id}`), bytes(id)));
    const share = { namespaceWorkerCount: 3, workerIndex: 1, namespaceLength: bytes(namespace).length };
    const response = ask(store, range(from, { end, ...share }));
    assert.ok(response.type === 'range');
    assert.deepEqual(
      response.kvs.map(({ value }) => text(value)),
      ids.filter((id) => preferredWorker(id, 3) === 1),
    );
  }
});

test('a single-key get returns the same as a range over that key, with any options', () => {
  const variants = [
    {},
    { limit: 1 },
    { limit: 1, uncounted: true },
    { keysOnly: true },
    { countOnly: true },
    { minModRevision: 4 },
    { sortBy: 'value', order: 'descend' },
  ];
  for (const key of 'abz')
    for (let revision = 0; revision <= 7; revision += 1)
      for (const variant of variants) {
        const get = range(bytes(key), { ...variant, revision });
        assert.deepEqual(ask(machine, get), ask(machine, { ...get, end: bytes(`${key}\0`) }));
      }
});

test('a replica reads no values for a range that is too large to answer in one step', (t) => {
  const store = new StoreMachine(new MemoryStorage(), { defersLongResponses: true, limits: { readRowsPerStep: 3 } });
  for (const key of 'abcd') execute(store, put(bytes(key), bytes('1')));
  const reads = t.mock.method(store.versions, 'read');
  assert.equal(store.read(range(EVERYTHING.key, EVERYTHING)).type, 'unfinished');
  assert.equal(reads.mock.callCount(), 0);
  assert.equal(store.read(range(EVERYTHING.key, { ...EVERYTHING, limit: 3 })).kvs.length, 3);
});
