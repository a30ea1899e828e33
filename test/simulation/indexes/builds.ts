/**
 * Simulates instances that write to one collection, while requests, members and links fail.
 *
 * The index `email` exists from the start. Two builders, which keep being interrupted, add the others. Only one writer
 * declares those, but all maintain them. So no index may ever have a wrong row, and a ready one equals a scan.
 */
import assert from 'node:assert/strict';
import { z } from 'zod';
import { isCoterieError } from '../../../src/exports/coterie.ts';
import { retryTransient } from '../../../src/store/recipes/retry.ts';
import type { Topology } from '../../service-levels/deployment.ts';
import { type FaultyRun, runWithFaults } from '../faults.ts';
import { REQUEST_DELAY_MS_MAX } from '../queue/request-faults.ts';
import { checkLookups, checkRows, PREFIX } from './checks.ts';
import { ENTRIES, ignoreExpected, TAGS, Workload } from './workload.ts';

const User = z.object({
  email: z.string().optional(),
  badge: z.number(),
  team: z.string(),
  isActive: z.boolean(),
  tags: z.array(z.string()).optional(),
  due: z.number().nullish(),
});
const OLD = { email: { fields: ['email'], unique: true } };
const ADDED = {
  badge: { fields: ['badge'], unique: true },
  team: { fields: ['team', 'isActive'] },
  tags: { fields: ['tags', 'due'], arrayField: 'tags', includeMissing: true },
};
const NEW = { ...OLD, ...ADDED };
const FAULTS_MS = 5_000;
const WRITERS = 5;

export function simulateBuilds(topology: Topology, seed: number): Promise<void> {
  return runWithFaults('indexes/indexes.test.ts', topology, seed, (run) => new Builds(run).run());
}

class Builds {
  readonly #run: FaultyRun;
  readonly #workload: Workload;
  /** Indexes whose build has returned. They are not built again, because a repair would hide a bug. */
  readonly #built = new Set(['email']);
  readonly #end = new AbortController();
  #writes = 0;

  constructor(run: FaultyRun) {
    this.#run = run;
    this.#workload = new Workload(run);
  }

  async run(): Promise<void> {
    const { deployment, observer } = this.#run;
    const workload = this.#workload;
    await observer.collection(PREFIX, User, { indexes: OLD }).put('0', this.#someUser());
    const plain = observer.collection(PREFIX, User);
    const put = (badge) => plain.put(`${badge}`, { badge, team: 'a', isActive: true, ...workload.someTagsAndDue() });
    await Promise.all(Array.from({ length: ENTRIES }, (_, at) => put(at + 1)));
    await workload.splitShard();

    const end = Promise.all([workload.injectFaults(FAULTS_MS), this.#build(), this.#build()]).then(async () => {
      await deployment.sleep(300);
      this.#end.abort();
    });
    const writers = Array.from({ length: WRITERS }, (_, at) => this.#write(at === 0 ? NEW : OLD));
    const checkAllRows = () => checkRows(observer, (_, state) => (state === 'ready' ? 'equalsScan' : 'noWrongRows'));
    await Promise.all([
      end,
      ...writers,
      this.#writeAcrossBuilds(),
      workload.repeat(300, this.#end.signal, checkAllRows),
    ]);

    await deployment.sleep(REQUEST_DELAY_MS_MAX);
    const lookups = [
      ...['email', 'badge', 'team'].map((name) => ({ name, isComplete: true })),
      ...[...TAGS, null].map((tags) => ({ name: 'tags', where: { tags }, isComplete: true })),
    ];
    await retryTransient(observer.clock, undefined, async () => {
      await checkAllRows();
      await checkLookups(observer, User, NEW, lookups);
    });
    assert.ok(this.#writes >= 20, `only ${this.#writes} writes succeeded`);
  }

  async #write(indexes): Promise<void> {
    const { deployment, random } = this.#run;
    const workload = this.#workload;
    const { store } = deployment.addInstance();
    const users = store.collection(PREFIX, User, { indexes });
    const plain = store.collection(PREFIX, User);
    const key = () => workload.someKey();
    const takeEmail = async (tx) => {
      const user = { ...this.#someUser(), email: workload.someEmail() };
      const holder = await users.in(tx).index('email').get(user.email);
      if (holder !== null) await users.in(tx).put(holder.key, { ...holder.value, email: undefined });
      await users.in(tx).put(key(), user);
    };
    const putTogether = (tx) => Promise.all([key(), key()].map((each) => users.in(tx).put(each, this.#someUser())));
    const calls = [
      () => users.put(key(), this.#someUser()),
      () => users.put(key(), this.#someUser(), { ttlMs: 500 }),
      () =>
        users.update(key(), (user) => ({ ...(user ?? this.#someUser()), isActive: !user?.isActive }), {
          keepTtl: random.chance(0.5),
        }),
      () => users.delete(key()),
      () => plain.put(key(), this.#someUser()),
      () => plain.delete(key()),
      () => store.transact(takeEmail),
      () => store.transact(putTogether),
    ];
    if (indexes === NEW) await deployment.sleep(random.between(100, 1_000));
    await workload.repeat(100, this.#end.signal, async () => {
      // If older writers have stored duplicates, the index build that the first write triggers fails.
      const isRefused = (error) => (indexes === NEW && isCoterieError(error, 'indexNotReady')) || Promise.reject(error);
      if (
        !(await random
          .pick(calls)()
          .then(() => false, isRefused))
      )
        this.#writes += 1;
    });
  }

  /** Reads before the new indexes exist, and commits after they are built, like a process that was paused. */
  async #writeAcrossBuilds(): Promise<void> {
    const { deployment } = this.#run;
    const users = deployment.addInstance().store.collection(PREFIX, User, { indexes: OLD });
    const stalled = async () => {
      await deployment.until('the indexes are built', () => this.#built.size === Object.keys(NEW).length);
      return { ...this.#someUser(), email: undefined };
    };
    await users.update('stalled', stalled).catch(ignoreExpected);
  }

  async #build(): Promise<void> {
    const { deployment, random } = this.#run;
    const users = deployment.addInstance().store.collection(PREFIX, User, { indexes: NEW });
    const names = Object.keys(ADDED);
    for (const name of random.pick([names, names.toReversed()])) {
      while (!this.#built.has(name)) {
        await deployment.sleep(random.between(100, 600));
        if (this.#built.has(name)) break;
        await users
          .index(name)
          .build({ signal: this.#workload.interruption(), onProblem: ({ key }) => users.delete(key) })
          .then(() => this.#built.add(name), ignoreExpected);
      }
    }
  }

  #someUser() {
    const { random } = this.#run;
    const workload = this.#workload;
    return {
      email: random.chance(0.7) ? workload.someEmail() : undefined,
      badge: workload.below(4 * ENTRIES),
      team: random.pick(['a', 'b', 'c']),
      isActive: true,
      ...workload.someTagsAndDue(),
    };
  }
}
