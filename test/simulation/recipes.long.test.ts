import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import {
  type Change,
  type Held,
  type Job,
  type KeyValue,
  op,
  type Run,
  type Store,
  type WatchOptions,
} from '../../src/exports/coterie.ts';
import { print } from '../../src/exports/kernel.ts';
import { type Fault, type SimulatedCluster, type SimulateOptions, simulate } from '../../src/exports/testing.ts';
import { seedCount } from '../support/seeds.ts';

/**
 * Runs a store's clients under all faults at once. The recipes' guarantees must hold in each seed, and broken recipes
 * must be caught.
 */

const SEEDS = seedCount(1, 10);
/** The search for a planted bug ends at the first seed that catches it. */
const SEARCH_SEEDS = 10;
/** Liveness limit: every client must finish within this time after the faults end, or the simulation fails. */
const DONE_WITHIN_MS = 120_000;
const FAULTS_UNTIL_MS = 15_000;

async function under<R>(
  seed: number,
  program: (cluster: SimulatedCluster) => Promise<R>,
  given: Pick<SimulateOptions, 'faults'> = {},
): Promise<R> {
  return simulate({ seed, faultsUntilMs: FAULTS_UNTIL_MS, withinMs: DONE_WITHIN_MS, shrink: false, ...given }, program);
}

const EXPECTED: readonly string[] = ['unavailable', 'unknownOutcome', 'leaseLost', 'leaseNotFound', 'noSpace'];

/** Retries `work` after any error that a failing cluster can cause. */
async function insist<R>(store: Store, work: () => Promise<R>): Promise<R> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      const { code = '' } = error as { readonly code?: string };
      if (!EXPECTED.includes(code)) throw error;
    }
    await store.clock.wait(100);
  }
}

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

// ------------------------------------------------------------------------------------------------------------- locks

interface Guard {
  hold(store: Store): Promise<Held>;
  /** Whether a write is made only if the lock is still held. */
  readonly isFenced: boolean;
}

const LOCK: Guard = { hold: (store) => store.lock('counter', { ttlSeconds: 2 }), isFenced: true };
const SERVICES = ['ann', 'bob', 'cyd'];

/**
 * Pauses one service after another, which makes many holders lose their locks unawares. Every second seed has only
 * these faults.
 */
const PAUSES: readonly Fault[] = Array.from({ length: 12 }, (_, index) => {
  return { type: 'pause', atMs: 2_000 + 1_000 * index, forMs: 4_000, nodes: [SERVICES[index % 3] ?? ''] };
});

/**
 * Has services increment a shared counter: each reads it under the lock, waits, and writes the next number with its own
 * marker. Returns a description of a number that was written twice, or null.
 */
async function countTogether(seed: number, { hold, isFenced }: Guard): Promise<string | null> {
  return under(
    seed,
    async ({ run, store, healed }) => {
      const countOnce = async (own: Store, name: string): Promise<void> => {
        await using lock = await hold(own);
        const seen = Number((await own.get('count'))?.valueText ?? 0);
        await own.clock.wait(own.clock.random() * 3_000);
        const mark = op.put(`marks/${name}/${lock.token}`, String(seen + 1));
        const txn = isFenced ? own.txn().if(lock.holds) : own.txn();
        await txn.then(op.put('count', String(seen + 1)), mark).commit();
      };
      const service = async (own: Store, name: string): Promise<void> => {
        let isHealed = false;
        const healing = healed().then(() => {
          isHealed = true;
        });
        while (!isHealed) await insist(own, () => countOnce(own, name));
        await healing;
        await insist(own, () => countOnce(own, name)); // after the faults, the lock must be available to any client
      };
      await Promise.all(SERVICES.map((name) => run(name, (own) => service(own, name))));
      const marks: number[] = [];
      for await (const { valueText } of store.range({ prefix: 'marks/' })) marks.push(Number(valueText));
      marks.sort((a, b) => a - b);
      const twice = marks.find((mark, index) => mark === marks[index + 1]);
      if (twice !== undefined) return `two have counted ${twice}`;
      return marks.length >= 2 * SERVICES.length ? null : `only ${marks.length} were counted`;
    },
    seed % 2 === 0 ? { faults: PAUSES } : {},
  );
}

test(`a client that lost a lock never writes under it, and every client gets it, under all faults in ${SEEDS} seeds`, async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) assert.equal(await countTogether(seed, LOCK), null, `seed ${seed}`);
});

const BROKEN_LOCKS: Readonly<Record<string, Guard>> = {
  'a write that is not fenced by its lock': { ...LOCK, isFenced: false },
  'a lock that also admits the second waiter': {
    ...LOCK,
    hold: (store) => store.semaphore('counter', 2).acquire({ ttlSeconds: 2 }),
  },
};

for (const [name, guard] of Object.entries(BROKEN_LOCKS)) {
  test(`simulation catches ${name}`, async (t) => {
    for (let seed = 1; seed <= SEARCH_SEEDS; seed += 1) {
      const wrong = await countTogether(seed, guard);
      if (wrong !== null) return t.diagnostic(`seed ${seed}: ${wrong}`);
    }
    assert.fail(`${SEARCH_SEEDS} seeds did not catch it`);
  });
}

// ------------------------------------------------------------------------------------------------------ queues, crons

const JOBS = 15;

type Handler = (own: Store, job: Job<number>) => Promise<void>;

/** A handler that increments its job's result counter atomically with the job's completion. */
const handleJob: Handler = async (own, job) => {
  await own.clock.wait(own.clock.random() * 1_000);
  await job.done(op.put(`results/${job.id}`, String(job.value)));
};

/**
 * Adds and processes jobs on failing machines. Returns a description of a job that was lost or has two results, or
 * null.
 */
async function workTogether(seed: number, handler: Handler): Promise<string | null> {
  return under(seed, async ({ connect, run, store }) => {
    const shop = connect('shop');
    const adding = (async () => {
      for (let n = 1; n <= JOBS; n += 1) {
        await insist(shop, () => shop.queue<number>('jobs').add(n, { id: `job-${n}` }));
        await shop.clock.wait(shop.clock.random() * 1_000);
      }
    })();
    const results = async (): Promise<KeyValue[]> => all(store.range({ prefix: 'results/' }));
    const service = async (own: Store): Promise<void> => {
      const work = (job: Job<number>): Promise<void> => handler(own, job);
      await using _worker = own.queue<number>('jobs', { attempts: 100 }).work(work, { ttlSeconds: 2 });
      while ((await insist(own, () => own.count({ prefix: 'results/' }))) < JOBS) await own.clock.wait(500);
    };
    await Promise.all([adding, ...SERVICES.map((name) => run(name, service))]);
    const twice = (await insist(store, results)).find(({ version }) => version > 1);
    return twice === undefined ? null : `${twice.keyText} was written ${twice.version} times`;
  });
}

test(`no job is lost, and each has one result, under every fault in ${SEEDS} seeds`, async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) assert.equal(await workTogether(seed, handleJob), null, `seed ${seed}`);
});

test("simulation catches a handler that writes its result separately from the job's completion", async (t) => {
  const careless: Handler = async (own, job) => {
    await own.put(`results/${job.id}`, String(job.value));
    await own.clock.wait(own.clock.random() * 1_000);
    await job.done();
  };
  for (let seed = 1; seed <= SEARCH_SEEDS; seed += 1) {
    const wrong = await workTogether(seed, careless);
    if (wrong !== null) return t.diagnostic(`seed ${seed}: ${wrong}`);
  }
  assert.fail(`${SEARCH_SEEDS} seeds did not catch it`);
});

test(`each cron run completes once, and runs resume after the faults, in ${SEEDS} seeds`, async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    await under(seed, async ({ run, store, healed }) => {
      let isOver = false;
      const service = async (own: Store): Promise<void> => {
        const work = async ({ at, done }: Run): Promise<void> => {
          await own.clock.wait(own.clock.random() * 1_000);
          await done(op.put(`runs/${at.toISOString()}`, ''));
        };
        await using _worker = await insist(own, () => own.cron('often', '*/5 * * * * *', work, { ttlSeconds: 2 }));
        while (!isOver) await own.clock.wait(1_000);
      };
      const services = SERVICES.map((name) => run(name, service));
      await healed();
      const runs = (): Promise<KeyValue[]> => all(store.range({ prefix: 'runs/' }));
      const { length } = await insist(store, runs);
      while ((await insist(store, runs)).length < length + 2) await store.clock.wait(1_000);
      isOver = true;
      await Promise.all(services);
      assert.ok((await insist(store, runs)).every(({ version }) => version === 1));
    });
  }
});

// ------------------------------------------------------------------------------------------------------------ leases

test(`a lease's keys exist while its holder may rely on it, and expire eventually, in ${SEEDS} seeds`, async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    await under(seed, async ({ connect, store, healed }) => {
      const own = connect('holder');
      for (let taken = 1; own.clock.now() < FAULTS_UNTIL_MS; taken += 1) {
        await insist(own, async () => {
          const lease = await own.lease(2);
          const key = `here/${taken}`;
          await own.put(key, '', { lease });
          while (own.clock.now() < FAULTS_UNTIL_MS && !lease.signal.aborted) {
            const kv = await own.get(key);
            assert.ok(kv !== null || lease.signal.aborted, `${key} is gone, and its holder does not know`);
            await own.clock.wait(200);
          }
        });
      }
      await own.close(); // stops renewing the leases
      await healed();
      while ((await insist(store, () => store.count({ prefix: 'here/' }))) > 0) await store.clock.wait(1_000);
    });
  }
});

// ----------------------------------------------------------------------------------------------------------- watches

/** Writes to a few keys and compacts until the faults end. Then keeps writing to one key until it is stopped. */
async function write(
  own: Store,
  until: { readonly isHealed: boolean; readonly isOver: boolean },
  compacts: boolean,
): Promise<void> {
  for (let n = 1; !until.isOver; n += 1) {
    const key = until.isHealed ? LAST : `k/${Math.floor(own.clock.random() * 5)}`;
    const isDeletion = key !== LAST && own.clock.random() < 0.2;
    await insist<unknown>(own, () => (isDeletion ? own.delete(key) : own.put(key, String(n))));
    if (compacts && !until.isHealed && n % 20 === 0) {
      const { revision } = await insist(own, () => own.put('compacted', 'now'));
      await own.compact(revision).catch(() => {});
    }
    await own.clock.wait(own.clock.random() * 100);
  }
}

const LAST = 'k/last';

/**
 * Collects a watch's events until the second write to the last key, because the first may arrive within a resync of the
 * current state.
 */
async function changesOf(own: Store, options: WatchOptions): Promise<Change[]> {
  const seen: Change[] = [];
  for await (const change of own.watch({ prefix: 'k/' }, options)) {
    seen.push(change);
    if (change.keyText === LAST && seen.filter(({ keyText }) => keyText === LAST).length === 2) break;
  }
  return seen;
}

/**
 * Compares the state that the changes produce with the store's state at the last change. Returns the difference, or
 * null.
 */
async function differenceFrom(store: Store, changes: readonly Change[]): Promise<string | null> {
  const held: Record<string, string> = {};
  for (const { keyText, kv } of changes) {
    if (kv === null) delete held[keyText];
    else held[keyText] = kv.valueText;
  }
  const there: Record<string, string> = {};
  const { revision = 0 } = changes.at(-1) ?? {};
  for await (const { keyText, valueText } of store.range({ prefix: 'k/' }, { revision })) there[keyText] = valueText;
  return isDeepStrictEqual(held, there) ? null : `told ${print(held)}, and there was ${print(there)} at ${revision}`;
}

test(`a watch delivers every change once, or the current state after a compaction, in ${SEEDS} seeds`, async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    await under(seed, async ({ connect, store, healed }) => {
      const compacts = seed % 2 === 0;
      const until = { isHealed: false, isOver: false };
      const writing = write(connect('writer'), until, compacts);
      const watch = (name: string) => changesOf(connect(name), compacts ? { initial: true } : { revision: 1 });
      const watching = Promise.all([watch('eve'), watch('fay')]);
      await healed();
      until.isHealed = true;
      const [eves, fays] = await watching;
      until.isOver = true;
      await writing;
      for (const changes of [eves, fays]) assert.equal(await differenceFrom(store, changes), null);
      if (compacts) return;
      const length = Math.min(eves.length, fays.length);
      assert.deepEqual(eves.slice(0, length), fays.slice(0, length));
      const revisions = eves.map(({ revision }) => revision);
      assert.ok(revisions.every((revision, index) => index === 0 || revision > (revisions[index - 1] ?? 0)));
    });
  }
});
