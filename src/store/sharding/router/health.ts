import { Part } from '../../../kernel/process.ts';
import type { GroupId } from '../../api/shard.ts';
import { isRetired } from '../map.ts';
import type { QueryReplies } from '../messages.ts';
import type { Router } from './router.ts';

/** On a fast network, a group counts as down once a probe has been unanswered for this many heartbeat intervals. */
const DOWN_HEARTBEATS = 4;
/**
 * On a slow network, a probe's timeout is this multiple of the response time of a recent probe, or of a large call
 * ahead of it.
 */
const RESPONSE_TIMES = 2;
const DOWN_MS_MAX = 4_000;
/** How long a slow probe's response time keeps extending the probe timeout. */
const SLOW_PROBE_MEMORY_MS = 10_000;
/**
 * Grace period without probes for a group that replies after it was marked as down. Otherwise a group whose round trip
 * is merely slow would be marked as down again by every retry of a request.
 */
const SLOW_GROUP_GRACE_MS = 2_000;
/** Time without any request for a group after which its probe is cancelled, and it no longer counts as down. */
const UNUSED_MS = 2_000;

interface GroupStatus {
  /** When the group last replied to a command or a probe. */
  heardAtMs: number;
  graceUntilMs: number;
  neededAtMs: number;
  probedAtMs: number;
  /** Response time of the slowest recent probe, and when it was answered. */
  slowestProbe: { readonly ms: number; readonly atMs: number };
  /** Id of the probe in flight, or null if there is none. */
  probe: number | null;
  /** The other participants of the transactions that held locks in the group at the last probe. */
  lockedWith: readonly GroupId[];
  /** Ids of the effects that wait for the group to reply. */
  waiters: number[];
}

/**
 * A router's failure detector for groups. It probes a group only when a request needs it, so idle groups stay
 * quiescent. A probe is a query that only a leader with a quorum answers. Safety never depends on these verdicts.
 */
export class GroupHealth extends Part<never> {
  readonly groups: Map<GroupId, GroupStatus> = new Map();
  /** Maps the id of each probe in flight to its group. */
  readonly probes: Map<number, GroupId> = new Map();

  wasHeardWithin(group: GroupId, ms: number): boolean {
    const status = this.groups.get(group);
    return status !== undefined && (this.now() - status.heardAtMs <= ms || this.now() < status.graceUntilMs);
  }

  isDown(group: GroupId, router: Router): boolean {
    const silenceMs = this.silenceMs(group);
    return silenceMs > 0 && silenceMs >= this.downAfterMs(group, router);
  }

  private downAfterMs(group: GroupId, { links, timing }: Router): number {
    const expectedMs = Math.max(this.slowestProbeMs(this.statusOf(group)), links.expectedDelayMs(group));
    return Math.max(DOWN_HEARTBEATS * timing.heartbeatMs, Math.min(RESPONSE_TIMES * expectedMs, DOWN_MS_MAX));
  }

  private slowestProbeMs({ slowestProbe: { ms, atMs } }: GroupStatus): number {
    return this.now() - atMs < SLOW_PROBE_MEMORY_MS ? ms : 0;
  }

  /** Returns how long a group that is being probed has not replied, or 0 if it is not being probed. */
  silenceMs(group: GroupId): number {
    const status = this.groups.get(group);
    if (status === undefined || status.probe === null) return 0;
    return this.now() - Math.max(status.probedAtMs, status.heardAtMs);
  }

  /** Probes the group, and resolves the effect when the group next replies. */
  wait(effectId: number, group: GroupId, router: Router): void {
    const status = this.statusOf(group);
    status.waiters.push(effectId);
    this.probe(group, status, router);
  }

  /** Notes that the group's leader has replied, and resumes the tasks that wait for that. */
  onHeard(group: GroupId, router: Router): void {
    const status = this.statusOf(group);
    const wasDown = this.isDown(group, router);
    status.heardAtMs = this.now();
    if (wasDown) status.graceUntilMs = this.now() + SLOW_GROUP_GRACE_MS;
    if (status.waiters.length > 0) for (const id of status.waiters.splice(0)) router.settle(id, wasDown);
  }

  onProbeReply(id: number, group: GroupId, reply: QueryReplies['released'], router: Router): void {
    const status = this.statusOf(group);
    // The delay may have been an outage, so one slow probe can at most double the probe timeout.
    const ms = Math.min(this.now() - status.probedAtMs, this.downAfterMs(group, router));
    this.onHeard(group, router);
    if (ms >= this.slowestProbeMs(status)) status.slowestProbe = { ms, atMs: this.now() };
    this.probes.delete(id);
    status.probe = null;
    status.lockedWith = reply === true ? [] : reply;
    // A task that has just resumed may already wait for this group again.
    if (status.waiters.length > 0) this.probe(group, status, router);
  }

  /** Returns whether the group is down, and probes it if a probe is due. Called when a request to the group is slow. */
  check(group: GroupId, router: Router): boolean {
    const status = this.statusOf(group);
    status.neededAtMs = this.now();
    const intervalMs = Math.max(router.timing.retryMs, router.links.queueTimeoutMs(group));
    const hasCapacity = this.countRecentProbes(router) < router.limits.parallelCommandsMax;
    if (hasCapacity && this.now() - status.probedAtMs >= intervalMs) this.probe(group, status, router);
    return this.isDown(group, router);
  }

  /**
   * Returns a group that is down and participates in a transaction that holds locks in `group`, or null if none is
   * known. Only a transaction's first participant knows all the others, so the search takes two steps.
   */
  findDownParticipant(group: GroupId, router: Router): GroupId | null {
    const direct = this.statusOf(group).lockedWith;
    const indirect = direct.flatMap((other) => this.statusOf(other).lockedWith);
    return [...new Set([...direct, ...indirect])].find((other) => this.check(other, router)) ?? null;
  }

  onTick(router: Router): void {
    for (const [id, group] of [...this.probes]) {
      const status = this.statusOf(group);
      status.waiters = status.waiters.filter((waiter) => router.scheduler.waiters.has(waiter));
      if (status.waiters.length > 0) status.neededAtMs = this.now();
      const isGone = isRetired(router.map, group);
      if (!isGone && this.now() - status.neededAtMs < UNUSED_MS) continue;
      router.links.calls.delete(id);
      this.probes.delete(id);
      status.probe = null;
      if (!isGone) continue;
      // A merge has deleted the group. The waiting tasks learn that from the replies to their commands.
      this.groups.delete(group);
      for (const waiter of status.waiters) router.settle(waiter, false);
    }
  }

  private countRecentProbes(router: Router): number {
    return this.probes.values().reduce((count, group) => count + Number(!this.isDown(group, router)), 0);
  }

  private probe(group: GroupId, status: GroupStatus, router: Router): void {
    status.neededAtMs = this.now();
    if (status.probe !== null) return;
    router.lastId += 1;
    status.probe = router.lastId;
    status.probedAtMs = this.now();
    this.probes.set(status.probe, group);
    const query = { type: 'released', holder: '', listsParticipants: true } as const;
    router.links.begin(status.probe, { type: 'question', group, query, isStale: false }, router);
  }

  private statusOf(group: GroupId): GroupStatus {
    let status = this.groups.get(group);
    if (status === undefined) {
      const never = Number.NEGATIVE_INFINITY;
      const times = { heardAtMs: never, graceUntilMs: never, neededAtMs: never, probedAtMs: never };
      status = { ...times, slowestProbe: { ms: 0, atMs: never }, probe: null, lockedWith: [], waiters: [] };
      this.groups.set(group, status);
    }
    return status;
  }
}
