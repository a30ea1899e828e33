/** Reads the state of a simulated sharded store from its most advanced replicas, whether or not they lead. */
import type { Simulation } from '../../../../runtimes/sim/simulation.ts';
import type { SimulatedWorld } from '../../../../runtimes/sim/world.ts';
import type { GroupId } from '../../../api/shard.ts';
import { CoreReplica } from '../../../sharding/core/replica.ts';
import { NO_MAP, type StoreMap } from '../../../sharding/map.ts';
import type { GroupMachine } from '../../../sharding/shard/machine.ts';
import { GroupReplica } from '../../../sharding/shard/replica.ts';

export function latestMap(world: SimulatedWorld): StoreMap {
  const maps = world.all(CoreReplica).map(([, { machine }]) => machine.state.map);
  return maps.reduce((a, b) => (b.version > a.version ? b : a), NO_MAP);
}

/** Returns each group's state machine. A replica that is receiving a snapshot has no consistent state, and is left out. */
export function latestMachines(world: SimulatedWorld): Map<GroupId, GroupMachine> {
  const replicas = world
    .all(GroupReplica)
    .flatMap(([, replica]) => (replica.catchUp.receiving === null ? replica : []));
  replicas.sort((a, b) => a.learner.chosen - b.learner.chosen);
  return new Map(replicas.map(({ machine }) => [machine.shard.group, machine]));
}

const SAMPLE_INTERVAL_MS = 20;

/** Records the shard maps of a run, until `stop` is called. */
export class MapHistory {
  readonly #simulation: Simulation;
  /** Each map with the last time at which it may have been current, newest first. */
  readonly #maps: { readonly map: StoreMap; untilMs: number }[] = [];
  #isStopped = false;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
    simulation.after(0, () => this.#sample());
  }

  /** Returns the maps that were current at the given time or later, newest first. */
  since(ms: number): StoreMap[] {
    return this.#maps.flatMap(({ map, untilMs }) => (untilMs >= ms ? map : []));
  }

  stop(): void {
    this.#isStopped = true;
  }

  #sample(): void {
    if (this.#isStopped) return;
    const map = latestMap(this.#simulation);
    const untilMs = this.#simulation.nowMs + SAMPLE_INTERVAL_MS;
    const [newest] = this.#maps;
    if (newest === undefined || map.version > newest.map.version) this.#maps.unshift({ map, untilMs });
    else newest.untilMs = untilMs;
    this.#simulation.after(SAMPLE_INTERVAL_MS, () => this.#sample());
  }
}
