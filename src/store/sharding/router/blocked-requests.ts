/**
 * Finds the client requests that wait for a group that is down, and decides which of them the router gives up. A
 * blocked request normally waits, because most outages are elections. It is given up early:
 *
 * - at once, if its client waits and retries by itself, as the native client does;
 * - shortly before its timeout, so that the error reaches the client before the client's own deadline;
 * - if the blocked requests exceed their budget, so that they leave memory and gRPC streams for the other shards.
 *
 * `connect()` over gRPC cannot distinguish a group that is down from an overload. After 32 or more unanswered reads in a row,
 * it can hold back its other reads, and shed them.
 */

import type { FlowControl } from '../../../replication/flow-control/send-queue.ts';
import { fromByteString } from '../../api/byte-string.ts';
import type { Blocker } from '../../api/shard.ts';
import { ALL_KEYS, type GroupId, LEASES, type Shard } from '../../api/shard.ts';
import { range } from '../../machine/requests.ts';
import { CORE, type StoreMap } from '../map.ts';
import { transfersIn } from '../placement/transfers.ts';
import type { PendingCall } from './links.ts';
import type { Router } from './router.ts';

/**
 * Memory budget for the requests that one group blocks, and for all blocked requests. The total allows at most 8,192
 * requests.
 */
const BLOCKED_BYTES_MAX = { perGroup: 16 << 20, total: 32 << 20 };
/** Number of heartbeat intervals without a reply to a call after which the router checks the health of its group. */
const SLOW_HEARTBEATS = 2;
/** Time that a request waits for the handoff of its keys before the router checks the health of the groups involved. */
const SLOW_HANDOFF_MS = 1_000;
/**
 * Number of times that a stale read is sent, to one replica after another, before it counts as blocked. It needs no
 * leader.
 */
const STALE_SENDS_MAX = 3;

/** The router's metadata about the caller of a client request. */
export interface Caller extends FlowControl {
  readonly principal: string;
  /** Memory that the request takes while it waits. */
  readonly bytes: number;
  /** When the request arrived, and when its client stops waiting. */
  readonly sinceMs: number;
  readonly deadlineMs: number;
  /** Time from which the request fails if it is blocked. */
  readonly giveUpAtMs: number;
  /** Whether the client retries a blocked request by itself, and wants to know at once that it is blocked. */
  readonly retriesWhenBlocked: boolean;
}

export interface BlockedRequest {
  /** Id of the request's top-level task. */
  readonly root: number;
  readonly caller: Caller;
  readonly blocker: Blocker;
  readonly isOverBudget: boolean;
  /** Whether a command has been sent and not answered, so that the request may still be executed. */
  readonly hasCommandInFlight: boolean;
}

type Cause = Omit<Blocker, 'shard'>;

/** Returns the blocked requests, oldest first. */
export function findBlockedRequests(router: Router, nowMs: number): BlockedRequest[] {
  const causes = findCauses(router, nowMs);
  if (causes.size === 0) return [];
  const inFlight = findCommandsInFlight(router);
  const shards = new Map(router.map.shards.map((shard) => [shard.group, shard]));
  const blocked: BlockedRequest[] = [];
  const groupBytes = new Map<GroupId, number>();
  let totalBytes = 0;
  for (const [root, { caller }] of router.roots.byId) {
    const cause = causes.get(root);
    if (cause === undefined || caller === null) continue;
    const bytes = groupBytes.get(cause.group) ?? 0;
    const isFull = bytes >= BLOCKED_BYTES_MAX.perGroup || totalBytes >= BLOCKED_BYTES_MAX.total;
    const isOverBudget = isFull && caller.bytes > 0 && !caller.isExempt;
    if (!isOverBudget) {
      groupBytes.set(cause.group, bytes + caller.bytes);
      totalBytes += caller.bytes;
    }
    const shard = shards.get(cause.group);
    const blocker = { ...cause, shard: shard !== undefined && mayRead(router, caller, shard) ? shard : null };
    blocked.push({ root, caller, blocker, isOverBudget, hasCommandInFlight: inFlight.has(root) });
  }
  return blocked;
}

/** Returns the top-level tasks that have sent a command which is still unanswered. */
function findCommandsInFlight(router: Router): Set<number> {
  const roots = new Set<number>();
  for (const id of router.links.calls.keys()) {
    const frame = router.scheduler.findWaiter(id)?.frame;
    if (frame !== undefined && router.links.isSentCommand(id)) roots.add(frame.root);
  }
  return roots;
}

/**
 * Returns the cause of each blocked request, by top-level task. If a request has several, the last one found counts,
 * except that a slow call replaces only a cause that is behind a lock.
 */
function findCauses(router: Router, nowMs: number): Map<number, Cause> {
  const search = new CauseSearch(router, nowMs);
  search.addSlowHandoffs();
  search.addUnsentRequests();
  search.addSlowCalls();
  return search.causes;
}

class CauseSearch {
  readonly causes: Map<number, Cause> = new Map();
  /** The result of `check` for each group so far. */
  private readonly checked: Map<GroupId, Cause | null> = new Map();
  private readonly router: Router;
  private readonly nowMs: number;

  constructor(router: Router, nowMs: number) {
    this.router = router;
    this.nowMs = nowMs;
  }

  /** Adds the requests that have waited long for a split or merge to hand off their keys. */
  addSlowHandoffs(): void {
    const { router, nowMs } = this;
    for (const [root, { caller, outdated }] of router.roots.byId) {
      if (caller === null || outdated === null || nowMs - outdated.sinceMs < SLOW_HANDOFF_MS) continue;
      for (const group of groupsNeededForHandoff(router.map, outdated.group)) {
        const cause = this.check(group);
        if (cause !== null) this.causes.set(root, { group: cause.group, isBehindLock: false });
      }
    }
  }

  /**
   * Adds the requests that wait at the router: for a group's reply to a health probe, or for admission from its send
   * queue.
   */
  addUnsentRequests(): void {
    const { router } = this;
    for (const [group, { waiters }] of router.health.groups) {
      if (waiters.length === 0 || !router.isDown(group)) continue;
      for (const id of waiters) this.addWaiter(id, group);
    }
    for (const [id, group] of router.backlog.listHeldForDownGroups(router)) this.addWaiter(id, group);
  }

  /** Adds the requests that have waited long for a group's reply. */
  addSlowCalls(): void {
    const { router } = this;
    for (const [id, call] of router.links.calls) {
      if (call.group === CORE || this.checked.get(call.group) === null) continue;
      for (const effectId of router.gets.sent.get(id) ?? [id]) this.addIfSlow(effectId, call);
    }
  }

  private addIfSlow(effectId: number, call: PendingCall): void {
    const { group } = call;
    const frame = this.router.scheduler.findWaiter(effectId)?.frame;
    if (frame === undefined || !this.needsCause(frame.root) || !this.isSlowOrDown(group, frame.sinceMs)) return;
    const cause = this.check(group);
    const goesOnWithoutReply = frame.timeoutAtMs !== null && group !== LEASES.group;
    if (cause !== null && !goesOnWithoutReply && isBlockedBy(call, cause)) this.causes.set(frame.root, cause);
  }

  private addWaiter(effectId: number, group: GroupId): void {
    const frame = this.router.scheduler.findWaiter(effectId)?.frame;
    if (frame !== undefined) this.causes.set(frame.root, { group, isBehindLock: false });
  }

  /** Returns what blocks calls to a group, or null if nothing does. It may send probes, so it runs once per group. */
  private check(group: GroupId): Cause | null {
    if (!this.checked.has(group)) this.checked.set(group, checkGroup(this.router, group));
    return this.checked.get(group) ?? null;
  }

  /** Whether a top-level task has a caller, and is not yet known to wait directly for a group that is down. */
  private needsCause(root: number): boolean {
    return this.router.roots.byId.get(root)?.caller !== null && this.causes.get(root)?.isBehindLock !== false;
  }

  private isSlowOrDown(group: GroupId, sinceMs: number): boolean {
    const { router, nowMs } = this;
    const slowMs = Math.max(SLOW_HEARTBEATS * router.timing.heartbeatMs, router.links.queueTimeoutMs(group));
    return nowMs - sinceMs >= slowMs || router.isDown(group);
  }
}

function checkGroup(router: Router, group: GroupId): Cause | null {
  if (router.health.check(group, router)) return { group, isBehindLock: false };
  const participant = router.health.findDownParticipant(group, router);
  return participant === null ? null : { group: participant, isBehindLock: true };
}

/** Returns the groups, other than the core, without which `source` cannot hand off its keys. */
function groupsNeededForHandoff(map: StoreMap, source: GroupId): GroupId[] {
  const transfer = transfersIn(map).find(({ sources }) => sources.includes(source));
  return transfer === undefined || transfer.hasHandedOff ? [] : transfer.needs.filter((group) => group !== CORE);
}

function isBlockedBy({ replyType, isStale, sendCount }: PendingCall, cause: Cause): boolean {
  // Only queries wait for locks. A command that meets a lock gets the reply `waiting`, and a batch of gets omits the
  // locked key.
  if (cause.isBehindLock) return replyType !== 'verdict' && replyType !== 'credit' && replyType !== 'gets';
  return !isStale || sendCount > STALE_SENDS_MAX;
}

/** The bounds of a shard are derived from its keys, so they are shown only to a caller who may read the whole shard. */
function mayRead({ auth }: Router, { principal }: Caller, { from, to }: Shard): boolean {
  if (!auth.state.isEnabled) return true;
  const end = fromByteString(to === ALL_KEYS.to ? '\0' : to);
  return auth.authorize(principal, range(fromByteString(from || '\0'), { end })) === null;
}
