import { type Address, nodeOf, processOf } from '../../../../kernel/address.ts';
import type { Random } from '../../../../kernel/random.ts';
import type { Simulation } from '../../../../runtimes/sim/simulation.ts';
import { type GroupId, LEASES } from '../../../api/shard.ts';
import { replicaName } from '../../../sharding/map.ts';
import { transfersIn } from '../../../sharding/placement/transfers.ts';
import { CoordinatorTask } from '../../../sharding/router/commit.ts';
import { Router } from '../../../sharding/router/router.ts';
import { latestMap } from './view.ts';

/** What the group is doing when it dies. Random times alone would rarely hit a prepare or a handoff. */
const MOMENTS = ['prepare', 'prepare', 'prepare', 'prepare', 'transfer', 'any'] as const;
type Moment = (typeof MOMENTS)[number];

/**
 * For each of the `MOMENTS`: the interval at which to poll for it, and the maximum delay from finding it to killing the
 * group.
 */
const TIMING_MS: Readonly<Record<Moment, { readonly poll: number; readonly delayMax: number }>> = {
  prepare: { poll: 0.5, delayMax: 2 },
  transfer: { poll: 10, delayMax: 300 },
  any: { poll: 50, delayMax: 0 },
};
/** Time to wait for the chosen moment. After it, the group is killed whatever it is doing. */
const SEARCH_MS = 1_500;
const LEASE_GROUP_CHANCE = 0.1;

/**
 * Kills one group by cutting its replicas off from all other nodes, on whichever nodes they are or will be. The other
 * processes of those nodes keep running. In some seeds one replica stays reachable, without a quorum.
 */
export class Outage {
  /** The dead group, or null until it has been killed. */
  group: GroupId | null = null;
  diedAtMs = 0;
  readonly #simulation: Simulation;
  readonly #random: Random;
  readonly #mayKillLeaseGroup: boolean;
  #heal: (() => void) | null = null;
  #isOver = false;

  constructor(simulation: Simulation, fromMs: number, random: Random) {
    this.#simulation = simulation;
    this.#random = random;
    this.#mayKillLeaseGroup = random.chance(LEASE_GROUP_CHANCE);
    simulation.at(fromMs, () => this.#search(random.pick(MOMENTS), fromMs + SEARCH_MS));
  }

  /** Revives the group, so that the run can end with the checks of every replica's content. */
  end(): void {
    this.#isOver = true;
    this.#heal?.();
  }

  #search(moment: Moment, untilMs: number): void {
    if (this.#isOver) return;
    const simulation = this.#simulation;
    const { poll, delayMax } = TIMING_MS[moment];
    const groups = this.#candidates(moment);
    if (groups.length === 0)
      return simulation.after(poll, () => this.#search(simulation.nowMs < untilMs ? moment : 'any', untilMs));
    const group = this.#mayKillLeaseGroup && groups.includes(LEASES.group) ? LEASES.group : this.#random.pick(groups);
    simulation.after(this.#random.between(0, delayMax), () => this.#kill(group));
  }

  #candidates(moment: Moment): GroupId[] {
    const map = latestMap(this.#simulation);
    if (map.shards.length < 2) return [];
    const groups = {
      prepare: () => this.#groupsBeingPrepared(),
      transfer: () => transfersIn(map).flatMap(({ sources, targets }) => [...sources, ...targets]),
      any: () => [LEASES, ...map.shards].map(({ group }) => group),
    }[moment]();
    return groups.filter((group) => this.#mayKillLeaseGroup || group !== LEASES.group);
  }

  #groupsBeingPrepared(): GroupId[] {
    const tasks = this.#simulation
      .all(Router)
      .flatMap(([, { scheduler }]) => Array.from(scheduler.frames.values(), ({ task }) => task));
    return tasks
      .flatMap((task) => (task instanceof CoordinatorTask && task.votes !== null ? task.undecided() : []))
      .map(({ group }) => group);
  }

  #kill(group: GroupId): void {
    if (this.#isOver) return;
    const replicas = latestMap(this.#simulation).groups.get(group)?.replicas ?? [];
    const survivor = this.#random.pick([null, ...replicas.slice(0, 2)]);
    const name = replicaName(group);
    const isDead = (process: Address): boolean => processOf(process) === name && nodeOf(process) !== survivor;
    this.group = group;
    this.diedAtMs = this.#simulation.nowMs;
    this.#heal = this.#simulation.isolateProcesses(isDead, `the replicas of group ${group}`);
  }
}
