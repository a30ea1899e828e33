import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import { WatchCreate } from '../../api/watch_pb.ts';
import { apply, execute } from '../execute.fixture.ts';
import { StoreMachine } from '../machine.ts';
import { compact, put, remove } from '../requests.ts';
import { Intervals } from './intervals.ts';
import type { Watch } from './watches.ts';

const EVERY = { key: Buffer.from('\0'), end: Buffer.from('\0') };

function machineOf(puts: number): StoreMachine {
  const machine = new StoreMachine(new MemoryStorage());
  for (let n = 1; n <= puts; n += 1) execute(machine, put(Buffer.from(`k${n % 7}`), Buffer.from(String(n))));
  return machine;
}

/**
 * Drains a watch and returns the revisions of its events, or a text with the compaction revision if it was compacted.
 */
function revisionsOf(machine: StoreMachine, watch: Watch): number[] | string {
  const revisions: number[] = [];
  do {
    const slices = machine.readWatch(watch);
    let step = slices.next();
    while (!step.done) step = slices.next();
    if (step.value.type === 'compacted') return `compacted at ${step.value.compactRevision}`;
    revisions.push(...step.value.events.map(({ kv }) => kv?.modRevision ?? 0));
  } while (!watch.isCaughtUp);
  return revisions;
}

function numbers(from: number, to: number): number[] {
  return Array.from({ length: to - from + 1 }, (_, index) => from + index);
}

test('a watch delivers past events and then new events, each revision once', () => {
  const machine = machineOf(3_000);
  const watch = machine.openWatch(WatchCreate.of({ ...EVERY, startRevision: 100 }), () => {});
  assert.deepEqual(revisionsOf(machine, watch), numbers(100, 3_001));
  execute(machine, put(Buffer.from('x'), Buffer.from('')));
  assert.deepEqual(revisionsOf(machine, watch), [3_002]);
});

test('a watch that is not read buffers little, and loses no events', () => {
  const machine = machineOf(1);
  let wakings = 0;
  const watch = machine.openWatch(WatchCreate.of(EVERY), () => {
    wakings += 1;
  });
  for (let n = 0; n < 5_000; n += 1) execute(machine, put(Buffer.from('x'), Buffer.from(String(n))));
  assert.equal(watch.buffer, null);
  assert.equal(wakings, 1);
  assert.deepEqual(revisionsOf(machine, watch), numbers(3, 5_002));
});

test('a watch can resume at the compacted revision, including its deletes, but not below it', () => {
  const machine = machineOf(10);
  execute(machine, remove(Buffer.from('k1')));
  const late = machine.openWatch(WatchCreate.of({ ...EVERY, startRevision: 5 }), () => {});
  const there = machine.openWatch(WatchCreate.of({ ...EVERY, startRevision: 12 }), () => {});
  execute(machine, compact(12));
  for (let n = 0; n < 10; n += 1) machine.wake({ slot: n, timeMs: n * 1_000, principal: '' });
  assert.equal(machine.stats().sweeping, false);
  assert.equal(revisionsOf(machine, late), 'compacted at 12');
  assert.deepEqual(revisionsOf(machine, there), [12]);
});

test('an idle watch survives a snapshot that compacts only revisions it has already passed', () => {
  const machine = machineOf(1);
  const [idle, lagging] = ['quiet', 'k'].map((key) =>
    machine.openWatch(WatchCreate.of({ key: Buffer.from(key) }), () => {}),
  );
  for (let n = 0; n < 10; n += 1) execute(machine, put(Buffer.from('k'), Buffer.from('')));
  execute(machine, compact(10));
  while (!machine.reload());
  execute(machine, put(Buffer.from('quiet'), Buffer.from('')));
  assert.deepEqual(revisionsOf(machine, idle), [13]);
  assert.equal(revisionsOf(machine, lagging), 'compacted at 10');
});

test('a watch sees a multi-step delete only when complete, whether synced, unsynced or opened midway', () => {
  const machine = new StoreMachine(new MemoryStorage());
  for (let n = 0; n < 3_000; n += 1) execute(machine, put(Buffer.from(`k${n}`), Buffer.from('')));
  const begin = (request: Partial<WatchCreate>): Watch => machine.openWatch(WatchCreate.of(request), () => {});
  const one = { key: Buffer.from('k7') };
  const watches = [begin(EVERY), begin(one), begin({ ...EVERY, startRevision: 3_000 })];
  apply(machine, StoreRequest.encode(remove(EVERY.key, EVERY)), () => {
    watches.push(begin(EVERY), begin({ ...one, startRevision: 3_002 }));
    for (const watch of watches) assert.ok(![...revisionsOf(machine, watch)].includes(3_002));
  });
  const deletions = watches.map((watch) => revisionsOf(machine, watch).length);
  assert.deepEqual(deletions, [3_000, 1, 3_000, ...Array.from({ length: 5 }, () => [3_000, 1]).flat()]);
  execute(machine, put(Buffer.from('k7'), Buffer.from('')));
  for (const watch of watches) assert.deepEqual(revisionsOf(machine, watch), [3_003]);
});

test('the interval tree finds the same ranges containing a key as a linear search', () => {
  const intervals = new Intervals<string>();
  const letters = 'abcdefgh';
  const spans = [...letters].flatMap((from) =>
    [...letters].filter((to) => to > from).map((to) => ({ single: false, from, to })),
  );
  for (const span of spans) intervals.add(span, `${span.from}${span.to}`);
  const check = (left: typeof spans): void => {
    for (const key of [...letters, 'bb', 'z', '']) {
      const found: string[] = [];
      intervals.visit(key, (name) => found.push(name));
      const expected = left.filter(({ from, to }) => from <= key && key < to).map(({ from, to }) => from + to);
      assert.deepEqual(found.sort(), expected.sort(), key);
    }
  };
  check(spans);
  for (const span of spans.slice(0, 13)) intervals.remove(span, `${span.from}${span.to}`);
  check(spans.slice(13));
});
