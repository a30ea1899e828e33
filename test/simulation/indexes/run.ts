/**
 * Simulates instances that write to one collection, while requests, members and links fail.
 *
 * The index `email` exists from the start. Two builders, which keep being interrupted, add `badge` and `team`. Only one
 * writer declares those. Throughout, the stored rows are compared with a scan of the collection at the same revision.
 */
import assert from 'node:assert/strict';
import { z } from 'zod';
import { isCoterieError, type Store } from '../../../src/exports/coterie.ts';
import { Random } from '../../../src/kernel/random.ts';
import { encodeValue } from '../../../src/store/client/recipes/collection/indexes/encoding.ts';
import { isTransient, retryTransient } from '../../../src/store/client/recipes/retry.ts';
import { Deployment, type Topology } from '../../service-levels/deployment.ts';
import { REQUEST_DELAY_MS_MAX, REQUEST_FAULTS, RequestFaults } from '../queue/request-faults.ts';

/** In the sharded store, the entries and the rows are in different shards. */
const PREFIX = 'users/';
const METADATA = '_coterie/index/users%2F/';
const User = z.object({ email: z.string().optional(), badge: z.number(), team: z.string(), isActive: z.boolean() });
const OLD = { email: { fields: ['email'], unique: true } };
const NEW = { ...OLD, badge: { fields: ['badge'], unique: true }, team: { fields: ['team', 'isActive'] } };
/** More than one batch of a build. */
const ENTRIES = 150;
const FAULTS_MS = 5_000;
const WRITERS = 5;

export async function simulateIndexes(topology: Topology, seed: number): Promise<void> {
  const random = new Random(`indexes/${seed}`);
  using faults = new RequestFaults(random, REQUEST_FAULTS, 0);
  try {
    await Deployment.run(topology, seed, (deployment) => new Scenario(deployment, random).run(faults));
  } catch (cause) {
    const replay = `SEED=${seed} npm test -- test/simulation/indexes/indexes.test.ts --name '${topology}'`;
    throw new Error(`seed ${seed}: ${cause.message}\nto replay: ${replay}`, { cause });
  }
}

class Scenario {
  readonly #deployment: Deployment;
  readonly #random: Random;
  readonly #observer: Store;
  /** Indexes whose build has returned. They are not built again, because a repair would hide a bug. */
  readonly #built = new Set(['email']);
  #writes = 0;
  #isOver = false;

  constructor(deployment: Deployment, random: Random) {
    this.#deployment = deployment;
    this.#random = random;
    this.#observer = deployment.addInstance().store;
  }

  async run(faults: RequestFaults): Promise<void> {
    const users = this.#observer.collection(PREFIX, User, { indexes: OLD });
    await users.put('0', this.#someUser());
    const plain = this.#observer.collection(PREFIX, User);
    const put = (badge) => plain.put(badge, { badge, team: 'a', isActive: true });
    await Promise.all(Array.from({ length: ENTRIES }, (_, at) => put(at + 1)));
    if (this.#deployment.topology === 'sharded')
      await this.#deployment.request({ type: 'split', at: this.#random.pick([`${METADATA}v1/e`, `${PREFIX}3`]) });

    faults.exempt = this.#observer.clock;
    faults.share = this.#random.pick([0.01, 0.03, 0.1]);
    const calm = this.#injectFaults().then(() => {
      faults.share = 0;
    });
    const end = Promise.all([calm, this.#build(), this.#build()]).then(async () => {
      await this.#deployment.sleep(300);
      this.#isOver = true;
    });
    const writers = Array.from({ length: WRITERS }, (_, at) => this.#write(at === 0 ? NEW : OLD));
    await Promise.all([end, ...writers, this.#writeAcrossBuilds(), this.#repeat(300, () => this.#checkRows())]);

    await this.#deployment.sleep(REQUEST_DELAY_MS_MAX);
    await retryTransient(this.#observer.clock, undefined, () => this.#checkRows().then(() => this.#checkLookups()));
    assert.ok(this.#writes >= 20, `only ${this.#writes} writes succeeded`);
  }

  async #injectFaults(): Promise<void> {
    const [deployment, random, store] = [this.#deployment, this.#random, this.#observer];
    for (const endMs = store.clock.now() + FAULTS_MS; store.clock.now() < endMs; ) {
      await deployment.sleep(random.between(100, 1_000));
      const member = random.pick([deployment.leader, ...deployment.members]);
      const outage = () => deployment.sleep(random.between(100, 2_000));
      await random.pick([
        () =>
          deployment
            .kill(member)
            .then(outage)
            .then(() => deployment.restart(member.name)),
        () => outage().then(deployment.simulation.isolate((node) => node === member.name)),
        () =>
          store
            .put('marker', '')
            .then(({ revision }) => store.compact(revision))
            .catch(ignoreExpected),
      ])();
    }
  }

  async #write(indexes): Promise<void> {
    const random = this.#random;
    const { store } = this.#deployment.addInstance();
    const users = store.collection(PREFIX, User, { indexes });
    const key = () => String(this.#below(random.chance(0.5) ? 6 : ENTRIES));
    const takeEmail = async (tx) => {
      const user = { ...this.#someUser(), email: this.#someEmail() };
      const holder = await users.in(tx).index('email').get(user.email);
      if (holder !== null) await users.in(tx).put(holder.key, { ...holder.value, email: undefined });
      await users.in(tx).put(key(), user);
    };
    const calls = [
      () => users.put(key(), this.#someUser()),
      () => users.put(key(), this.#someUser(), { ttlMs: 500 }),
      () => users.update(key(), (user) => ({ ...(user ?? this.#someUser()), isActive: !user?.isActive })),
      () => users.delete(key()),
      () => store.transact(takeEmail),
    ];
    if (indexes === NEW) await this.#deployment.sleep(random.between(100, 1_000));
    await this.#repeat(100, async () => {
      await random.pick(calls)();
      this.#writes += 1;
    });
  }

  /** Reads before the new indexes exist, and commits after they are built, like a process that was paused. */
  async #writeAcrossBuilds(): Promise<void> {
    const { store } = this.#deployment.addInstance();
    const users = store.collection(PREFIX, User, { indexes: OLD });
    const stalled = async () => {
      await this.#deployment.until('the indexes are built', () => this.#built.size === Object.keys(NEW).length);
      return { ...this.#someUser(), email: undefined };
    };
    await users.update('stalled', stalled).catch(ignoreExpected);
  }

  async #build(): Promise<void> {
    const users = this.#deployment.addInstance().store.collection(PREFIX, User, { indexes: NEW });
    for (const name of this.#random.pick([
      ['badge', 'team'],
      ['team', 'badge'],
    ])) {
      while (!this.#built.has(name)) {
        await this.#deployment.sleep(this.#random.between(100, 600));
        const crash = new AbortController();
        void this.#deployment.sleep(this.#random.between(0, this.#random.pick([50, 5_000]))).then(() => crash.abort());
        const options = { signal: crash.signal, onProblem: ({ key }) => users.delete(key) };
        if (!this.#built.has(name))
          await users
            .index(name)
            .build(options)
            .then(() => this.#built.add(name), ignoreExpected);
      }
    }
  }

  /** An index that is being built may lack rows. No index may have a wrong one. */
  async #checkRows(): Promise<void> {
    const stored = await Array.fromAsync(this.#observer.range({ prefix: '' }));
    const below = (prefix) => stored.filter(({ keyText }) => keyText.startsWith(prefix));
    for (const { name, fields, unique, state } of below(`${METADATA}definitions`)[0].json().indexes) {
      const start = `${METADATA}v1/${name}/`;
      const entries = below(PREFIX)
        .map((kv) => ({
          key: kv.keyText.slice(PREFIX.length),
          lease: kv.lease,
          values: fields.map((field) => kv.json()[field]),
        }))
        .filter(({ values }) => !values.includes(undefined));
      const expected = new Set(
        entries.map(
          ({ key, lease, values }) => `${start}${values.map(encodeValue).join('')}${unique ? '' : key} ${key} ${lease}`,
        ),
      );
      const actual = new Set(below(start).map(({ keyText, valueText, lease }) => `${keyText} ${valueText} ${lease}`));
      assert.ok(actual.isSubsetOf(expected), `wrong rows: ${JSON.stringify([...actual.difference(expected)])}`);
      if (state !== 'ready') continue;
      const distinct = new Set(entries.map(({ values }) => values.join()));
      assert.ok(!unique || distinct.size === entries.length, `a value of ${name} occurs twice`);
      assert.ok(expected.isSubsetOf(actual), `missing rows: ${JSON.stringify([...expected.difference(actual)])}`);
    }
  }

  async #checkLookups(): Promise<void> {
    const users = this.#observer.collection(PREFIX, User, { indexes: NEW });
    const { revision } = await this.#observer.put('marker', '');
    const all = await Array.fromAsync(users.list({ revision }));
    for (const [name, { fields }] of Object.entries(NEW)) {
      const byFields = ({ value: a }, { value: b }) =>
        fields.reduce((order, field) => order || (a[field] > b[field]) - (a[field] < b[field]), 0);
      const expected = all.filter(({ value }) => fields.every((field) => field in value)).sort(byFields);
      assert.deepEqual(await Array.fromAsync(users.index(name).list({ revision })), expected);
    }
  }

  /** All tasks start their steps at multiples of `periodMs`, so that they race. */
  async #repeat(periodMs: number, step: () => Promise<void>): Promise<void> {
    while (!this.#isOver) {
      await step().catch(ignoreExpected);
      await this.#deployment.sleep(periodMs - (this.#observer.clock.now() % periodMs));
    }
  }

  #someUser() {
    const email = this.#random.chance(0.7) ? this.#someEmail() : undefined;
    return { email, badge: this.#below(4 * ENTRIES), team: this.#random.pick(['a', 'b', 'c']), isActive: true };
  }

  /** Concurrent writers want the same few addresses, which are still free. */
  #someEmail(): string {
    return `${Math.floor(this.#observer.clock.now() / 200) + this.#below(2)}@example.com`;
  }

  #below(count: number): number {
    return Math.floor(this.#random.between(0, count));
  }
}

function ignoreExpected(error: Error): void {
  const isRefusal = isCoterieError(error, 'uniqueViolation', 'indexBuildFailed', 'compacted');
  if (!isRefusal && !isTransient(error) && error.name !== 'AbortError') throw error;
}
