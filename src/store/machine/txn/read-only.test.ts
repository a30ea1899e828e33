import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from '../../../exports/kernel.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { Compare } from '../../api/kv_pb.ts';
import { execute } from '../execute.fixture.ts';
import { StoreMachine } from '../machine.ts';
import { finish } from '../mvcc/history-reader.ts';
import { compact, put, range, remove, txn } from '../requests.ts';

const KEYS = 100;
const allAre = (value) => Compare.of({ key: bytes('k'), end: bytes('l'), target: 'value', value: bytes(value) });

function filled(value = 'old') {
  const limits = { keysPerStep: 10, indexNodeEntriesMax: 8 };
  const machine = new StoreMachine(new MemoryStorage(), { defersLongResponses: true, limits });
  for (let at = 0; at < KEYS; at += 1) execute(machine, put(bytes(`k${100 + at}`), bytes(value)));
  return machine;
}

function beginRead(machine, request) {
  const { type, outcome } = machine.read(request);
  assert.equal(type, 'unfinished');
  return machine.buildResponse(request, outcome);
}

test('a long compare takes many steps and sees no concurrent writes, also as a stale read or when nested', () => {
  const machine = filled();
  const steps = beginRead(machine, txn([], [txn([allAre('old')], [range(bytes('k199'), { stale: true })])]));
  for (let step = 0; step < KEYS / 20; step += 1) assert.equal(steps.next().done, false);
  execute(machine, put(bytes('k199'), bytes('new')));
  const { revision, responses } = finish(steps);
  assert.deepEqual(
    [revision, responses[0].succeeded, responses[0].responses[0].kvs[0].value],
    [KEYS + 1, true, bytes('old')],
  );
});

test('a long compare retries at a newer revision if its revision is compacted meanwhile', () => {
  const machine = filled();
  const steps = beginRead(machine, txn([allAre('old')], []));
  steps.next();
  const { revision } = execute(machine, put(bytes('k100'), bytes('new')));
  execute(machine, compact(revision));
  assert.deepEqual(finish(steps), { type: 'txn', revision, succeeded: false, responses: [] });
});

test("small compares, keys written later and large values all count against a step's budget", () => {
  const isOld = Compare.of({ key: bytes('k100'), target: 'value', value: bytes('old') });
  assert.equal(finish(beginRead(filled(), txn(Array(50).fill(isOld), []))).succeeded, true);

  const growing = filled();
  const isAbsent = Compare.of({ key: bytes('m'), end: bytes('n'), target: 'version', version: 0 });
  const steps = beginRead(growing, txn([...Array(11).fill(isOld), isAbsent], []));
  for (let at = 0; at < KEYS; at += 1) execute(growing, put(bytes(`m${100 + at}`), bytes('')));
  for (let step = 0; step < 4; step += 1) assert.equal(steps.next().done, false);
  assert.equal(finish(steps).succeeded, true);

  const large = 'v'.repeat(20_000);
  assert.equal(finish(beginRead(filled(large), txn([{ ...allAre(large), end: bytes('k102') }], []))).succeeded, true);
});

test('a compare over deleted keys takes one step', () => {
  const emptied = filled();
  execute(emptied, remove(bytes('k'), { end: bytes('l') }));
  assert.equal(emptied.read(txn([allAre('old')], [])).succeeded, false);
});
