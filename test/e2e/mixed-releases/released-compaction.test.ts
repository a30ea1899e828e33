/** The progress of a compaction is replicated state, so each step must leave the rows that it leaves in 0.7. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { crc32 } from 'node:zlib';
import { Random } from '../../../src/kernel/random.ts';
import { MemoryStorage } from '../../../src/kernel/storage/memory-storage.ts';
import { afterPrefix, MAX_KEY } from '../../../src/kernel/storage/storage.ts';
import { StoreRequest } from '../../../src/store/api/command_pb.ts';
import { LeaseGrantRequest, LeaseRevokeRequest } from '../../../src/store/api/lease_pb.ts';
import { ALL_KEYS } from '../../../src/store/api/shard.ts';
import { noHistoryMark } from '../../../src/store/backup/file/no-history-mark.ts';
import { encodeRecord } from '../../../src/store/backup/file/restore-source.ts';
import { checkEtcdSnapshot } from '../../../src/store/etcd/snapshot/snapshot.ts';
import { AT } from '../../../src/store/machine/execute.fixture.ts';
import { StoreMachine } from '../../../src/store/machine/machine.ts';
import { COMPACTION, Compaction, noteOutOfOrderChange } from '../../../src/store/machine/mvcc/compaction.ts';
import { ROWS, rowKey } from '../../../src/store/machine/mvcc/row.ts';
import { Versions } from '../../../src/store/machine/mvcc/versions.ts';
import { restartAtRevision, statePages } from '../../../src/store/machine/portable-state.ts';
import { compact, EVERYTHING, put, remove, txn } from '../../../src/store/machine/requests.ts';
import { storeTrial } from '../../../src/store/verification/scenarios/system.ts';
import { fixture } from '../../etcd-snapshots/snapshots.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { scenarioOf } from '../../simulation/shipped.ts';
import { seedCount } from '../../support/seeds.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { bytes, numbersBelow } from '../../support/values.ts';

const { checkout } = await unpackRelease('efeaf377');
const importReleased = (file) => import(pathToFileURL(join(checkout, 'src/store/machine', file)).href);
const released = {
  ...(await importReleased('machine.ts')),
  ...(await importReleased('mvcc/compaction.ts')),
  ...(await importReleased('mvcc/versions.ts')),
};

const LEASE = 7n;
const KEYS = numbersBelow(40).map((number) => bytes(`key ${number}`));

/**
 * A replica of 0.7 and a replica of this version. After each step they must have the same rows, including index rows.
 */
class Replicas {
  readonly today;
  readonly old;
  timeMs = 0;

  constructor(limits, rows = []) {
    [this.today, this.old] = [StoreMachine, released.StoreMachine].map((Machine) => {
      const storage = new MemoryStorage();
      for (const [key, row] of rows) storage.set(key, row);
      return new Machine(storage, { limits });
    });
    this.reload();
  }

  step(work) {
    const [result, expected] = [work(this.today), work(this.old)];
    assert.deepEqual(result, expected);
    assert.deepEqual(this.today.stats(), this.old.stats());
    assert.equal(this.today.shouldYield(), this.old.shouldYield());
    assert.deepEqual(describeRows(this.today), describeRows(this.old));
    return result;
  }

  execute(request) {
    const command = StoreRequest.encode(request);
    while (this.step((machine) => machine.apply(command, { ...AT, timeMs: this.timeMs })) === null);
  }

  wake() {
    this.timeMs += 10;
    this.step((machine) => machine.wake({ ...AT, timeMs: this.timeMs }));
  }

  reload() {
    while (!this.step((machine) => machine.reload()));
  }

  compactAll() {
    this.execute(put(bytes('last'), bytes('')));
    this.execute(compact(this.today.versions.revision));
    while (this.today.stats().sweeping) this.wake();
    const { keys, rows } = this.today.stats();
    assert.equal(rows, keys, 'only the current version of each key is left');
  }
}

function describeRows({ versions }) {
  return Array.from(versions.storage.entries('', MAX_KEY), ([key, row]) => `${key} ${crc32(row)}`).join('\n');
}

function someLimits(random) {
  return {
    keysPerStep: random.pick([2, 500]),
    writeRowsPerStep: 20,
    sweepRowsPerCommand: random.pick([0, 1, 4]),
    sweepRowsPerStep: random.pick([1, 8]),
    sweepBytesPerRow: random.pick([16, 64, 8_192]),
    indexNodeEntriesMax: 8,
    indexCacheNodes: random.pick([2, 8, 8_192]),
  };
}

function someWrite(random) {
  const key = random.pick(KEYS);
  const value = new Uint8Array(random.pick([0, 10, 300]));
  const create = put(key, value);
  // The last three choices write one key several times in a revision.
  return random.pick([
    ...numbersBelow(6).map(() => create),
    ...numbersBelow(3).map(() => remove(key)),
    txn(
      [],
      KEYS.filter(() => random.chance(0.3)).map((each) => put(each, value)),
    ),
    put(key, value, { lease: LEASE }),
    LeaseGrantRequest.of({ id: LEASE, ttlSeconds: 3_600 }),
    LeaseRevokeRequest.of({ id: LEASE }),
    remove(key, { end: random.pick(KEYS) }),
    txn([], [remove(key, { end: EVERYTHING.end }), create]),
    txn([], [create, remove(key, { end: EVERYTHING.end })]),
    txn([], [create, remove(key), create, remove(key), create]),
  ]);
}

function runSomeCommands(replicas, random, count) {
  for (let left = count; left > 0; left -= 1) {
    replicas.execute(someWrite(random));
    if (random.chance(0.1)) replicas.execute(compact(replicas.today.versions.revision - random.pick([0, 0, 1, 10])));
    if (random.chance(0.2)) replicas.wake();
    if (random.chance(0.2)) while (!replicas.step((machine) => machine.save()));
    if (random.chance(0.1)) replicas.today.trim();
    if (random.chance(0.03)) replicas.reload();
  }
}

/** The rows with which a restore starts a new store. */
const RESTORES = {
  'a backup': ({ versions }) => [...statePages(() => versions.storage)].flat(),
  'a backup without history': ({ versions }) => [
    noHistoryMark(versions.revision),
    ...Array.from(versions.index.within(ALL_KEYS, versions.revision), ({ modRevision, sub }) => {
      const at = rowKey(modRevision, sub);
      return [at, versions.storage.get(at)];
    }),
  ],
  'a backup at a higher revision': (machine) => {
    const storage = new MemoryStorage();
    for (const [key, row] of RESTORES['a backup'](machine)) storage.set(key, row);
    Array.from(restartAtRevision(storage, machine.versions.revision + 100));
    return [...storage.entries('', MAX_KEY)];
  },
  "a history that is partly compacted, without the compaction's progress": ({ versions }) => [
    ...versions.storage.entries(ROWS, afterPrefix(ROWS)),
  ],
};

for (const [name, rowsOf] of Object.entries(RESTORES)) {
  test(`random writes and compactions leave the same rows as in 0.7, before and after a restore of ${name}`, () => {
    for (let seed = 1; seed <= seedCount(2, 200); seed += 1) {
      const random = new Random(`${name} ${seed}`);
      const original = new Replicas(someLimits(random));
      runSomeCommands(original, random, 100);
      const restored = new Replicas(someLimits(random), rowsOf(original.today));
      runSomeCommands(restored, random, 50);
      restored.compactAll();
    }
  });
}

test('the history in a snapshot of etcd is compacted as in 0.7', async (t) => {
  const file = join(temporaryDirectory(t), 'snapshot.db');
  await writeFile(file, fixture('3.4.db'));
  const { source } = await checkEtcdSnapshot(file, { skipHashCheck: true, onProgress: () => {} });
  const records = await Array.fromAsync(source.records());
  const rows = records.filter(({ type }) => type === 'key').map(encodeRecord);
  const replicas = new Replicas({ sweepRowsPerStep: 20 }, rows);
  assert(replicas.today.stats().rows > replicas.today.stats().keys);
  replicas.compactAll();
});

test("as in 0.7, a key's first version removes an older version if a commit wrote its tombstone behind the compaction sweep", () => {
  for (const reloads of [false, true]) {
    const replicas = new Replicas({ sweepRowsPerCommand: 0 });
    const [key, value] = [bytes('x'), bytes('')];
    for (const each of [key, ...KEYS.slice(0, 4)]) replicas.execute(put(each, value));
    const { revision } = replicas.today.versions;
    const commit = (steps) =>
      replicas.step((machine) =>
        machine.apply(value, AT, { execute: (_, changes) => machine.commitAt(revision + 1, steps, changes) }),
      );
    const place = (sub) => ({ type: 'place', sub, operationSub: null });

    // A transaction deletes x, deletes a range, and creates x again. It is in doubt, and its shard compacts past it.
    noteOutOfOrderChange(replicas.today.versions, 1);
    released.noteOutOfOrderChange(replicas.old.versions, 1);
    replicas.step((machine) => machine.beginCompaction(revision + 2));
    // A separate command deletes the range, which advances the sweep into the transaction's revision.
    commit([place(1), remove(bytes('key'), { end: bytes('kez') })]);
    if (reloads) replicas.reload();
    commit([place(0), remove(key), place(5), put(key, value)]);
    assert.equal(replicas.today.versions.index.oldest('x').version, 0, 'the old value is gone, but not its tombstone');

    replicas.step(({ compaction, versions }) => compaction.revisit(revision + 1, versions));
    while (replicas.today.stats().sweeping) replicas.wake();
    assert.equal(replicas.today.stats().rows, 1);
  }
});

/** Simulates a store with the compaction of one release, and returns a checksum of the rows after each of its steps. */
function simulateSweeps(t, trial, seed, release) {
  const steps = [];
  const { sweep, nextRows } = release.Compaction.prototype;
  Object.assign(Compaction.prototype, { nextRows }); // the released sweep calls it
  t.mock.method(Versions.prototype, 'compactAt', release.Versions.prototype.compactAt);
  t.mock.method(Compaction.prototype, 'sweep', function (versions, budget) {
    sweep.call(this, versions, budget);
    let checksum = crc32(versions.storage.get(COMPACTION));
    for (const [key] of versions.storage.entries(ROWS, afterPrefix(ROWS))) checksum = crc32(key, checksum);
    steps.push(checksum);
  });
  const { failure, reached } = trial.run(trial.plan(seed));
  t.mock.restoreAll();
  assert.equal(failure, null, `seed ${seed}`);
  return { steps, reached };
}

test('compaction takes the same steps as in 0.7 on shards that split, merge and prepare transactions', (t) => {
  const scenario = scenarioOf('shards');
  const trial = storeTrial({
    ...scenario,
    shards: { ...scenario.shards, wishGapMs: 200 },
    swarm: null,
    durationMs: 3_000,
  });
  const missing = new Set(['history compacted', 'split', 'merge', 'wait for a lock']);
  for (let seed = 1; seed <= seedCount(1, 40) || missing.size > 0; seed += 1) {
    assert(seed <= seedCount(1, 40) + 20, `no seed reached: ${[...missing]}`);
    const { steps, reached } = simulateSweeps(t, trial, seed, { Compaction, Versions });
    assert.deepEqual(steps, simulateSweeps(t, trial, seed, released).steps, `seed ${seed}`);
    if (steps.length > 0) for (const event of reached) missing.delete(event);
  }
});
