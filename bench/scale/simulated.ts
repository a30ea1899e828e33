import { scaledCosts } from '../../test/support/simulated-cpu.ts';
import { boundsBetweenNamespaces } from '../checkout/coterie-shop.ts';
import { numbersBelow } from '../checkout/shop.ts';
import { figure } from '../markdown.ts';
import { Callers } from './callers.ts';
import { addClient, createStore } from './cluster-settings.ts';
import { callersOf, describeSeries, type Point } from './load.ts';
import { keyWorkload } from './workloads.ts';

/** Assumed for a data centre with local SSDs. */
const DELAYS = { latencyMs: 0.1, syncMs: 0.5 };
/** Time for elections, and for placement to spread the leaders. */
const SETTLE_MS = 2_000;
/** Operations of each caller. */
const ROUNDS = { warmUp: 3, measured: 5 };

/**
 * Runs the puts of a measured point on a sharded store whose members have one simulated CPU each.
 * @param costFactor  multiplies the estimated CPU costs
 */
export function simulate(measured: Point, nodes: number, costFactor: number): Promise<Point> {
  console.error(`simulating ${nodes} nodes: ${describeSeries(measured)}, CPU costs × ${figure(costFactor)}`);
  const { load, concurrency } = measured;
  const count = callersOf(load, concurrency, nodes);
  const store = createStore({ nodes, seed: 1, ...DELAYS });
  return store.run(async () => {
    await store.grow({ bounds: boundsBetweenNamespaces(nodes, nodes), splitLoad: Number.MAX_SAFE_INTEGER });
    await store.sleep(SETTLE_MS);
    const clients = numbersBelow(nodes).map((index) => addClient(store, index, true));
    const workload = await keyWorkload('put', clients, numbersBelow(nodes));
    store.cpus.costs = scaledCosts(costFactor);
    const callers = new Callers(workload, count, () => store.simulation.nowMs);
    const readAfter = async (rounds: number) => {
      await callers.complete(rounds * count);
      return callers.read(store.initialMembers.map((name) => ({ ...store.cpus.usageOf(name) })));
    };
    const measurement = callers.measureBetween(await readAfter(ROUNDS.warmUp), await readAfter(ROUNDS.measured));
    await callers.stop();
    return { load, layout: { nodes, isSharded: true }, concurrency, ...measurement };
  });
}
