import type { Replica } from '../../../replication/replica.ts';
import type { GroupId } from '../../api/shard.ts';
import { CORE, replicaName } from '../../sharding/map.ts';
import { GroupMachine } from '../../sharding/shard/machine.ts';
import type { Member } from '../api.ts';
import type { MemberContext } from '../keyspace/keyspace.ts';
import { groupOf, type Replicas } from '../member/replicas.ts';
import { type Pending, pending } from './messages.ts';

export interface ReplicaParts extends MemberContext {
  readonly member: Pick<Member, 'run'>;
  readonly replicas: Pick<Replicas, 'all'>;
}

/** Logs a command that changes nothing. In a shard, it takes a revision, and makes the group learn of the latest compaction. */
export function logNoop(member: ReplicaParts['member'], group: GroupId): Promise<unknown> {
  const command = group === CORE ? ({ type: 'reserve', limit: 0 } as const) : ({ type: 'noop' } as const);
  return member.run({ type: 'order', group, command });
}

export function describeGroup(group: GroupId): string {
  return group === CORE ? 'its replica' : `its replica of group ${group}`;
}

/** Combines pending states into the first activity and the progress of all. Returns null if nothing is pending. */
export function combine(waits: readonly (Pending | null)[]): Pending | null {
  const all = waits.filter((wait) => wait !== null);
  return all[0] === undefined ? null : pending(all[0].activity, all.map(({ progress }) => progress).join());
}

/** A member's replicas, as a purge sees them. */
export class LocalReplicas {
  readonly #parts: ReplicaParts;
  /** The groups with a no-op in flight. */
  readonly #woken = new Set<GroupId>();

  constructor(parts: ReplicaParts) {
    this.#parts = parts;
  }

  /** Logs a no-op, so that even an idle group's log grows. The caller polls, which retries a failed no-op. */
  wake(group: GroupId): void {
    if (this.#woken.has(group)) return;
    this.#woken.add(group);
    const forget = (): void => void this.#woken.delete(group);
    logNoop(this.#parts.member, group).then(forget, forget);
  }

  /** Returns null once no replica's state has a key or value that was deleted or overwritten by `revision`. */
  findUnswept(revision: number): Pending | null {
    const { node, core, replicas } = this.#parts;
    const waits = replicas.all.map((replica) => this.#checkReplica(replica, revision));
    for (const [group, { replicas: nodes, move }] of core.machine.state.map.groups) {
      if (!nodes.includes(node.node)) continue;
      if (!node.runs(replicaName(group))) waits.push(pending(`${describeGroup(group)} was starting`));
      else if (move !== null) waits.push(pending(`group ${group} was moving`));
    }
    return combine(waits);
  }

  #checkReplica(replica: Replica, revision: number): Pending | null {
    const { machine } = replica.learner;
    const name = describeGroup(groupOf(replica));
    const { receiving, position } = replica.catchUp;
    if (receiving !== null) return pending(`${name} was receiving a snapshot`, position?.next);
    const { splitState, compaction } = machine instanceof GroupMachine ? machine : this.#parts.core.machine;
    const { phase, cursor } = splitState;
    if (phase !== 'settled') return pending(`${name} was in a split or merge`, phase + cursor);
    if (machine instanceof GroupMachine) {
      const wait = this.#checkGroup(machine, revision);
      if (wait !== null) return wait;
    } else if (this.#parts.core.machine.isSharded) {
      return null; // the core has handed off its keys to the shards, and deleted all its rows
    }
    if (compaction.hasSweptBelow(revision + 1)) return null;
    return pending(`${name} was deleting the history`, compaction.cursor);
  }

  #checkGroup({ shard, state, participant, compaction }: GroupMachine, revision: number): Pending | null {
    const name = describeGroup(shard.group);
    if (state.compacted <= revision) {
      this.wake(shard.group);
      return pending(`${name} was waiting for the compaction`, state.revision);
    }
    // A prepared transaction still holds its whole request, and a transaction waiting for locks holds its keys.
    const isOld = participant.waiting.values().some(({ age }) => age < revision + 1);
    if (isOld || participant.lowestPrepared <= revision) return pending(`${name} had an unfinished transaction`);
    return compaction.revision > revision ? null : pending(`${name} kept its history for a backup or a long read`);
  }
}
