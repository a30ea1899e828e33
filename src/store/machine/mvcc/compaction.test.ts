import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import { bytes } from '../../../../test/support/values.ts';
import { setDiskWaitDetector } from '../../../kernel/disk-waits.ts';
import { Random } from '../../../kernel/random.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { afterPrefix } from '../../../kernel/storage/storage.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { WatchCreate } from '../../api/watch_pb.ts';
import { AT, apply, read, rowsExceptIndex, execute as run } from '../execute.fixture.ts';
import { StoreMachine } from '../machine.ts';
import { compact, put, range, remove, txn } from '../requests.ts';
import { toCommand } from '../validate.ts';
import { COMPACTION } from './compaction.ts';
import { ROWS, rowKey } from './row.ts';

const set = (key: string, value: string) => put(bytes(key), bytes(value));
const drop = (key: string) => remove(bytes(key));
const get = (key: string, revision = 0) => range(bytes(key), { revision });

function machineAfter(...requests: readonly StoreRequest[]): StoreMachine {
  const machine = new StoreMachine(new MemoryStorage());
  for (const request of requests) assert.notEqual(run(machine, request).type, 'refused');
  return machine;
}

/** Returns a key's value at a revision, null if the key did not exist, or the error code of the read. */
function valueAt(machine: StoreMachine, key: string, revision: number): string | null {
  const response = read(machine, get(key, revision));
  if (response.type === 'refused') return response.code;
  assert.equal(response.type, 'range');
  const [kv] = response.kvs;
  return kv === undefined ? null : new TextDecoder().decode(kv.value);
}

/** Executes no-op commands until the compaction has finished, and returns their number. */
function sweep(machine: StoreMachine): number {
  let commands = 0;
  for (; machine.stats().sweeping; commands += 1) run(machine, get('a'));
  return commands;
}

const overwrites = (count: number) => Array.from({ length: count }, (_, number) => set('a', `${number}`));

test('after a compaction its revision stays readable, and lower revisions do not', () => {
  const machine = machineAfter(set('a', '1'), set('a', '2'), set('a', '3'), compact(3));
  for (const swept of [false, true]) {
    if (swept) sweep(machine);
    const values = [2, 3, 4, 0].map((revision) => valueAt(machine, 'a', revision));
    assert.deepEqual(values, ['compacted', '2', '3', '3']);
  }
});

test('keys deleted at the compaction revision are gone, but a watch from there still sees the deletes', () => {
  const all = remove(bytes('a'), { end: bytes('c') });
  const machine = machineAfter(set('a', 'x'.repeat(1_000)), set('b', 'x'.repeat(1_000)), all, compact(4));
  sweep(machine);
  assert.ok(machine.stats().bytes < 200, `${machine.stats().bytes} bytes`);
  const watch = machine.openWatch(WatchCreate.of({ key: bytes('a'), startRevision: 4 }), () => {});
  const { value: part } = machine.readWatch(watch).next();
  assert(typeof part === 'object' && part.type === 'events');
  assert.deepEqual(
    part.events.map(({ type }) => type),
    ['delete'],
  );
  run(machine, set('d', ''));
  run(machine, compact(5));
  sweep(machine);
  assert.equal(machine.stats().rows, 1);
});

test('compacting at or below the last compaction, or at a future revision, is rejected', () => {
  const machine = machineAfter(set('a', '1'), set('a', '2'), compact(2));
  assert.deepEqual(run(machine, compact(2)), {
    type: 'refused',
    code: 'compacted',
    message: 'etcdserver: mvcc: required revision has been compacted',
  });
  assert.deepEqual(run(machine, compact(4)), {
    type: 'refused',
    code: 'futureRevision',
    message: 'etcdserver: mvcc: required revision is a future revision',
  });
});

test('compacting at revision 0 succeeds once, as in etcd', () => {
  const machine = machineAfter(compact(0));
  assert.equal(run(machine, compact(0)).type, 'refused');
});

test('compaction removes all rows of a key deleted earlier, and keeps a key deleted later', () => {
  const machine = machineAfter(set('gone', '1'), drop('gone'), set('later', '1'), compact(4), drop('later'));
  sweep(machine);
  assert.deepEqual(
    [valueAt(machine, 'gone', 4), valueAt(machine, 'later', 4), valueAt(machine, 'later', 5)],
    [null, '1', null],
  );
  assert.equal(machine.stats().rows, 2);
});

test('a key put and deleted in one transaction leaves no rows after compaction', () => {
  const once = txn([], [txn([], [set('a', '1')]), txn([], [drop('a')])]);
  const machine = machineAfter(once, set('b', '1'), compact(3));
  sweep(machine);
  assert.deepEqual([machine.stats().keys, machine.stats().rows], [1, 1]);
});

test('each command removes a few rows of compacted history', () => {
  const machine = machineAfter(...overwrites(1_000));
  const rows = [machine.stats().rows];
  run(machine, compact(1_001));
  while (machine.stats().sweeping) {
    rows.push(machine.stats().rows);
    run(machine, get('a'));
  }
  const most = Math.max(...rows.map((left, at) => (rows[at - 1] ?? left) - left));
  assert.ok(most <= 8, `one command removed ${most} rows`);
  assert.equal(machine.stats().rows, 1, 'the last write');
});

test('compaction catches up with continuous writers, whatever their transaction size', () => {
  const machine = machineAfter(...overwrites(500));
  run(machine, compact(501));
  const batch = txn(
    [],
    Array.from({ length: 100 }, (_, number) => set(`b${number}`, '')),
  );
  for (let commands = 0; machine.stats().sweeping; commands += 1) {
    assert.ok(commands < 10, 'the sweep is still not over');
    run(machine, batch);
  }
});

test('compaction finishes in small background steps without further commands', () => {
  const machine = machineAfter(...overwrites(1_000));
  assert.equal(machine.wakeAtMs(), Number.POSITIVE_INFINITY);
  run(machine, compact(1_001));
  let wakes = 0;
  for (let timeMs = machine.wakeAtMs(); timeMs < Number.POSITIVE_INFINITY; timeMs = machine.wakeAtMs()) {
    const before = machine.stats().rows;
    machine.wake({ slot: 1, timeMs, principal: '' });
    assert.ok(machine.stats().rows >= before - 500);
    assert.ok(machine.wakeAtMs() > timeMs, 'others get their turn');
    wakes += 1;
  }
  assert.equal(machine.stats().rows, 1);
  assert.ok(wakes > 1);
});

test('compaction removes replaced or deleted large values a few at a time, despite many small commands', () => {
  const keys = Array.from({ length: 20 }, (_, number) => `k${number}`);
  const puts = keys.map((key) => set(key, 'x'.repeat(1_000_000)));
  for (const later of [puts, keys.map(drop)]) {
    const machine = machineAfter(...puts, ...later, compact(41));
    while (machine.stats().sweeping) {
      const before = machine.stats().bytes;
      machine.wake({ slot: 1, timeMs: machine.wakeAtMs(), principal: '' });
      for (let commands = 0; commands < 20; commands += 1) run(machine, get('a'));
      assert.ok(before - machine.stats().bytes < 5_000_000, `${before - machine.stats().bytes} bytes at once`);
    }
    assert.equal(machine.stats().rows, later === puts ? 20 : 1);
  }
});

test('compaction of large values catches up with their writers, at the same pace after a reload', () => {
  const large = set('a', 'x'.repeat(200_000));
  const history = [...Array.from({ length: 20 }, () => large), compact(21)];
  const [whole, reloaded] = [machineAfter(...history), machineAfter(...history)];
  for (let commands = 0; whole.stats().sweeping; commands += 1) {
    assert.ok(commands < 12, 'the sweep is still not over');
    while (!reloaded.reload());
    for (const machine of [whole, reloaded]) run(machine, large);
    assert.deepEqual(reloaded.stats(), whole.stats());
  }
});

test('a later compaction supersedes one that is still in progress', () => {
  const machine = machineAfter(...overwrites(200), compact(100), ...overwrites(10), compact(205));
  assert.equal(machine.stats().sweeping, true);
  sweep(machine);
  assert.equal(machine.stats().rows, 211 - 205 + 1);
  assert.equal(valueAt(machine, 'a', 206), '4');
});

test('a reload in the middle of a compaction does not change its progress', () => {
  const [whole, reloaded] = [machineAfter(...overwrites(300)), machineAfter(...overwrites(300))];
  for (const machine of [whole, reloaded]) run(machine, compact(250));
  let reloads = 0;
  for (; whole.stats().sweeping; reloads += 1) {
    while (!reloaded.reload());
    for (const machine of [whole, reloaded]) run(machine, get('a'));
    assert.deepEqual(rowsExceptIndex(reloaded), rowsExceptIndex(whole));
    assert.deepEqual(reloaded.stats(), whole.stats());
  }
  assert.ok(reloads > 10);
});

test('reads of keys with many versions stay correct during compaction', () => {
  const machine = machineAfter(...overwrites(400), compact(300));
  while (machine.stats().sweeping) {
    for (const revision of [300, 301, 350, 401]) assert.equal(valueAt(machine, 'a', revision), `${revision - 2}`);
    run(machine, get('a'));
  }
});

test('a tombstone is kept for watches until a compaction above its revision', () => {
  const machine = machineAfter(set('a', '1'), drop('a'), compact(3));
  sweep(machine);
  assert.equal(machine.stats().rows, 1);
  while (!machine.reload());
  assert.deepEqual([machine.stats().revision, machine.stats().compactRevision], [3, 3]);
  assert.equal(valueAt(machine, 'a', 2), 'compacted');
});

test("a machine that loads another machine's rows gives the same responses", () => {
  const source = machineAfter(...overwrites(100), compact(90));
  const target = machineAfter(set('other', '1'));
  const { storage } = target.versions;
  for (const [key] of [...rowsExceptIndex(target)]) storage.delete(key);
  for (const [key, value] of rowsExceptIndex(source)) storage.set(key, value);
  while (!target.reload());
  assert.deepEqual(target.stats(), source.stats());
  assert.equal(valueAt(target, 'other', 0), null);
  assert.equal(valueAt(target, 'a', 89), 'compacted');
  assert.equal(valueAt(target, 'a', 0), '99');
});

test('a large store is reloaded in several steps', () => {
  const { versions } = machineAfter(...overwrites(5_000));
  const target = new StoreMachine(versions.storage);
  let parts = 1;
  while (!target.reload()) parts += 1;
  assert.ok(parts >= 10, `${parts} parts`);
  assert.equal(valueAt(target, 'a', 0), '4999');
});

test('the reported store size equals the total size of the rows', () => {
  const machine = machineAfter(...overwrites(50), set('b', 'value'), drop('b'), compact(40));
  for (let commands = 0; commands < 5; commands += 1) {
    let counted = 0;
    for (const [key, value] of machine.versions.storage.entries(ROWS, afterPrefix(ROWS)))
      counted += key.length + value.length;
    assert.equal(machine.stats().bytes, counted);
    run(machine, get('a'));
  }
});

test('compaction takes the same steps as in version 0.4 for any row size, also after an index reload', () => {
  for (const reloads of [false, true]) {
    const [machine, random] = [machineAfter(), new Random('sweep')];
    let checksum = 0;
    for (let step = 1; step <= 1_500; step += 1) {
      const key = `key ${random.integer(step < 750 ? 20 : 500)}`;
      const write = set(key, 'x'.repeat(random.integer(2 ** (9 + random.integer(9)))));
      run(machine, step % 60 === 0 ? compact(machine.versions.revision) : step % 7 === 0 ? drop(key) : write);
      checksum = crc32(`${machine.versions.storage.get(COMPACTION)} ${machine.stats().bytes}`, checksum);
      if (reloads && step % 45 === 0) assert.ok(machine.versions.save() && machine.versions.reload());
    }
    assert.equal(checksum, 404631711, 'the checksum that release 0.4 computes');
  }
});

test("compaction skips the index lookup for a key's first version, even if the key existed before", (t) => {
  const keys = Array.from({ length: 100 }, (_, number) => `k${number}`);
  const machine = machineAfter(set('k0', 'old'), drop('k0'), ...keys.map((key) => set(key, '')));
  const lookups = t.mock.method(machine.versions.index, 'oldest').mock;
  run(machine, compact(machine.versions.revision));
  sweep(machine);
  assert.equal(machine.stats().rows, keys.length);
  assert.equal(lookups.callCount(), 2, 'both for the tombstone');
});

test('a restored history that lacks a tombstone leaves old rows behind, but never brings back their values', () => {
  const machine = machineAfter(set('a', 'old'), drop('a'), set('a', 'new'));
  machine.versions.storage.delete(rowKey(3, 0));
  machine.derive();
  const writeAndCompact = (request: StoreRequest, expected: string | null) => {
    run(machine, request);
    run(machine, set('b', ''));
    run(machine, compact(machine.versions.revision));
    sweep(machine);
    machine.derive();
    assert.equal(valueAt(machine, 'a', 0), expected);
    assert.equal(machine.stats().rows, 3, 'one row of b, and two of a');
  };
  writeAndCompact(get('a'), 'new');
  for (const value of ['newer', 'newest']) {
    writeAndCompact(drop('a'), null);
    run(machine, set('a', value));
    assert.equal(valueAt(machine, 'a', 0), value);
  }
});

test("pausing for the disk does not change a compaction's position after each command or background step", (t) => {
  t.after(() => setDiskWaitDetector(undefined));
  const random = new Random('paused sweep');
  const limits = { sweepRowsPerCommand: 1, sweepRowsPerStep: 30, sweepBytesPerRow: 600 };
  const [cached, cold] = [0, 1].map(() => new StoreMachine(new MemoryStorage(), { limits }));
  const pauses = { commands: 0, wakeUps: 0 };
  const beginStep = () => setDiskWaitDetector(() => random.chance(0.3));
  for (let step = 1; step <= 1_500; step += 1) {
    const key = `key ${random.integer(100)}`;
    const write = step % 7 === 0 ? drop(key) : set(key, 'x'.repeat(random.integer(2 ** (4 + random.integer(9)))));
    const command = toCommand(step % 150 === 0 ? compact(cached.versions.revision) : write);
    const wakes = random.chance(0.1);
    setDiskWaitDetector(undefined);
    if (wakes) cached.wake(AT);
    const outcome = apply(cached, command);
    beginStep();
    for (wakes && cold.wake(AT); cold.isMidWake; cold.wake(AT)) {
      pauses.wakeUps += 1;
      beginStep();
    }
    const onPause = () => {
      pauses.commands += 1;
      beginStep();
    };
    assert.deepEqual(apply(cold, command, onPause), outcome);
    assert.deepEqual(cold.versions.storage.get(COMPACTION), cached.versions.storage.get(COMPACTION));
    assert.deepEqual(cold.stats(), cached.stats());
  }
  assert.deepEqual(rowsExceptIndex(cold), rowsExceptIndex(cached));
  assert.ok(pauses.commands > 50 && pauses.wakeUps > 50, JSON.stringify(pauses));
});
