/** Turns every write of a store client into a fault point, whichever call, recipe or transaction made it. */
import { assert } from '../../../kernel/assert.ts';
import type { Backend, ClientRequest } from '../../client/backends/backend.ts';
import { UnknownOutcomeError } from '../../client/kv/errors.ts';
import { isIdempotent, isReadOnly } from '../../machine/validate.ts';
import type { Incarnation } from '../incarnation.ts';
import { textOfCall } from '../report/store-content.ts';
import {
  type CallDescription,
  type DeliveredCall,
  HOLD_MS,
  type LateCall,
  type MachineTracker,
  type TrackedCall,
  UNTIL_RESUMED_MS,
} from './tracked-call.ts';
import { type ClientCalls, trackStream } from './tracked-stream.ts';

/** How a client's writes reach its store. */
export interface WritePath {
  /** The timeout of a write, or null if neither a write nor its reply can be lost. */
  readonly timeoutMs: number | null;
  /** Whether no network lies between the client and the log, so that no write can overtake another. */
  readonly isOrdered: boolean;
  /**
   * Creates another client of the store, through which a delayed write is delivered even after its own client has
   * ended.
   */
  readonly connect?: (incarnation: Incarnation) => Backend;
}

interface LateWrite {
  readonly request: ClientRequest;
  readonly signal: AbortSignal | undefined;
  readonly call: LateCall;
  hasTimedOut: boolean;
}

export function trackWrites(backend: Backend, incarnation: Incarnation, path: WritePath): Backend {
  const { tracker } = incarnation;
  if (tracker === null) return backend;
  const { call, openQueue } = new WriteTracker(backend, incarnation, tracker, path);
  return new Proxy(backend, {
    get(_, key) {
      if (key === 'onLease') return tracker.onLease;
      if (key === 'openQueue') return openQueue;
      const value: unknown = key === 'call' ? call : Reflect.get(backend, key);
      return typeof value === 'function' ? value.bind(backend) : value;
    },
  });
}

/**
 * Injects faults into one client's writes. A client retries a write until its timeout, and the store applies it once.
 * So a program notices a lost write, a delayed write or a lost reply only as an `UnknownOutcomeError` after that time,
 * and cannot distinguish them.
 *
 * Each write reports which earlier writes its client has abandoned, and the store rejects those from then on. So a
 * delayed write can arrive after its client's reads and other clients' writes, but not after a later write of its own
 * client.
 */
class WriteTracker {
  readonly #backend: Backend;
  readonly #incarnation: Incarnation;
  readonly #tracker: MachineTracker;
  readonly #path: WritePath;
  #isCrashing = false;
  /** The write that a fault is delaying, or null. */
  #late: LateWrite | null = null;
  /** Calls and replies queued until a pause or a delayed write ends, in order. Null while nothing has to wait. */
  #waiting: (() => void)[] | null = null;

  constructor(backend: Backend, incarnation: Incarnation, tracker: MachineTracker, path: WritePath) {
    this.#backend = backend;
    this.#incarnation = incarnation;
    this.#tracker = tracker;
    this.#path = path;
  }

  readonly call: Backend['call'] = (request, signal) => {
    if (isIdempotent(request)) return this.#read(request, signal);
    const late = this.#late;
    if (late !== null && (this.#path.isOrdered || late.hasTimedOut || late.signal?.aborted))
      this.#deliverBeforeNextWrite(late);
    return this.#inTurn(() => this.#write(request, signal));
  };

  readonly openQueue: NonNullable<Backend['openQueue']> = (queue, hello, onMessage) => {
    const calls: ClientCalls = {
      incarnation: this.#incarnation,
      track: (text, hasTakenEffect) => this.#track(() => ({ ...this.#describe(text), hasTakenEffect })),
      pass: (delivery, next) => (this.#isCrashing ? untilCrash() : this.#pass(delivery, next)),
    };
    return trackStream(calls, queue, (receive) => this.#backend.openQueue?.(queue, hello, receive) ?? null, onMessage);
  };

  /** Handles reads, and also lease renewals, which are not tracked. */
  readonly #read: Backend['call'] = (request, signal) => {
    const tracked = isReadOnly(request) ? this.#tracker.onRead(() => this.#describe(textOfCall(request))) : null;
    const reply = this.#inTurn(() => this.#backend.call(request, signal));
    return tracked === null ? reply : reply.then((response) => this.#pass(tracked.onReply(), async () => response));
  };

  readonly #write: Backend['call'] = async (request, signal) => {
    if (this.#isCrashing) return untilCrash();
    const tracked = this.#track(() => this.#describe(textOfCall(request)));
    const send = () => this.#backend.call(request, signal);
    assert(tracked.request !== 'ignore', 'a write to the store must have a timeout');
    if (tracked.request === 'delay') return this.#delay(request, signal, tracked);
    if (tracked.request !== 'deliver') return this.#pass(tracked.request, send);
    const response = await send();
    this.#tracker.onWritten(request, response);
    const delivery = tracked.onReply();
    return delivery === 'deliver' && this.#waiting === null ? response : this.#pass(delivery, async () => response);
  };

  #track(describe: () => CallDescription): TrackedCall {
    const tracked = this.#tracker.track(describe);
    this.#isCrashing ||= tracked.request === 'crash';
    return tracked;
  }

  #describe(text: string): CallDescription {
    return { text, to: 'the store', timeoutMs: this.#path.timeoutMs, canHang: false };
  }

  /** Forwards a write or a reply, unless the injected fault prevents that. */
  #pass<T>(delivery: ReturnType<DeliveredCall['onReply']>, next: () => Promise<T>): Promise<T> {
    switch (delivery) {
      case 'deliver':
        return this.#inTurn(next);
      case 'pause':
        this.#backend.clock.after(UNTIL_RESUMED_MS, this.#hold());
        return this.#inTurn(next);
      case 'hold':
        return this.#backend.clock.wait(HOLD_MS).then(() => this.#inTurn(next));
      case 'crash':
        return untilCrash();
      case 'lose':
        return this.#timeOut();
      default:
        return delivery satisfies never;
    }
  }

  #delay(request: ClientRequest, signal: AbortSignal | undefined, call: LateCall): Promise<never> {
    const late = { request, signal, call, hasTimedOut: false };
    this.#late = late;
    call.whenDue((_, observer) => {
      const sender = this.#incarnation.program?.isAlive ? this.#incarnation : observer;
      sender.program?.enqueue(() => this.#deliverWhenDue(late, sender));
    });
    return this.#timeOut().finally(() => {
      late.hasTimedOut = true;
    });
  }

  #deliverBeforeNextWrite(late: LateWrite): void {
    void this.#deliver(late, this.#backend).then(this.#hold());
  }

  #deliverWhenDue(late: LateWrite, sender: Incarnation): void {
    if (this.#late === null) return;
    const other = this.#path.connect?.(sender);
    if (other !== undefined)
      void this.#deliver(late, other)
        .then(this.#hold())
        .then(() => other.close());
    else if (sender === this.#incarnation) this.#deliverBeforeNextWrite(late);
    else late.call.onArrival(); // the target was an embedded member that has exited with its program
  }

  /** Delivers a delayed write. Its outcome is ignored, because no caller waits for it. */
  async #deliver({ request, call }: LateWrite, backend: Backend): Promise<void> {
    this.#late = null;
    call.onArrival();
    await backend.call(request, undefined).catch(() => {});
  }

  /** Queues all calls and replies until the returned function is called. */
  #hold(): () => void {
    const waiting: (() => void)[] = [];
    this.#waiting = waiting;
    return () => {
      this.#waiting = null;
      for (const resume of waiting) resume();
    };
  }

  #inTurn<T>(next: () => Promise<T>): Promise<T> {
    const waiting = this.#waiting;
    if (waiting === null) return next();
    return new Promise((resolve) => waiting.push(() => resolve((async () => next())())));
  }

  async #timeOut(): Promise<never> {
    await new Promise<void>((resolve) => this.#backend.clock.after(this.#path.timeoutMs ?? 0, resolve));
    throw new UnknownOutcomeError();
  }
}

function untilCrash(): Promise<never> {
  return new Promise(() => {});
}
