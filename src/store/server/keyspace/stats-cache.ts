import { assert } from '../../../kernel/assert.ts';
import { Replica } from '../../../replication/replica.ts';
import { type GroupId, LEASES } from '../../api/shard.ts';
import type { CoreReplica } from '../../sharding/core/replica.ts';
import { ROUTER, replicaName } from '../../sharding/map.ts';
import type { Overview } from '../../sharding/placement/messages.ts';
import { Router } from '../../sharding/router/router.ts';
import { GroupMachine } from '../../sharding/shard/machine.ts';
import { sumGroupStats } from '../describe-shards.ts';
import type { Environment } from '../environment.ts';
import type { JobRunner, KeyspaceStats, KeyspaceTotals, MemberContext } from './keyspace.ts';

/** Minimum time between two fetches from the core's leader, however many callers want statistics. */
const FETCH_INTERVAL_MS_MIN = 250;
/** Status checks must return quickly when the store is unhealthy. After this time they get the cached values. */
const REFRESH_TIMEOUT_MS = 700;
/** A cheap query that tests whether a group has a leader: only a leader answers it, and the answer never blocks. */
export const LEADER_PROBE = { type: 'question', query: { type: 'released', holder: '' }, isStale: false } as const;

/** Statistics of a sharded store, fetched from the core's leader on demand. */
export class StatsCache implements KeyspaceStats {
  overview: Overview | null = null;
  /** Groups for which the core knows no leader or no live majority, and which did not answer a probe from this member either. */
  leaderless: Set<GroupId> = new Set();
  readonly #jobs: JobRunner;
  readonly #node: MemberContext['node'];
  readonly #core: CoreReplica;
  readonly #router: Router;
  readonly #environment: Environment;
  /** Highest revision that a replica on this node was seen to have executed. */
  #executedRevision = 0;
  #totals = { keys: 0, bytes: 0 };
  /**
   * The latest fetch of statistics. While it is in flight, `finishedAtMs` is infinite, so new callers wait for this
   * fetch instead of starting another.
   */
  #lastFetch = { done: Promise.resolve(), finishedAtMs: Number.NEGATIVE_INFINITY };

  constructor({ node, core, environment }: MemberContext, jobs: JobRunner) {
    const router = node.inspect(ROUTER);
    assert(router instanceof Router, `process "${ROUTER}" of member ${node.node} must be a router`);
    this.#jobs = jobs;
    this.#node = node;
    this.#core = core;
    this.#router = router;
    this.#environment = environment;
  }

  stats(): KeyspaceTotals {
    const { machine } = this.#core;
    const { shardedAt, compacted } = machine.state;
    const heard = Math.max(machine.sequencer.position ?? 0, this.#router.knownRevision);
    if (heard === 0 || this.#core.election.leader === null) this.#readLocalReplicas();
    const revision = Math.max(shardedAt, compacted, heard, this.#executedRevision);
    return { revision, compactRevision: compacted, ...this.#totals };
  }

  /** Returns the highest revision that this member has seen or executed, without sending any message. */
  highestKnownRevision(): number {
    this.#readLocalReplicas();
    return this.stats().revision;
  }

  /**
   * Updates the highest executed revision from the local replicas, which are the only source without a reply from the
   * sequencer.
   */
  #readLocalReplicas(): void {
    for (const name of this.#node.processes)
      this.#executedRevision = Math.max(this.#executedRevision, this.#machineOf(name)?.state.revision ?? 0);
  }

  #machineOf(process: string): GroupMachine | null {
    const replica = this.#node.inspect(process);
    const machine = replica instanceof Replica ? replica.learner.machine : null;
    return machine instanceof GroupMachine ? machine : null;
  }

  /**
   * Number of leases. Prefers a local replica of the lease group, which needs no fetch, so that its member can warn
   * even if no client requests statistics.
   */
  get leases(): number {
    const name = replicaName(LEASES.group);
    const local = this.#node.processes.includes(name) ? this.#machineOf(name)?.leases.size : 0;
    // A replica that is still receiving its state has no leases yet, so fall back to the fetched count.
    return local || (this.overview?.groups.find(({ group }) => group === LEASES.group)?.leases ?? 0);
  }

  /**
   * The store's size in bytes, as last fetched. Reading this property starts a background fetch, so the value stays
   * recent as long as writes keep checking it.
   */
  get bytes(): number {
    void this.#fetchIfStale();
    return this.#totals.bytes;
  }

  /** Returns whether a group was last reported as larger than its local replica. Like `bytes`, it starts a fetch. */
  exceedsLocalReplicas(): boolean {
    void this.#fetchIfStale();
    const local = new Set(this.#node.processes);
    return (this.overview?.groups ?? []).some(({ group, bytes }) => {
      const machine = local.has(replicaName(group)) ? this.#machineOf(replicaName(group)) : null;
      return machine !== null && bytes > machine.versions.bytes;
    });
  }

  /** Returns the number of revisions written since the store was sharded, or null if a group has no leader to report them. */
  async countRevisions(): Promise<number | null> {
    await this.#jobs.runJob({ type: 'position' });
    const { groups, retiredRevisions = 0 } = await this.#jobs.runJob<Overview>({ type: 'overview' });
    if (groups.some(({ leader }) => leader === null)) return null;
    return groups.reduce((sum, { revisions }) => sum + revisions, retiredRevisions);
  }

  async refresh(): Promise<void> {
    if (this.#core.election.leader === null) return;
    const position = this.#jobs.runJob({ type: 'position' }, { timeoutMs: REFRESH_TIMEOUT_MS });
    const timeout = Promise.withResolvers<void>();
    const cancelTimer = this.#environment.setTimer(REFRESH_TIMEOUT_MS, timeout.resolve);
    const releaseProcess = this.#environment.keepProcess();
    await Promise.race([Promise.allSettled([position, this.#fetchIfStale()]), timeout.promise]);
    cancelTimer();
    releaseProcess();
  }

  #fetchIfStale(): Promise<void> {
    const ageMs = this.#environment.realNow() - this.#lastFetch.finishedAtMs;
    if (ageMs < FETCH_INTERVAL_MS_MIN) return this.#lastFetch.done;
    const done = Promise.allSettled([this.#fetch()]).then(() => {
      this.#lastFetch.finishedAtMs = this.#environment.realNow();
    });
    this.#lastFetch = { done, finishedAtMs: Number.POSITIVE_INFINITY };
    return done;
  }

  async #fetch(): Promise<void> {
    this.overview = await this.#jobs.runJob<Overview>({ type: 'overview' });
    this.#totals = sumGroupStats(this.overview);
    this.leaderless = new Set(findSuspectGroups(this.overview));
    // A newly elected leader has not reported to the core yet, so probe the groups that appear leaderless.
    const probes = [...this.leaderless].map(async (group) => {
      await this.#jobs.runJob({ ...LEADER_PROBE, group }, { timeoutMs: REFRESH_TIMEOUT_MS });
      this.leaderless.delete(group);
    });
    await Promise.allSettled(probes);
  }
}

/** The leader of a quiescent group sends no heartbeats, so it does not notice that it has lost its majority. */
function findSuspectGroups({ nodes, groups }: Overview): GroupId[] {
  const live = new Set(nodes.filter(({ health }) => health === 'live').map(({ node }) => node));
  return groups
    .filter(
      ({ leader, replicas }) =>
        leader === null || 2 * replicas.filter((node) => live.has(node)).length <= replicas.length,
    )
    .map(({ group }) => group);
}
