/**
 * Simulates the rollout of a version with new indexes, while requests, members and links fail.
 *
 *   1. A canary writes, builds the new indexes and makes bulk calls beside the old instances.
 *   2. It is rolled back in the middle of that work.
 *   3. New instances start, and the old ones stop.
 *   4. Each index is built once more, while the new instances go on.
 *
 * Half of the old instances bypass the indexes with `arrayField` and `includeMissing`, and so leave the stale and missing
 * rows that release 0.5 left. No write may fail because of a new index, and no lookup may ever return a wrong entry.
 * From the end of its last build, an index equals a scan.
 */
import assert from 'node:assert/strict';
import { z } from 'zod';
import { isCoterieError } from '../../../src/exports/coterie.ts';
import { retryTransient } from '../../../src/store/recipes/retry.ts';
import type { Topology } from '../../service-levels/deployment.ts';
import { type FaultyRun, runWithFaults } from '../faults.ts';
import { checkLookups, checkRows, PREFIX } from './checks.ts';
import { withoutRowWrites } from './row-writes.ts';
import { ENTRIES, ignoreExpected, TAGS, Workload } from './workload.ts';

const OldUser = z.object({
  email: z.string().optional(),
  team: z.string().toLowerCase(),
  tags: z.array(z.string()).optional(),
  due: z.number().nullish(),
});
/** `updatedBy` names the latest call of `updateMany` that has changed the entry. */
const NewUser = OldUser.extend({ role: z.string().default('member'), updatedBy: z.number().optional() });
const OLD = { email: { fields: ['email'], unique: true } };
const ADDED = {
  team: { fields: ['team'] },
  role: { fields: ['role'] },
  tags: { fields: ['tags', 'team'], arrayField: 'tags' },
  due: { fields: ['due'], includeMissing: true },
};
const NEW = { ...OLD, ...ADDED };

const CANARY_MS = 2_500;
const ROLLED_BACK_MS = 700;
const OVERLAP_MS = 1_000;
const LAST_FAULTS_MS = 1_500;
const BUILD_ATTEMPTS_MAX = 40;
/** Minimum count for each kind of work. A run with less has tested too little. */
const COUNT_MIN = 5;
/** The only team whose entries `deleteMany` deletes. Nothing else deletes an entry with an even key. */
const LEAVING = 'leaving';

export function simulateRollout(topology: Topology, seed: number): Promise<void> {
  return runWithFaults('indexes/indexes.test.ts', topology, seed, (run) => new Rollout(run).run());
}

class Rollout {
  readonly #run: FaultyRun;
  readonly #workload: Workload;
  /** The indexes that must equal a scan. They are not built again, because a repair would hide a bug. */
  readonly #complete = new Set(['email']);
  readonly #counts = { oldWrites: 0, bulkChanges: 0, entriesFound: 0 };
  #bulkCalls = 0;

  constructor(run: FaultyRun) {
    this.#run = run;
    this.#workload = new Workload(run);
  }

  async run(): Promise<void> {
    const { observer } = this.#run;
    const users = observer.collection(PREFIX, OldUser, { indexes: OLD });
    const putAll = (tx) => {
      for (let key = 0; key < ENTRIES; key += 1)
        void users.in(tx).put(`${key}`, { ...this.#someUser(), email: undefined });
    };
    await observer.transact(putAll);
    await this.#workload.splitShard();

    const end = new AbortController();
    await Promise.all([
      this.#rollOut().finally(() => end.abort()),
      this.#workload.repeat(1_000, end.signal, () => this.#check()),
      this.#watchBulkCalls(end.signal),
    ]);
    await retryTransient(observer.clock, undefined, () => this.#check());
    for (const [what, count] of Object.entries(this.#counts)) assert.ok(count >= COUNT_MIN, `only ${count} ${what}`);
  }

  async #rollOut(): Promise<void> {
    const { deployment, lateRequests } = this.#run;
    const workload = this.#workload;
    const [oldVersion, canary, newVersion] = [new AbortController(), new AbortController(), new AbortController()];
    const oldInstances = Promise.all(
      [true, true, false, false].map((bypasses) => this.#runOld(bypasses, oldVersion.signal)),
    );
    const deploy = async (): Promise<void> => {
      void deployment.sleep(CANARY_MS).then(() => canary.abort());
      await Promise.all([this.#runNew(canary.signal), this.#buildAll(canary.signal, () => {})]);
      await deployment.sleep(ROLLED_BACK_MS);
      await Promise.all([this.#runNew(newVersion.signal), this.#runNew(newVersion.signal), finish()]);
    };
    const faults = workload.injectFaults(CANARY_MS + ROLLED_BACK_MS + OVERLAP_MS);
    const finish = async (): Promise<void> => {
      await Promise.all([deployment.sleep(OVERLAP_MS), faults]);
      oldVersion.abort();
      await oldInstances;
      // An old instance does not count as stopped while one of its writes is still in flight.
      await lateRequests();
      const lastBuilds = this.#buildAll(newVersion.signal, (name) => this.#complete.add(name));
      await Promise.all([workload.injectFaults(LAST_FAULTS_MS), lastBuilds]);
      await deployment.sleep(1_000);
      // Faults and interruptions may have stopped most bulk calls so far.
      await deployment.until('bulk calls have changed entries', () => this.#counts.bulkChanges >= COUNT_MIN);
      newVersion.abort();
    };
    await Promise.all([oldInstances, faults, deploy()]);
  }

  #runOld(bypasses: boolean, until: AbortSignal): Promise<void> {
    const { deployment, random } = this.#run;
    const { store } = deployment.addInstance();
    if (bypasses) {
      const commit = store.commit.bind(store);
      store.commit = (txn, options) => commit(withoutRowWrites(txn, ['put', 'delete']), options);
    }
    const users = store.collection(PREFIX, OldUser, { indexes: OLD });
    const someUser = () => ({ ...this.#someUser(), ...(random.chance(0.2) && { team: 'A' }) });
    return this.#workload.repeat(100, until, async () => {
      await this.#writeOne(users, someUser);
      this.#counts.oldWrites += 1;
    });
  }

  async #runNew(until: AbortSignal): Promise<void> {
    const { deployment, random } = this.#run;
    const users = deployment.addInstance().store.collection(PREFIX, NewUser, { indexes: NEW });
    const someUser = () => ({ ...this.#someUser(), role: random.pick(['member', 'admin']) });
    await Promise.all([
      this.#workload.repeat(200, until, () => this.#writeOne(users, someUser)),
      this.#workload.repeat(700, until, () => this.#changeMany(users, until)),
    ]);
  }

  #writeOne(users, someUser): Promise<unknown> {
    const key = this.#workload.someKey();
    const calls = [
      () => users.put(key, someUser()),
      () =>
        users.update(key, (user) => ({ ...(user ?? someUser()), ...this.#workload.someTagsAndDue() }), {
          keepTtl: true,
        }),
    ];
    if (Number(key) % 2 === 1)
      calls.push(
        () => users.put(key, someUser(), { ttlMs: 500 }),
        () => users.delete(key),
      );
    return this.#run.random.pick(calls)();
  }

  async #changeMany(users, until: AbortSignal): Promise<void> {
    const { random } = this.#run;
    const workload = this.#workload;
    const [tag, prefix] = [random.pick(TAGS), String(workload.below(6))];
    const call = ++this.#bulkCalls;
    const signal = AbortSignal.any([until, workload.interruption()]);
    const changeIf = (matches) => (user, key) => {
      assert.ok(matches(user, key), `updateMany has changed ${key}, which does not match`);
      assert.notEqual(user.updatedBy, call, `updateMany has changed ${key} twice`);
      return { ...user, ...workload.someTagsAndDue(), updatedBy: call };
    };
    const [byKey, byTag, byDue] = [
      changeIf((_, key) => key.startsWith(prefix)),
      changeIf(({ tags, team }) => tags?.includes(tag) && team === 'b'),
      changeIf(({ due }) => typeof due === 'number' && due >= 50),
    ];
    const calls = [
      () => users.updateMany({ prefix, signal }, byKey),
      () => users.index('tags').updateMany({ where: { tags: tag, team: 'b' }, signal }, byTag),
      () => users.index('due').updateMany({ from: 50, signal }, byDue),
      () => users.index('team').deleteMany({ where: { team: LEAVING }, signal }),
      () => users.index('tags').deleteMany({ where: { tags: tag, team: LEAVING }, signal }),
    ];
    const changed = await random
      .pick(calls)()
      .catch((error) => (isCoterieError(error, 'indexNotReady') ? 0 : Promise.reject(error)));
    this.#counts.bulkChanges += changed;
  }

  /** Corrects the entries that old instances have stored without `role`, or with a team in upper case. */
  async #buildAll(until: AbortSignal, onBuilt: (name: string) => void): Promise<void> {
    const { deployment, random } = this.#run;
    const users = deployment.addInstance().store.collection(PREFIX, NewUser, { indexes: NEW });
    const onProblem = async ({ key }): Promise<void> => {
      const user = await users.get(key);
      if (user !== null) await users.put(key, user.value, { if: user });
    };
    const build = async (name: string): Promise<void> => {
      for (let attempt = 1; !until.aborted; attempt += 1) {
        assert.ok(attempt <= BUILD_ATTEMPTS_MAX, `no build of ${name} succeeds`);
        await deployment.sleep(random.between(0, 400));
        const signal = AbortSignal.any([until, this.#workload.interruption()]);
        const isBuilt = await users
          .index(name)
          .build({ signal, onProblem })
          .then(() => true, ignoreExpected);
        if (isBuilt) return onBuilt(name);
      }
    };
    await Promise.all(Object.keys(ADDED).map(build));
  }

  async #check(): Promise<void> {
    const { observer, random } = this.#run;
    // Copy the set first, because a build may finish during the check, after the check's snapshot was taken.
    const complete = new Set(this.#complete);
    await checkRows(observer, (name) => (complete.has(name) ? 'equalsScan' : 'unchecked'));
    const lookups = [
      { name: 'team', where: { team: random.pick(['a', LEAVING]) } },
      { name: 'role', where: { role: random.pick(['member', 'admin']) } },
      { name: 'tags', where: { tags: random.pick(TAGS) } },
      { name: 'due', where: random.pick([{}, { due: null }]) },
    ].map((lookup) => ({ ...lookup, isComplete: complete.has(lookup.name) }));
    const found = await checkLookups(observer, NewUser, NEW, lookups);
    this.#counts.entriesFound += found;
  }

  /** Checks that `deleteMany` deletes only entries that match at that moment, and that `updateMany` keeps leases. */
  async #watchBulkCalls(signal: AbortSignal): Promise<void> {
    const watch = async (): Promise<void> => {
      for await (const { type, kv, previous } of this.#run.observer.watch(
        { prefix: PREFIX },
        { previous: true, signal },
      )) {
        if (previous === null) continue;
        const { team, updatedBy } = previous.json();
        if (type === 'delete') {
          const isOdd = Number(previous.keyText.slice(PREFIX.length)) % 2 === 1;
          assert.ok(isOdd || team === LEAVING, `deleteMany has deleted ${previous.keyText}, which does not match`);
        } else if (![undefined, updatedBy].includes(kv.json().updatedBy)) {
          assert.equal(kv.lease, previous.lease, `updateMany has changed the lease of ${kv.keyText}`);
        }
      }
    };
    await this.#workload.repeat(100, signal, watch);
  }

  #someUser() {
    const { random } = this.#run;
    const workload = this.#workload;
    const email = random.chance(0.3) ? workload.someEmail() : undefined;
    return { email, team: random.pick(['a', 'a', 'b', 'b', LEAVING]), ...workload.someTagsAndDue() };
  }
}
