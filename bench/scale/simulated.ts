import type { CpuCosts } from '../../test/support/simulated-cpu.ts';
import { boundsBetweenNamespaces } from '../checkout/coterie-shop.ts';
import { addClient, createStore } from './cluster-settings.ts';
import { type Load, nameOf, type Point, pointBetween, runLoad } from './load.ts';

/** Assumed for a data centre with local SSDs. */
const DELAYS = { latencyMs: 0.1, syncMs: 0.5 };
/** Time for elections, and for placement to spread the leaders. */
const SETTLE_MS = 2_000;

/** Measures a load on members with one simulated CPU each. */
export function simulate(load: Load, costs: CpuCosts): Promise<Point> {
  console.error(`simulating ${nameOf(load)}, ${load.callers} callers`);
  const { nodes, shards } = load;
  const store = createStore({ nodes, seed: 1, ...DELAYS });
  return store.run(async () => {
    if (shards !== null)
      await store.grow({ bounds: boundsBetweenNamespaces(shards, shards), splitLoad: Number.MAX_SAFE_INTEGER });
    await store.sleep(SETTLE_MS);
    // Pinned clients load the routers evenly. The clients of one group find its leader.
    const clients = store.initialMembers.map((_, index) => addClient(store, index, shards !== null));
    store.cpus.costs = costs;
    const [from, to] = await runLoad(load, clients, async () => ({
      atMs: store.simulation.nowMs,
      members: store.initialMembers.map((name) => ({ ...store.cpus.usageOf(name) })),
    }));
    return pointBetween(load, from, to);
  });
}
