/**
 * Holds back the events that may read many rows. A row that is not in memory takes a millisecond, so a burst of them
 * would block the event loop, and delay the heartbeats behind it in the node's queue.
 *
 * These events wait in lanes, each in order. The dispatcher takes one only while its own queue is empty, and
 * charges the time of that event and of its consequences to a budget. A used-up budget is refilled in the next turn of
 * the event loop.
 *
 *   read     a read whose call has been admitted.
 *   timeout  a timer that resends or fails calls. It waits for all reads, which are slow but not lost.
 *   call     a request that the node has not seen yet, so its timeout has not started. It waits for the other two.
 */
import { Fifo } from '../../kernel/fifo.ts';
import type { Resident } from '../../kernel/node.ts';
import type { Event, Message, Timer } from '../../kernel/process.ts';
import type { PendingTimer } from '../../kernel/timers.ts';

/** Time budget per event-loop turn for all lanes together. The last event may overrun it. */
const BUDGET_MS = 3;

export type Lane = 'read' | 'timeout' | 'call';

/** Selects the events that a host paces. They may be overtaken by any event that is not paced. */
export interface Pacing {
  isRead(process: string, message: Message): boolean;
  /**
   * Returns whether a zero-delay timer continues serving reads. Such a timer waits in the read lane, instead of for the
   * next event-loop turn.
   */
  continuesReads(timer: Timer): boolean;
  /** Returns whether all timers of this process are call timeouts, which only resend or fail calls. */
  hasOnlyTimeouts(process: string): boolean;
  /** Called when a call-timeout timer is due. The messages that it delivers are handled before the timer. */
  onTimeoutDue(): void;
}

export interface CallPacing {
  /** Abort signal. The call is dropped if it has aborted before the call is dequeued. */
  readonly signal?: { readonly aborted: boolean } | undefined;
  /**
   * Maximum number of consecutive calls with this field to deliver together. Only for a process that reads no rows
   * itself.
   */
  readonly batchMax?: number | undefined;
}

export interface QueuedEvent extends CallPacing {
  /** The process instance that receives the event. */
  readonly resident: Resident<PendingTimer>;
  readonly event: Event;
  /** The timer that fired, or null if this is not a timer event. */
  readonly armed: PendingTimer | null;
  /** For a read: the number of consecutive reads that led to it. Default: 0. */
  readonly depth?: number;
}

export class PacedEvents {
  readonly #lanes = { read: new Fifo<QueuedEvent>(), timeout: new Fifo<QueuedEvent>(), call: new Fifo<QueuedEvent>() };
  /** Time used of the current turn's budget. */
  spentMs = 0;

  get size(): number {
    const { read, timeout, call } = this.#lanes;
    return read.length + timeout.length + call.length;
  }

  get hasReads(): boolean {
    return this.#lanes.read.length > 0;
  }

  get isBudgetUsed(): boolean {
    return this.spentMs >= BUDGET_MS;
  }

  /** The lane to serve now, or null if all are empty or the budget is used up. */
  get nextLane(): Lane | null {
    if (this.isBudgetUsed) return null;
    const { read, timeout, call } = this.#lanes;
    if (read.length > 0) return 'read';
    if (timeout.length > 0) return 'timeout';
    return call.length > 0 ? 'call' : null;
  }

  add(lane: Lane, queued: QueuedEvent): void {
    this.#fifoOf(lane).push(queued);
  }

  /** Moves the lane's first event to `queue`, or its first batch of calls. */
  move(lane: Lane, queue: QueuedEvent[]): void {
    const fifo = this.#fifoOf(lane);
    const first = fifo.shift();
    if (first === undefined || first.signal?.aborted) return;
    queue.push(first);
    for (let count = 1; count < (first.batchMax ?? 1); count += 1) {
      const next = fifo.first?.batchMax === undefined ? undefined : fifo.shift();
      if (next === undefined) return;
      if (!next.signal?.aborted) queue.push(next);
    }
  }

  clear(): void {
    for (const fifo of Object.values(this.#lanes)) fifo.clear();
  }

  /** Returns a lane's queue. Branching is faster than a property access by a variable key. */
  #fifoOf(lane: Lane): Fifo<QueuedEvent> {
    const { read, timeout, call } = this.#lanes;
    if (lane === 'call') return call;
    return lane === 'read' ? read : timeout;
  }
}
