/**
 * Detects when a member's shard replicas have caught up after its start. Until then, stopping another member could leave
 * a shard with one current replica. Later lag does not count, or one busy shard would take members out of service.
 */
import { address } from '../../../kernel/address.ts';
import type { GroupId } from '../../api/shard.ts';
import { EVERYTHING, range } from '../../machine/requests.ts';
import { replicaName } from '../../sharding/map.ts';
import { GroupReplica } from '../../sharding/shard/replica.ts';
import type { ClientListener, Member } from '../api.ts';
import type { MemberContext } from '../keyspace/keyspace.ts';
import { LEADER_PROBE } from '../keyspace/stats-cache.ts';

const TIMEOUT_MS = 1_000;
const CONCURRENT_CHECKS_MAX = 64;
/** A read barrier: a replica responds once it has executed everything that its leader had when the read arrived. */
const READ_BARRIER = { type: 'read', id: 0, query: range(EVERYTHING.key), consistency: 'linearizable' } as const;

interface Parts extends MemberContext {
  readonly member: Pick<Member, 'run'>;
  /** The receivers of replies, by process name. */
  readonly listeners: Map<string, ClientListener>;
}

export class FirstCatchUp {
  readonly #parts: Parts;
  readonly #caughtUp = new Set<GroupId>();
  /** The check that is in flight or has already succeeded. Otherwise null. */
  #check: Promise<GroupId | null> | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  findLaggingGroup(): Promise<GroupId | null> {
    this.#check ??= this.#checkAll();
    return this.#check;
  }

  async #checkAll(): Promise<GroupId | null> {
    const groups = [...this.#parts.core.machine.state.map.groups.keys()];
    while (groups.length > 0) {
      const batch = groups.splice(0, CONCURRENT_CHECKS_MAX);
      const lags = await Promise.all(batch.map((group) => this.#lags(group)));
      const lagging = batch.find((_, index) => lags[index]);
      if (lagging === undefined) continue;
      this.#check = null;
      return lagging;
    }
    return null;
  }

  async #lags(group: GroupId): Promise<boolean> {
    const { node, core, member, lifecycle } = this.#parts;
    if (lifecycle.isStopped) return true;
    const placement = core.machine.state.map.groups.get(group);
    // Skip a replica that is still being moved to this node, because its group does not depend on it yet.
    if (this.#caughtUp.has(group) || !(placement?.move?.from ?? placement?.replicas)?.includes(node.node)) return false;
    const replica = node.runs(replicaName(group)) ? node.inspect(replicaName(group)) : null;
    if (replica instanceof GroupReplica) {
      if (replica.quarantine.isActive || replica.agent.isRemoved) return false;
      if (replica.election.leader !== null) return !(await this.#read(group));
    }
    // The group may have a leader from which the replica has not heard yet.
    const [probe] = await Promise.allSettled([member.run({ ...LEADER_PROBE, group }, { timeoutMs: TIMEOUT_MS })]);
    return probe.status === 'fulfilled' || (replica instanceof GroupReplica && replica.election.leader !== null);
  }

  async #read(group: GroupId): Promise<boolean> {
    const { node, listeners, environment } = this.#parts;
    const name = environment.randomBytes(6).toString('base64url');
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const cancelTimer = environment.setTimer(TIMEOUT_MS, () => resolve(false));
    listeners.set(name, { onMessage: (_from, { type }) => resolve(type === 'readReply'), onChange: () => undefined });
    node.deliver(replicaName(group), READ_BARRIER, address(node.node, name));
    if (await promise) this.#caughtUp.add(group);
    cancelTimer();
    listeners.delete(name);
    return promise;
  }
}
