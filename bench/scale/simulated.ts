import assert from 'node:assert/strict';
import { type NodeId, nodeOf, processOf } from '../../src/exports/kernel.ts';
import { Simulation } from '../../src/exports/sim.ts';
import { FORMAT } from '../../src/kernel/version.ts';
import { ROUTER } from '../../src/store/sharding/map.ts';
import { Router } from '../../src/store/sharding/router/router.ts';
import { Callers, growthFor, type Load, namesOf, nodeFor } from './load.ts';
import { type Costs, Processor } from './processor.ts';

export interface Point extends Load {
  readonly perSecond: number;
  /** CPU time per request, summed over all nodes. */
  readonly requestUs: number;
  /** Socket writes per request. */
  readonly packets: number;
  /** Average CPU utilization, from 0 to 1. */
  readonly busy: number;
}

/** Simulated times by which a leader is elected, and by which shard placement has settled. */
const [ELECTED_MS, PLACED_MS] = [3_000, 25_000];
const WARMING_ROUNDS = 2;
const REQUESTS_MIN = 10_000;
/** Steps whose garbage fits in the young generation, so that no collection runs inside a node's turn. */
const STEPS_PER_COLLECTION = 10_000;

/** Measures throughput over `rounds` requests per caller. */
export function simulate(load: Load, costs: Costs, rounds: number, effort: number): Point {
  const { simulation, nodes } = storeFor(load, costs);
  for (const { processor, callers } of nodes) {
    processor.costs = costs;
    processor.whenRunning(() => callers.begin());
  }
  const answered = () => nodes.reduce((sum, { callers }) => sum + callers.answered, 0);
  const after = (requests: number) => {
    for (const goal = answered() + requests; answered() < goal; gc?.({ type: 'minor' }))
      simulation.run({ steps: effort * STEPS_PER_COLLECTION });
    const busyUs = nodes.reduce((sum, { processor }) => sum + processor.busyUs, 0);
    const packets = nodes.reduce((sum, { processor }) => sum + processor.packetsRead, 0);
    return { answered: answered(), busyUs, packets, atUs: 1000 * simulation.nowMs };
  };
  gc?.();
  const from = after(WARMING_ROUNDS * load.nodes * load.callers);
  const to = after(Math.max(effort * REQUESTS_MIN, rounds * load.nodes * load.callers));
  const [requests, busyUs, us] = [to.answered - from.answered, to.busyUs - from.busyUs, to.atUs - from.atUs];
  return {
    ...load,
    perSecond: (1e6 * requests) / us,
    requestUs: busyUs / requests,
    packets: (to.packets - from.packets) / requests,
    busy: busyUs / us / load.nodes,
  };
}

function storeFor(load: Load, { diskMs }: Costs) {
  const nodes = new Map<NodeId, { readonly processor: Processor; readonly callers: Callers }>();
  const simulation = new Simulation({
    seed: 1,
    nodes: new Map(namesOf(load).map((node) => [node, nodeFor(load)])),
    disk: { sync: { minMs: diskMs, meanMs: diskMs, maxMs: diskMs } },
    paranoid: false,
    onOutput: (output, { from }) => nodes.get(nodeOf(from))?.callers.onOutput(processOf(from), output),
    machine: class extends Processor {
      override boot(): void {
        nodes.set(this.id, { processor: this, callers: new Callers(load, this.id, this.deliver.bind(this)) });
        super.boot();
      }
    },
  });
  if (load.across !== null) simulation.at(ELECTED_MS, () => simulation.deliver('n0', ROUTER, growthFor(load)));
  assert.equal(simulation.run({ untilMs: PLACED_MS }), 'time');
  for (const { processor } of load.across === null ? [] : nodes.values()) {
    const router = processor.node.residents.get(ROUTER)?.process;
    assert(router instanceof Router && router.clusterFormat === FORMAT, `routers must use format ${FORMAT}`);
  }
  return { simulation, nodes: [...nodes.values()] };
}
