/**
 * The liveness phase, after TigerBeetle's simulator. Healing every fault hides the bugs in which a system waits for a
 * node or a link that it should not need. So before that, the run heals only a set of nodes that is enough for progress,
 * and the links among them. All other faults stay in force, no new fault starts, and the healed nodes must make progress.
 */
import type { NodeId } from '../../kernel/address.ts';
import type { Fault } from '../../runtimes/sim/faults.ts';
import { canLast, type LastingFaults } from '../../runtimes/sim/lasting-faults.ts';
import type { Simulation } from '../../runtimes/sim/simulation.ts';
import type { SimulatedWorld } from '../../runtimes/sim/world.ts';
import { describeKind } from './describe-fault.ts';
import type { Input } from './protocol.ts';

export interface LivenessPhase {
  /** Name of the property that fails if there is no progress. */
  readonly property: string;
  readonly withinMs: number;
  /** Whether partitions stay in force even among the healthy nodes. */
  readonly keepsPartitions: boolean;
  /** Nodes to which the links from all nodes are healed, even from those that are not healthy. */
  readonly reachableNodes: readonly NodeId[];
  /**
   * Chooses the nodes to heal, which must include `before`. It is called repeatedly, because the nodes that are needed
   * can change, as when a membership change completes.
   */
  healthyNodes(world: SimulatedWorld, before: readonly NodeId[]): readonly NodeId[];
  /** Returns the inputs that test a node, once it is healed. */
  probes(world: SimulatedWorld, node: NodeId): readonly Input[];
  /** Describes the progress that the healthy nodes have yet to make, or returns null if there is none. */
  missingProgress(world: SimulatedWorld, healthy: readonly NodeId[]): string | null;
}

const CHECK_INTERVAL_MS = 100;
/** Allows for rounding in a fault that was cut off at the end of the fault phase. */
const END_TOLERANCE_MS = 0.001;
/** A link that loses a larger share of messages, but not all, may carry enough heartbeats and little else. */
const LASTING_LOSS_MAX = 0.2;

/**
 * Returns whether a fault lasts until the end of the fault phase, and so stays in force during the liveness phase. A limit
 * on bandwidth never does, nor does heavy loss: a leader that still reaches its quorum is not replaced for being slow.
 */
export function isLasting(fault: Fault, durationMs: number): boolean {
  if ('bytesPerSecond' in fault) return false;
  if (fault.type === 'degrade' && fault.loss > LASTING_LOSS_MAX && fault.loss < 1) return false;
  return canLast(fault) && 'forMs' in fault && fault.atMs + fault.forMs >= durationMs - END_TOLERANCE_MS;
}

/** Returns null if the healthy nodes made progress in time, and otherwise a description of the violation. */
export function runLivenessPhase(
  phase: LivenessPhase,
  simulation: Simulation,
  faults: LastingFaults,
  deliver: (input: Input) => void,
): string | null {
  const endMs = simulation.nowMs + phase.withinMs;
  faults.heal(({ nodes: [, receiver] }) => receiver !== undefined && phase.reachableNodes.includes(receiver));
  for (let healthy: readonly NodeId[] = []; ;) {
    const before = healthy;
    healthy = phase.healthyNodes(simulation, before);
    faults.heal(
      ({ fault, nodes }) =>
        nodes.every((node) => healthy.includes(node)) && !(phase.keepsPartitions && fault.type === 'partition'),
    );
    for (const node of healthy) if (!before.includes(node)) phase.probes(simulation, node).forEach(deliver);
    simulation.run({ untilMs: Math.min(endMs, simulation.nowMs + CHECK_INTERVAL_MS) });
    const missing = phase.missingProgress(simulation, healthy);
    if (missing === null) return null;
    if (endMs - simulation.nowMs > END_TOLERANCE_MS) continue;
    const inForce = faults.active.map(({ fault }) => describeKind(fault)).join('; ') || 'none';
    return `${missing} within ${phase.withinMs} ms. Healthy nodes: ${healthy.toSorted().join(', ')}. Faults in force: ${inForce}`;
  }
}
