import { type Address, type NodeId, processOf } from '../../../../kernel/address.ts';
import type { AnyProcess } from '../../../../kernel/process.ts';
import { World } from '../../../../kernel/spec.ts';
import { Replica } from '../../../../replication/replica.ts';
import type { SimulatedWorld } from '../../../../runtimes/sim/world.ts';
import { REPLICA } from '../../../machine/process-names.ts';

type AddressedReplica = readonly [Address, Replica];

/** A view that contains only the replicas of one group, so that the Multi-Paxos invariants can be checked per group. */
export class GroupWorld extends World implements SimulatedWorld {
  readonly name: string;
  readonly seed: number;
  readonly nowMs: number;
  readonly #whole: SimulatedWorld;
  readonly #replicas: readonly AddressedReplica[];

  constructor(whole: SimulatedWorld, name: string, replicas: readonly AddressedReplica[]) {
    super();
    this.name = name;
    this.seed = whole.seed;
    this.nowMs = whole.nowMs;
    this.#whole = whole;
    this.#replicas = replicas;
  }

  processes(): readonly AddressedReplica[] {
    return this.#replicas;
  }

  process(at: Address): AnyProcess | undefined {
    return this.#whole.process(at);
  }

  clockMs(node: NodeId): number {
    return this.#whole.clockMs(node);
  }

  isUp(node: NodeId): boolean {
    return this.#whole.isUp(node);
  }

  isCorrupt(node: NodeId): boolean {
    return this.#whole.isCorrupt(node);
  }

  get statistics(): SimulatedWorld['statistics'] {
    return this.#whole.statistics;
  }
}

export function groupIn(world: SimulatedWorld, name: string = REPLICA): GroupWorld {
  return new GroupWorld(
    world,
    name,
    world.all(Replica).filter(([at]) => processOf(at) === name),
  );
}

/** Runs a check on every group and returns the first violation, or null. */
export function inEachGroup(world: SimulatedWorld, check: (group: GroupWorld) => string | null): string | null {
  for (const [name, replicas] of Map.groupBy(world.all(Replica), ([at]) => processOf(at))) {
    const violation = check(new GroupWorld(world, name, replicas));
    if (violation !== null) return violation;
  }
  return null;
}
