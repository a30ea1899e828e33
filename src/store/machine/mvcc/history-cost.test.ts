import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { fromByteString as bytes, toByteString } from '../../api/byte-string.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import { Compare, DeleteRequest, PutRequest, RangeRequest } from '../../api/kv_pb.ts';
import { StoreMachine } from '../machine.ts';
import { txn } from '../requests.ts';
import { IndexNodes } from './index-nodes.ts';

const AT = { slot: 1, timeMs: 0, principal: '' };
const PREFIX = { key: bytes('p/'), end: bytes('p0') };
const LIVE = ['p/1000x', 'p/2500x', 'p/hot'];
/** Maximum number of index nodes that a request may visit. A scan of the whole history would visit more than 5,000. */
const VISITS_MAX = 150;

const put = (key: string) => PutRequest.of({ key: bytes(key), value: bytes('v') });
const remove = (key: string) => DeleteRequest.of({ key: bytes(key) });
const machineOn = (storage: MemoryStorage) => new StoreMachine(storage, { limits: { indexNodeEntriesMax: 8 } });

function run(machine: StoreMachine, request: StoreRequest) {
  const command = StoreRequest.encode(request);
  for (;;) {
    const executed = machine.apply(command, AT);
    if (executed !== null) return machine.answer(command, executed.outcome);
  }
}

/** Three live keys among 2,000 deleted ones. One of the three has 1,000 versions. */
function machineWithHistory(storage: MemoryStorage): StoreMachine {
  const machine = machineOn(storage);
  for (let number = 1_000; number < 3_000; number += 1) {
    run(machine, put(`p/${number}`));
    run(machine, remove(`p/${number}`));
    if (number % 2 === 0) run(machine, put('p/hot'));
  }
  for (const key of LIVE) run(machine, put(key));
  return machine;
}

function withFewVisits<T>(what: string, work: () => T): T {
  const { get } = IndexNodes.prototype;
  let visits = 0;
  IndexNodes.prototype.get = function (child) {
    visits += 1;
    return get.call(this, child);
  };
  try {
    const result = work();
    assert.ok(visits > 0 && visits <= VISITS_MAX, `${what} visited ${visits} index nodes`);
    return result;
  } finally {
    IndexNodes.prototype.get = get;
  }
}

function checkRanges(machine: StoreMachine, revision: number): void {
  const read = (options: Partial<RangeRequest>) => {
    const request = RangeRequest.of({ ...PREFIX, revision, ...options });
    const response = withFewVisits(`${JSON.stringify(options)} at ${revision}`, () => machine.read(request));
    assert.ok(response.type === 'range');
    return { keys: response.kvs.map(({ key }) => toByteString(key)), count: response.count };
  };
  assert.deepEqual(read({}), { keys: LIVE, count: 3 });
  assert.deepEqual(read({ order: 'descend' }), { keys: LIVE.toReversed(), count: 3 });
  assert.deepEqual(read({ countOnly: true }), { keys: [], count: 3 });
  assert.deepEqual(read({ sortBy: 'create', order: 'descend', limit: 1 }), { keys: ['p/2500x'], count: 3 });
}

for (const state of ['cached', 'evicted', 'reopened']) {
  test(`ranges, counts, compares and deletes skip the history of an index that is ${state}`, () => {
    const storage = new MemoryStorage();
    let machine = machineWithHistory(storage);
    if (state !== 'cached') while (!machine.save());
    if (state === 'reopened') {
      machine = machineOn(storage);
      while (!machine.reload());
    }
    const { revision } = machine.stats();
    checkRanges(machine, 0);

    for (const request of [remove('p/1000x'), put('p/2000'), remove('p/2000'), put('p/hot')]) run(machine, request);
    if (state === 'evicted') {
      while (!machine.save());
      machine.trim();
    }
    checkRanges(machine, revision);

    const exists = Compare.of({ ...PREFIX, target: 'version', relation: 'greater', version: 0 });
    const read = withFewVisits('a compare in a read', () => machine.read(txn([exists], [])));
    const write = withFewVisits('a compare in a write', () => run(machine, txn([exists], [put('other')])));
    for (const response of [read, write]) assert.ok(response.type === 'txn' && response.succeeded);
    const deletion = withFewVisits('a delete', () => run(machine, DeleteRequest.of(PREFIX)));
    assert.equal('deleted' in deletion && deletion.deleted, 2);
  });
}

test('a reopened store still finds the deleted keys at every older revision', () => {
  const storage = new MemoryStorage();
  const first = machineOn(storage);
  for (let number = 100; number < 200; number += 1)
    for (const request of [put(`p/${number}`), remove(`p/${number}`)]) run(first, request);
  while (!first.save());
  const machine = machineOn(storage);
  while (!machine.reload());
  for (let revision = 2; revision <= 201; revision += 1) {
    const response = machine.read(RangeRequest.of({ ...PREFIX, revision }));
    assert.equal(response.type === 'range' && response.kvs.length, 1 - (revision % 2), `at revision ${revision}`);
  }
});
