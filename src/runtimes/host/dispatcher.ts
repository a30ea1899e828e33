import type { Resident } from '../../kernel/node.ts';
import type { Event } from '../../kernel/process.ts';
import { asError } from '../../kernel/realms.ts';
import type { PendingTimer } from '../../kernel/timers.ts';
import { type Lane, PacedEvents, type QueuedEvent } from './pacing.ts';
import { defer, fakeNow } from './time.ts';

export interface DispatcherCallbacks {
  /** Called before an event is queued. Events that it queues are handled first. */
  readonly onEnqueue: () => void;
  /** Called before each time slice. */
  readonly onSliceStart: () => void;
  readonly handle: (queued: QueuedEvent) => void;
  /** Called after each time slice. `hasTimer` is true if the slice included a timer event. */
  readonly onSliceEnd: (hasTimer: boolean) => void;
  /** Called when one of the other callbacks throws. */
  readonly onError: (error: Error) => void;
}

/** Length of a time slice. After it, the dispatcher yields so that sockets and timers are served. */
const SLICE_MS_MAX = 5;
const EVENTS_PER_CLOCK_READ = 32;
/**
 * Maximum number of follow-up reads that keep a request's read priority. Further reads queue behind the waiting calls.
 */
const READ_DEPTH_MAX = 2;
/** `SETTLED.then` queues a microtask without the async resource that `queueMicrotask` allocates on every call. */
const SETTLED = Promise.resolve();

/**
 * The single event queue of a node. Handles the events of all its processes one at a time, in arrival order. Paced events
 * enter the queue only while it is empty (`pacing.ts`).
 */
export class Dispatcher {
  readonly #callbacks: DispatcherCallbacks;
  #queue: QueuedEvent[] = [];
  /** Number of events at the start of `#queue` that the running slice has handled. */
  #handled = 0;
  #hasHandledTimer = false;
  readonly #paced = new PacedEvents();
  /** Lane of the paced event that caused the events now being handled. Null once a call has issued its first read. */
  #cause: Lane | null = null;
  /** The `depth` (number of follow-up reads) of the paced event being handled. */
  #depth = 0;
  #isScheduled = false;
  #isRefillScheduled = false;
  #state: 'starting' | 'running' | 'stopped' = 'starting';

  constructor(callbacks: DispatcherCallbacks) {
    this.#callbacks = callbacks;
  }

  get queuedEvents(): number {
    return this.#queue.length;
  }

  get pacedRequests(): number {
    return this.#paced.size;
  }

  /** Starts handling events, in a microtask. Until this call, events are only queued. */
  start(): void {
    this.#state = 'running';
    this.#schedule();
  }

  /** Drops the queued events and all later ones. */
  stop(): void {
    this.#state = 'stopped';
    this.#queue = [];
    this.#paced.clear();
  }

  enqueue(resident: Resident<PendingTimer>, event: Event, armed: PendingTimer | null = null): void {
    if (this.#state === 'stopped') return;
    this.#callbacks.onEnqueue();
    this.#queue.push({ resident, event, armed });
    this.#schedule();
  }

  enqueuePaced(lane: Lane, queued: QueuedEvent): void {
    if (this.#state === 'stopped') return;
    this.#callbacks.onEnqueue();
    // Under fake timers, bypass pacing, because a test expects all work to be done before its next timer fires.
    if (fakeNow() !== null && this.#paced.size === 0) this.#queue.push(queued);
    else if (lane === 'timeout' && !this.#paced.hasReads) this.#queue.push(queued);
    else if (lane === 'read' && queued.armed === null) this.#addRead(queued);
    else this.#paced.add(lane, queued);
    this.#schedule();
  }

  /** Queues a read message, in a lane that depends on the paced event that caused it. */
  #addRead(read: QueuedEvent): void {
    if (this.#cause === 'call') {
      // Queue a call's first read directly, so that no other paced event runs between the call and its read.
      this.#cause = null;
      this.#queue.push(read);
    } else if (this.#cause !== 'read') this.#paced.add('read', read);
    else if (this.#depth < READ_DEPTH_MAX) this.#paced.add('read', { ...read, depth: this.#depth + 1 });
    else this.#paced.add('call', read); // demote a long scan, whose consecutive pages would starve the waiting calls
  }

  /** Handles events synchronously until the queue is empty. Paced events may remain. */
  drainAll(): void {
    while (this.#queue.length > 0 && this.#state === 'running') this.#runSlice();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#state !== 'running') return;
    this.#isScheduled = true;
    void SETTLED.then(() => this.#runSlice());
  }

  /** Handles queued events, including those added meanwhile, until none is left or the time slice ends. */
  #runSlice(): void {
    const { onSliceStart, onError } = this.#callbacks;
    try {
      if (this.#state === 'running') onSliceStart();
      if (this.#queue.length === 0 || this.#handleQueue(performance.now())) this.#handlePaced();
      this.#endSlice();
    } catch (error) {
      onError(asError(error));
    }
    this.#queue = this.#handled >= this.#queue.length ? [] : this.#queue.slice(this.#handled);
    this.#handled = 0;
    this.#isScheduled = this.#queue.length > 0 && this.#state === 'running';
    if (this.#isScheduled) defer(() => this.#runSlice());
    if (this.#paced.isBudgetUsed) this.#scheduleRefill();
  }

  #endSlice(): void {
    const hasTimer = this.#hasHandledTimer;
    this.#hasHandledTimer = false;
    this.#callbacks.onSliceEnd(hasTimer);
  }

  /** Returns whether the queue has become empty within a time slice. */
  #handleQueue(startMs: number): boolean {
    const { handle } = this.#callbacks;
    for (let count = 1; this.#handled < this.#queue.length && this.#state === 'running'; count += 1) {
      if (count % EVENTS_PER_CLOCK_READ === 0 && performance.now() > startMs + SLICE_MS_MAX) return false;
      const queued = this.#queue[this.#handled] as QueuedEvent;
      handle(queued);
      this.#handled += 1;
      this.#hasHandledTimer ||= queued.armed !== null;
    }
    return true;
  }

  /**
   * Handles paced events, each with all the events that it causes, until the lanes are empty or the time budget is used
   * up.
   */
  #handlePaced(): void {
    const paced = this.#paced;
    let lane = paced.nextLane;
    if (lane === null) return;
    for (let startMs = performance.now(); lane !== null;) {
      // End the slice first. Messages sent by a timer are flushed at once, and a write must not be flushed with them,
      // ahead of the batch of earlier reads.
      if (lane === 'call' && this.#hasHandledTimer) this.#endSlice();
      paced.move(lane, this.#queue);
      this.#cause = lane;
      this.#depth = this.#queue[this.#handled]?.depth ?? 0;
      const isDrained = this.#handleQueue(startMs);
      this.#cause = null;
      const endMs = performance.now();
      paced.spentMs += endMs - startMs;
      startMs = endMs;
      lane = isDrained ? paced.nextLane : null;
    }
  }

  #scheduleRefill(): void {
    if (this.#isRefillScheduled || this.#state !== 'running') return;
    this.#isRefillScheduled = true;
    defer(() => {
      this.#isRefillScheduled = false;
      this.#paced.spentMs = 0;
      if (this.#paced.size > 0) this.#schedule();
    });
  }
}
