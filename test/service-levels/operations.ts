/** The operations that the service's instances run. In a sharded store, `a/`, `k/` and `t/` are in different shards. */
import assert from 'node:assert/strict';
import { op } from '../../src/store/client/kv/operations.ts';
import type { Store } from '../../src/store/facade/store.ts';
import { type Instance, MIB } from './deployment.ts';
import type { Load } from './load.ts';

export const LARGE_VALUE = new Uint8Array(MIB / 2);
export const LEASE_TTL_SECONDS = 3;

export interface Operation {
  /** Rate at each instance. */
  readonly perSecond: number;
  /** @param turn  counts the instance's calls of this operation */
  readonly run: (instance: Instance, turn: number) => Promise<unknown>;
}

function transfer(store: Store, name: string, options: { signal?: AbortSignal } = {}) {
  return store.commit({ success: [op.put(`k/${name}/account`, '1'), op.put(`t/${name}/account`, '2')] }, options);
}

export const OPERATIONS = {
  'small put': { perSecond: 4, run: ({ store, name }) => store.put(`a/${name}/small`, 'x') },
  'large put': { perSecond: 8, run: ({ store, name }, turn) => store.put(`a/${name}/large/${turn % 64}`, LARGE_VALUE) },
  get: { perSecond: 4, run: ({ store, name }) => store.get(`k/${name}/account`) },
  // Use a single request. Each instance adds keys, so `store.range` would need more pages than in the control run.
  range: { perSecond: 1, run: ({ store }) => store.commit({ success: [op.get({ from: 'k/', to: 'u/' })] }) },
  transaction: { perSecond: 2, run: ({ store, name }) => transfer(store, name) },
  'leased put': {
    perSecond: 1,
    run: async ({ store, name }, turn) => {
      await using lease = await store.lease(60);
      await store.put(`t/${name}/leased/${turn}`, 'x', { lease });
      await store.clock.wait(20); // simulates work done while the key exists
    },
  },
} satisfies Record<string, Operation>;

/** A task that runs for its instance's lifetime, and reports its own samples to the load. */
export type Activity = (instance: Instance, load: Load) => Promise<void>;

/** Measures the time from a put to its watch event. If the event never arrives, the sample stays unfinished. */
export const watchChanges: Activity = async ({ store, name }, load) => {
  const key = `w/${name}`;
  const waiting = new Map<string, () => void>();
  let { revision } = await store.put(key, '');
  load.repeat(2, (turn) =>
    load.measure('watch', () =>
      Promise.all([new Promise<void>((resolve) => waiting.set(`${turn}`, resolve)), store.put(key, `${turn}`)]),
    ),
  );
  for await (const change of store.watch(key, { revision: revision + 1 })) {
    assert(change.revision > revision, 'a watch must deliver each change once, and in order');
    revision = change.revision;
    waiting.get(change.kv?.valueText ?? '')?.();
  }
};

/** Keeps a lease alive, as the holder of a lock does. Each loss counts as a failure. */
export const holdLease: Activity = async ({ store, name }, load) => {
  for (;;) {
    const lease = await store.lease(LEASE_TTL_SECONDS);
    await store.put(`t/${name}/holder`, 'x', { lease });
    if (!lease.signal.aborted) await new Promise((resolve) => lease.signal.addEventListener('abort', resolve));
    await load.measure('held lease', () => Promise.reject(lease.signal.reason));
  }
};

/**
 * Abandons transactions on keys that other clients use, at every stage: by cancelling, timing out, or disconnecting.
 */
export const giveUpTransactions: Activity = async ({ name, connectOverGrpc }, load) => {
  load.repeat(2, async (turn) => {
    const how = ['cancel', 'time out', 'disconnect'][turn % 3];
    const afterMs = 4 + ((5 * turn) % 11);
    await using store = connectOverGrpc(how === 'time out' ? afterMs : 5_000);
    const controller = new AbortController();
    if (how === 'cancel') store.clock.after(afterMs, () => controller.abort());
    const ended = transfer(store, name, { signal: controller.signal }).catch(() => {});
    await (how === 'disconnect' ? store.clock.wait(afterMs) : ended);
  });
};

export interface Workload {
  readonly instances: number;
  readonly operations: Readonly<Record<string, Operation>>;
  readonly activities: readonly Activity[];
}

/** A mixed workload that writes 8 MiB/s, a fifteenth of a link's capacity. */
export const MIXED: Workload = {
  instances: 2,
  operations: OPERATIONS,
  activities: [watchChanges, holdLease, giveUpTransactions],
};
