import { type Address, address, type NodeId, nodeOf, processOf } from '../../../kernel/address.ts';
import type { NodeDefinition } from '../../../kernel/process.ts';
import { BASE_FORMAT } from '../../../kernel/version.ts';
import type { Ballot } from '../../../replication/ballot.ts';
import {
  everyone,
  isMember,
  type Membership,
  type MembershipChange,
  membershipOf,
} from '../../../replication/membership/membership.ts';
import type { ReplicaOutput } from '../../../replication/messages.ts';
import type { CallOutcome } from '../../../replication/sessions/session-messages.ts';
import { OUTSIDE, Simulation } from '../../../runtimes/sim/simulation.ts';
import type { GroupId } from '../../api/shard.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { CoreReplica } from '../../sharding/core/replica.ts';
import { CORE, NO_MAP, ROUTER, replicaName, type StoreMap } from '../../sharding/map.ts';
import type { shardableNode } from '../../sharding/node.ts';
import type { Job } from '../../sharding/router/jobs.ts';
import type { Incident } from './failures.ts';
import type { YearScenario } from './scenario.ts';
import { sharedCore } from './shared-core.ts';

/** How often to check whether the leader of the core (the metadata group) has completed a membership change. */
const MEMBERSHIP_POLL_MS = 5;

export interface Machine {
  readonly number: number;
  readonly rack: number;
  /** The machine's current node, or null from a disk failure until the machine rejoins as a new node. */
  node: NodeId | null;
  /** The incidents that currently keep the machine down. */
  readonly incidents: Set<Incident>;
}

/**
 * Simulates the machines of one sharded store. The only operator action is to replace a node that has lost its disk.
 */
export class Cluster {
  readonly simulation: Simulation;
  readonly machines: readonly Machine[];
  /**
   * The latest shard map, read from the leader of the core group, which stores the cluster's metadata. `membership` is
   * read from the same leader.
   */
  map: StoreMap = NO_MAP;
  membership: Membership;
  readonly counts = { elections: 0, moves: 0, joins: 0 };
  /** Membership changes that the core has not applied yet. */
  readonly changes: MembershipChange[] = [];

  readonly #nodeFor: (machine: Machine, initial: Membership | null) => NodeDefinition;
  readonly #machineOf = new Map<NodeId, Machine>();
  readonly #isolations = new Map<Incident & { readonly racks: ReadonlySet<number> }, () => void>();
  readonly #calls = new Map<number, { readonly node: NodeId; readonly onReply: (reply: unknown) => void }>();
  #lastId = 0;
  /** The voters of each group, as reported by its latest leader. */
  readonly #voters = new Map<string, readonly NodeId[]>();
  readonly #ballots = new Map<string, Ballot>();

  constructor(scenario: YearScenario, seed: number, node: typeof shardableNode) {
    const { machines, racks, powerUnits, timing, pulse, limits } = scenario;
    const options = { timing, pulse, limits, ...sharedCore() };
    const names = Array.from({ length: machines }, (_, number) => `m${number}`);
    this.#nodeFor = ({ rack }, initial) => node({ ...options, initial, domain: `${rack % powerUnits}/${rack}` });
    this.membership = { ...membershipOf(names.slice(0, 3)), learners: names.slice(3), format: BASE_FORMAT };
    this.machines = names.map((_, number) => ({ number, rack: number % racks, node: null, incidents: new Set() }));
    this.simulation = new Simulation({
      seed,
      nodes: new Map(),
      network: { latency: { minMs: 0.1, meanMs: 0.5, maxMs: 20 } },
      clocks: { skewMs: 1_000, driftPpm: 200 },
      paranoid: false,
      relays: false, // the failures of this model leave no route around them
      checkEverySteps: Number.POSITIVE_INFINITY,
      onOutput: (output, { from }) => this.#onOutput(output as CallOutcome | ReplicaOutput, from),
    });
    for (const machine of this.machines) this.#install(machine, `m${machine.number}`, this.membership);
    this.#pollCore();
  }

  begin(incident: Incident): void {
    if ('racks' in incident) {
      const isInside = (node: NodeId) => incident.racks.has(this.#machineOf.get(node)?.rack ?? -1);
      this.#isolations.set(incident, this.simulation.isolate(isInside, incident.type === 'lossy' ? incident.loss : 1));
      return;
    }
    for (const machine of this.#hitBy(incident)) {
      const { node, incidents } = machine;
      if (node !== null && incidents.size === 0) this.simulation.crash(node);
      incidents.add(incident);
      if (node === null || incident.type !== 'disk') continue;
      this.simulation.destroy(node);
      machine.node = null;
    }
  }

  end(incident: Incident): void {
    if ('racks' in incident) {
      this.#isolations.get(incident)?.();
      this.#isolations.delete(incident);
      return;
    }
    for (const machine of this.#hitBy(incident)) {
      if (!machine.incidents.delete(incident) || machine.incidents.size > 0) continue;
      if (machine.node === null) this.#rejoin(machine);
      else this.simulation.restart(machine.node);
    }
  }

  #rejoin(machine: Machine): void {
    this.counts.joins += 1;
    const node = `m${machine.number}.${this.counts.joins}`;
    const earlier = everyone(this.membership).filter((member) => this.#machineOf.get(member) === machine);
    const pendingJoin = this.changes.findIndex(
      (one) => one.type === 'addLearner' && this.#machineOf.get(one.node) === machine,
    );
    if (pendingJoin !== -1) this.changes.splice(pendingJoin, 1);
    this.#install(machine, node, null);
    this.changes.push(
      { type: 'addLearner', node },
      ...earlier.map((gone) => ({ type: 'remove', node: gone }) as const),
    );
  }

  #install(machine: Machine, node: NodeId, initial: Membership | null): void {
    machine.node = node;
    this.#machineOf.set(node, machine);
    this.simulation.add(node, this.#nodeFor(machine, initial));
  }

  /** Reads the state of the core's leader, and submits the pending membership changes in turn until each is applied. */
  #pollCore(): void {
    this.simulation.after(MEMBERSHIP_POLL_MS, () => this.#pollCore());
    const core = this.simulation.process(address(this.leaderOf(CORE), REPLICA));
    if (!(core instanceof CoreReplica) || !core.isLeader) return;
    this.membership = core.learner.membership;
    this.#onMap(core.machine.state.map);
    for (let change = this.changes.shift(); change !== undefined; change = this.changes.shift()) {
      if (isMember(this.membership, change.node) === (change.type === 'addLearner')) continue;
      this.changes.push(change);
      if (change.type === 'remove' && this.map.groups.values().some(({ replicas }) => replicas.includes(change.node)))
        return;
      this.simulation.deliver(core.node, REPLICA, { type: 'changeMembership', client: OUTSIDE, id: 0, change });
      return;
    }
  }

  #onMap(map: StoreMap): void {
    if (map.version <= this.map.version) return;
    for (const [group, { move }] of this.map.groups)
      if (move !== null && map.groups.get(group)?.move === null) this.counts.moves += 1;
    this.map = map;
  }

  /** Sends a job to a node's router. `then` receives the reply, or undefined after a timeout. */
  call(node: NodeId, job: Job, timeoutMs: number, then: (reply: unknown) => void): void {
    this.#lastId += 1;
    const id = this.#lastId;
    this.#calls.set(id, { node, onReply: then });
    this.simulation.deliver(node, ROUTER, { type: 'route', id, job, timeoutMs });
    this.simulation.after(timeoutMs, () => this.#onReply(id, undefined));
  }

  /** Fails the calls to unreachable machines, as a broken connection would. The requests may still take effect. */
  failUnreachableCalls(): void {
    for (const [id, { node }] of [...this.#calls]) if (!this.isReachable(node)) this.#onReply(id, undefined);
  }

  #onReply(id: number, reply: unknown): void {
    const call = this.#calls.get(id);
    this.#calls.delete(id);
    call?.onReply(reply);
  }

  #onOutput(output: CallOutcome | ReplicaOutput, from: Address): void {
    if (output.type === 'answered') this.#onReply(output.id, output.reply);
    const replica = processOf(from);
    if (output.type === 'members' && this.#ballots.get(replica)?.node === nodeOf(from))
      this.#voters.set(replica, output.membership.voters);
    if (output.type !== 'leading') return;
    this.counts.elections += 1;
    if (output.ballot.round >= (this.#ballots.get(replica)?.round ?? 0)) this.#ballots.set(replica, output.ballot);
  }

  /** Returns the most recently elected leader of a group. */
  leaderOf(group: GroupId): NodeId {
    return this.#ballots.get(replicaName(group))?.node ?? 'm0';
  }

  /** Whether clients can reach a node: its machine is up, and its rack is not partitioned or lossy. */
  isReachable(node: NodeId | null): boolean {
    const machine = this.#machineOf.get(node ?? '');
    if (machine?.node !== node || machine.incidents.size > 0) return false;
    return !this.#isolations.keys().some(({ racks }) => racks.has(machine.rack));
  }

  replicasOf(group: GroupId): readonly NodeId[] {
    return group === CORE ? this.membership.voters : (this.map.groups.get(group)?.replicas ?? []);
  }

  /**
   * Returns whether a group would still have a reachable majority if `failing` more of its replicas failed. While the
   * group is being moved, its old replica set, its new replica set and its current voters each need a majority.
   */
  hasMajority(group: GroupId, failing: number = 0): boolean {
    const move = this.map.groups.get(group)?.move;
    return (
      move ? [move.from, move.to, this.#voters.get(replicaName(group)) ?? move.from] : [this.replicasOf(group)]
    ).every((nodes) => 2 * (nodes.filter((node) => this.isReachable(node)).length - failing) > nodes.length);
  }

  /** Returns the groups, including the core, that have a replica on a matching node. */
  groupsWith(is: (node: NodeId) => boolean): GroupId[] {
    return [CORE, ...this.map.groups.keys()].filter((group) => this.replicasOf(group).some(is));
  }

  groupsHitBy(incident: Incident): GroupId[] {
    const nodes = new Set(this.#hitBy(incident).map(({ node }) => node));
    return this.groupsWith((node) => nodes.has(node));
  }

  #hitBy(incident: Incident): Machine[] {
    if ('racks' in incident) return this.machines.filter(({ rack }) => incident.racks.has(rack));
    return incident.machines.flatMap((number) => this.machines[number] ?? []);
  }
}
