/**
 * The rule by which clients, gateways and routers shed an overload. A request that has been sent uses links, CPUs and the
 * log even if its caller gives up, so a load above the capacity would build a queue in which every request times out.
 *   1. A sender keeps only as much in flight as is answered promptly (`send-window.ts`).
 *   2. The excess is held here, in order, where it can still fail as not executed.
 *   3. A held request is shed once it has too little time left for its reply.
 *
 * Reads, small writes and large writes each have a window, so that an excess of one kind sheds no other. A read's size
 * is unknown until it is answered, so held reads only go ahead of those that have had a large reply before.
 * Stale reads have a window too, because they are answered while the others wait for a leader.
 */
import { hash } from '../kernel/data/hash.ts';
import { NumberedQueue } from './numbered-queue.ts';
import { isLarge } from './retry-timeout.ts';
import { MEMORY_MS, SendWindow } from './send-window.ts';

const WINDOW = { queueingMs: 800, doublingMsMax: 2_000, rebaseMs: MEMORY_MS };
/** A smaller request costs mostly CPU time, and counts as this size. */
const SMALL_BYTES = 1 << 10;
/** Default for the size of a burst that is sent before its first reply. */
const BURST_BYTES = 6 << 20;
/** In an overload, a request is shed unless it has this multiple of the expected response time left. */
const DEADLINE_MARGIN = 1.5;
const BURST_MARGIN = 1.1;
/** Bounds on the time that a held request must have left even in an outage. The shares are of its timeout. */
const RESERVE = { shareMin: 1 / 10, shareMax: 1 / 2, msMax: 500 };
const TRIAL_INTERVAL_MS = 250;
/** Small and large writes always keep their order until one has been held for this time. */
const ORDERED_MS = 500;
/** Number of reads with large replies that are remembered. */
const LARGE_READS_MAX = 1_024;

const KINDS = ['smallWrite', 'largeWrite', 'read', 'staleRead'] as const;
type Kind = (typeof KINDS)[number];
export type Access = 'write' | 'read' | 'staleRead';

/** The sender's handle for a request. When a held request is admitted, `takeNext` returns its new handle. */
export interface QueuedRequest {
  /** The sender's name for the request. The ids of writes must ascend. */
  readonly id: number;
  readonly kind: Kind;
  readonly bytes: number;
  readonly sinceMs: number;
  /** Whether the copy of a shard has held it back. */
  readonly wasThrottled: boolean;
  readonly deadlineMs: number;
  /** A read's encoding, or null for a write. */
  readonly read: Uint8Array | null;
  /** Hash of `read`. Null until it is needed. */
  digest: number | null;
  /** Its number among the held requests, or null if it is not held. */
  heldAs: number | null;
  /** Null unless the request has been admitted. */
  flight: { readonly number: number; readonly sentAtMs: number } | null;
}

interface Lane {
  readonly window: SendWindow;
  readonly held: NumberedQueue<QueuedRequest>;
  heldBytes: number;
  shedAtMs: number;
  /** The held reads with lower numbers are known to have large replies. */
  searchFrom: number;
}

export function hasTimeFor(expectedMs: number, leftMs: number): boolean {
  return leftMs >= DEADLINE_MARGIN * expectedMs;
}

/** Returns the time left as the count that messages carry, by which their receivers shed. */
export function wireTimeoutMs(leftMs: number): number {
  return Math.floor(Math.min(Math.max(0, leftMs), Number.MAX_SAFE_INTEGER));
}

export class SendQueue {
  readonly lanes: Record<Kind, Lane> = {
    smallWrite: createLane(),
    largeWrite: createLane(),
    read: createLane(),
    staleRead: createLane(),
  };
  heldCount = 0;
  /** Digests of the reads that have had large replies while others were held. */
  readonly largeReads: Set<number> = new Set();
  readonly burstBytes: number;

  constructor(burstBytes: number = BURST_BYTES) {
    this.burstBytes = burstBytes;
  }

  /** Size of the writes in flight. */
  get writeBytes(): number {
    return this.lanes.smallWrite.window.bytes + this.lanes.largeWrite.window.bytes;
  }

  /** Whether the queue has neither requests nor recent measurements. */
  isUnused(nowMs: number): boolean {
    const isIdle = ({ window }: Lane): boolean => window.bytes === 0 && nowMs - window.answeredAtMs >= MEMORY_MS;
    return this.heldCount === 0 && Object.values(this.lanes).every(isIdle);
  }

  /** Whether requests of this kind are being answered, which distinguishes an overload from an outage. */
  isServed({ kind }: QueuedRequest, nowMs: number): boolean {
    return this.lanes[kind].window.expectedMs(nowMs) > 0;
  }

  listHeld(): QueuedRequest[] {
    return KINDS.flatMap((kind) => this.lanes[kind].held.items.filter((request) => request !== null));
  }

  /**
   * The caller sends the request at once, unless it is held.
   * @param earlier  given if the request may have waited for something else since it arrived
   */
  add(
    id: number,
    access: Access,
    body: Uint8Array,
    deadlineMs: number,
    nowMs: number,
    earlier?: Pick<QueuedRequest, 'sinceMs' | 'wasThrottled'>,
  ): QueuedRequest {
    const kind = kindOf(access, body.length);
    const bytes = Math.max(SMALL_BYTES, body.length);
    const request: QueuedRequest = {
      id,
      kind,
      bytes,
      sinceMs: earlier?.sinceMs ?? nowMs,
      wasThrottled: earlier?.wasThrottled ?? false,
      deadlineMs,
      read: access === 'write' ? null : body,
      digest: null,
      heldAs: null,
      flight: null,
    };
    const lane = this.lanes[kind];
    const { window, held } = lane;
    const fits =
      window.hasRoom(bytes, timeoutOf(request)) || (window.bytes < this.burstBytes && window.allowsBurst(nowMs));
    const hasTime = window.bytes === 0 || !isNearDeadline(request, window, nowMs);
    if (fits && hasTime && held.size === 0 && !this.followsHeldWrite(request, nowMs)) {
      admit(request, window, nowMs);
    } else {
      request.heldAs = held.nextNumber;
      held.push({ ...request });
      lane.heldBytes += bytes;
      this.heldCount += 1;
    }
    return request;
  }

  /** Returns a request that is no longer held, or null if all must wait. It is shed if it has no `flight`. */
  takeNext(nowMs: number): QueuedRequest | null {
    if (this.heldCount === 0) return null;
    for (const kind of KINDS) {
      const lane = this.lanes[kind];
      const { oldest } = lane.held;
      if (oldest === null) continue;
      if (isTooLate(oldest, lane, nowMs)) {
        this.remove(oldest, nowMs);
        lane.shedAtMs = nowMs;
        lane.window.congestedAtMs = nowMs;
        return oldest;
      }
      const request = this.findAdmissible(oldest, lane, nowMs);
      if (request === null) continue;
      this.remove(request, nowMs);
      admit(request, lane.window, nowMs);
      return request;
    }
    return null;
  }

  private findAdmissible(oldest: QueuedRequest, lane: Lane, nowMs: number): QueuedRequest | null {
    const { window, held } = lane;
    if (oldest.kind === 'largeWrite' && window.stall !== null && nowMs < window.stall.untilMs) return null;
    const request = this.findPreferred(oldest, lane, nowMs) ?? oldest;
    if (this.followsHeldWrite(request, nowMs)) return null;
    if (window.hasRoom(request.bytes, timeoutOf(request))) return request;
    return oldest.read !== null && isTrialDue(window, nowMs) ? held.newest : null;
  }

  /** Returns a held request that goes ahead of the oldest, if there is one. */
  private findPreferred(oldest: QueuedRequest, lane: Lane, nowMs: number): QueuedRequest | null {
    // With less time than a request that was given up, the oldest would time out too, and so would each one behind it.
    const { stall } = lane.window;
    if (stall !== null && !hasTimeFor(stall.waitedMs, oldest.deadlineMs - nowMs)) return lane.held.newest;
    return oldest.read === null || this.largeReads.size === 0 ? null : this.findSmallRead(lane);
  }

  private findSmallRead(lane: Lane): QueuedRequest | null {
    const { held } = lane;
    lane.searchFrom = Math.max(lane.searchFrom, held.firstNumber);
    for (; lane.searchFrom < held.nextNumber; lane.searchFrom += 1) {
      const request = held.get(lane.searchFrom);
      if (request !== null && !this.largeReads.has(digestOf(request))) return request;
    }
    return null;
  }

  onReply(request: QueuedRequest, replyBytes: number, nowMs: number): void {
    const { window, held } = this.lanes[request.kind];
    if (request.flight !== null) window.onReply(request.flight.number, replyBytes, nowMs);
    if (request.read === null || held.size === 0 || !isLarge(replyBytes)) return;
    if (this.largeReads.size >= LARGE_READS_MAX) this.largeReads.clear();
    this.largeReads.add(digestOf(request));
  }

  /** Frees the request's place in the queue or in the window, if it has one. */
  remove(request: QueuedRequest, nowMs: number): void {
    const lane = this.lanes[request.kind];
    if (request.flight !== null) lane.window.onGivenUp(request.flight.number, nowMs);
    if (request.heldAs === null || lane.held.remove(request.heldAs) === null) return;
    request.heldAs = null;
    lane.heldBytes -= request.bytes;
    this.heldCount -= 1;
  }

  /** Small and large writes keep their order, unless the earlier kind is failing or its caller is more patient. */
  private followsHeldWrite({ id, kind, read, deadlineMs }: QueuedRequest, nowMs: number): boolean {
    if (read !== null) return false;
    const { held, window, shedAtMs } = this.lanes[kind === 'smallWrite' ? 'largeWrite' : 'smallWrite'];
    const other = held.oldest;
    if (other === null || other.id > id) return false;
    if (nowMs - other.sinceMs < ORDERED_MS) return true;
    const isFailing = window.stall !== null || nowMs - shedAtMs < MEMORY_MS;
    return !isFailing && other.deadlineMs <= deadlineMs + ORDERED_MS;
  }
}

function createLane(): Lane {
  return {
    window: new SendWindow(WINDOW),
    held: new NumberedQueue(),
    heldBytes: 0,
    shedAtMs: Number.NEGATIVE_INFINITY,
    searchFrom: 0,
  };
}

function admit(request: QueuedRequest, window: SendWindow, nowMs: number): void {
  request.flight = { number: window.enter(request.bytes, nowMs, timeoutOf(request)), sentAtMs: nowMs };
}

/**
 * Fast replies need less of a short timeout, whose rest may be needed to outlast an election. But throttled requests
 * are released together, and will be slower than the replies so far.
 */
function isNearDeadline(request: QueuedRequest, { responseMs }: SendWindow, nowMs: number): boolean {
  const timeoutMs = timeoutOf(request);
  const neededMs = request.wasThrottled ? timeoutMs : Math.max(RESERVE.shareMin * timeoutMs, 2 * (responseMs ?? 0));
  return request.deadlineMs - nowMs < Math.min(neededMs, RESERVE.shareMax * timeoutMs, RESERVE.msMax);
}

/**
 * Whether to send one read beyond a full window. Those in flight may all wait for a dead shard or a lock, which only the
 * reply to a later read can show. If replies are large, a slow link is the more likely cause.
 */
function isTrialDue(window: SendWindow, nowMs: number): boolean {
  if (window.expectedMs(nowMs) > 0 || isLarge(window.amplification * SMALL_BYTES)) return false;
  return nowMs - (window.flights.newest?.sentAtMs ?? nowMs) >= TRIAL_INTERVAL_MS;
}

function timeoutOf({ sinceMs, deadlineMs }: QueuedRequest): number {
  return deadlineMs - sinceMs;
}

function digestOf(request: QueuedRequest): number {
  request.digest ??= hash(request.read).low;
  return request.digest;
}

function kindOf(access: Access, bytes: number): Kind {
  if (access !== 'write') return access;
  return bytes < SMALL_BYTES ? 'smallWrite' : 'largeWrite';
}

/** The full margin applies only if some request must fail anyway. A backlog that can drain in time is a burst. */
function isTooLate(request: QueuedRequest, { window, held, heldBytes }: Lane, nowMs: number): boolean {
  const [expectedMs, leftMs] = [window.expectedMs(nowMs), request.deadlineMs - nowMs];
  if (isNearDeadline(request, window, nowMs)) return true;
  if (expectedMs === 0) return false;
  const targetMs = window.targetMs(timeoutOf(request));
  // The first replies to a burst understate the rate, so the few requests behind it prove no overload.
  const isOverloaded =
    heldBytes >= window.bytes && nowMs + window.drainMs(heldBytes) > (held.newest ?? request).deadlineMs;
  if (!isOverloaded) return leftMs < BURST_MARGIN * expectedMs;
  // The window is full, so the response time is about to approach the target.
  return !hasTimeFor(Math.max(expectedMs, Math.min(targetMs, 2 * expectedMs)), leftMs);
}
