/**
 * Finds the client requests that wait for a group that is down, and decides which of them the router gives up. A
 * blocked request normally waits, because most outages are elections. It is given up early:
 *
 * - at once, if its client waits and retries by itself, as the native client does;
 * - shortly before its timeout, so that the error reaches the client before the client's own deadline;
 * - if the blocked requests exceed their budget, so that they leave memory and gRPC streams for the other shards.
 */
import { fromByteString } from '../../api/byte-string.ts';
import type { Blocker } from '../../api/shard.ts';
import { ALL_KEYS, type GroupId, LEASES, type Shard } from '../../api/shard.ts';
import { range } from '../../machine/requests.ts';
import { CORE } from '../map.ts';
import { transfersIn } from '../placement/transfers.ts';
import type { Router } from './router.ts';

/** Memory for requests that one group blocks, and for all blocked requests. The total is at most 8,192 requests. */
const BLOCKED_BYTES_MAX = { perGroup: 16 << 20, total: 32 << 20 };
/** A call that is unanswered for this many heartbeat intervals makes the router check its group. */
const SLOW_HEARTBEATS = 2;
/** A request that has waited this long for the handoff of its keys makes the router check the groups involved. */
const SLOW_HANDOFF_MS = 1_000;
/** A stale read needs no leader, so it is blocked only after it has been sent this many times, to replicas in turn. */
const STALE_SENDS_MAX = 3;

/** What the router knows about the caller of a client request. */
export interface Caller {
  readonly principal: string;
  /** Memory that the request takes while it waits. */
  readonly bytes: number;
  /** Whether the request waits apart from those of busy clients; see `Job`. */
  readonly isLight?: boolean | undefined;
  /** When the request arrived, and when its client stops waiting. */
  readonly sinceMs: number;
  readonly deadlineMs: number;
  /** From this time on, the request is given up if it is blocked. */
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
  for (const [root, { caller }] of router.roots) {
    const cause = causes.get(root);
    if (cause === undefined || caller === null) continue;
    const bytes = groupBytes.get(cause.group) ?? 0;
    const isFull = bytes >= BLOCKED_BYTES_MAX.perGroup || totalBytes >= BLOCKED_BYTES_MAX.total;
    const isOverBudget = isFull && caller.bytes > 0;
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
    const frame = router.findWaiter(id)?.frame;
    if (frame !== undefined && router.links.isSentCommand(id)) roots.add(frame.root);
  }
  return roots;
}

/** Returns the cause of each blocked request, by top-level task. */
function findCauses(router: Router, nowMs: number): Map<number, Cause> {
  const { health, links, timing } = router;
  const causes = new Map<number, Cause>();
  const checked = new Map<GroupId, Cause | null>();
  const check = (group: GroupId): Cause | null => {
    if (health.check(group, router)) return { group, isBehindLock: false };
    const participant = health.findDownParticipant(group, router);
    return participant === null ? null : { group: participant, isBehindLock: true };
  };
  for (const [root, { caller, outdated }] of router.roots) {
    if (caller === null || outdated === null || nowMs - outdated.sinceMs < SLOW_HANDOFF_MS) continue;
    const transfer = transfersIn(router.map).find(({ sources }) => sources.includes(outdated.group));
    for (const group of transfer === undefined || transfer.hasHandedOff ? [] : transfer.needs) {
      if (group !== CORE && !checked.has(group)) checked.set(group, check(group));
      const cause = checked.get(group);
      if (cause) causes.set(root, { group: cause.group, isBehindLock: false });
    }
  }
  for (const [group, { waiters }] of health.groups) {
    if (waiters.length === 0 || !health.isDown(group, router)) continue;
    for (const id of waiters) {
      const frame = router.findWaiter(id)?.frame;
      if (frame !== undefined) causes.set(frame.root, { group, isBehindLock: false });
    }
  }
  for (const [id, group] of router.backlog.listHeldForDownGroups(router)) {
    const frame = router.findWaiter(id)?.frame;
    if (frame !== undefined) causes.set(frame.root, { group, isBehindLock: false });
  }
  for (const [id, { group, isStale, sendCount, replyType }] of links.calls) {
    if (group === CORE || checked.get(group) === null) continue;
    const frame = router.findWaiter(id)?.frame;
    if (frame === undefined || router.roots.get(frame.root)?.caller === null) continue;
    if (causes.get(frame.root)?.isBehindLock === false) continue;
    const isSlow = nowMs - frame.sinceMs >= Math.max(SLOW_HEARTBEATS * timing.heartbeatMs, links.queueTimeoutMs(group));
    if (!isSlow && !health.isDown(group, router)) continue;
    if (!checked.has(group)) checked.set(group, check(group));
    const cause = checked.get(group) ?? null;
    if (cause === null || (frame.timeoutAtMs !== null && group !== LEASES.group)) continue;
    // Only queries wait for locks. A command that meets a lock is answered with `waiting`.
    const waitsForLocks = replyType !== 'verdict' && replyType !== 'credit';
    const applies = cause.isBehindLock ? waitsForLocks : !isStale || sendCount > STALE_SENDS_MAX;
    if (applies) causes.set(frame.root, cause);
  }
  return causes;
}

/** The bounds of a shard are derived from its keys, so they are shown only to a caller who may read the whole shard. */
function mayRead({ auth }: Router, { principal }: Caller, { from, to }: Shard): boolean {
  if (!auth.state.isEnabled) return true;
  const end = fromByteString(to === ALL_KEYS.to ? '\0' : to);
  return auth.authorize(principal, range(fromByteString(from || '\0'), { end })) === null;
}
