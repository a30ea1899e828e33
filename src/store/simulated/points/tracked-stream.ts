/**
 * Turns a worker's stream to the dispatcher on a member into fault points. A message with completions is a call, and
 * the step that stores the last of them is its reply. Arriving jobs are treated as the reply to a claim that the worker
 * never sees.
 *
 * A stream is ordered, so each message waits for the one before it. After a lost or delayed message the stream is
 * silent, and ends with an unknown outcome when a write would time out.
 */
import { AsyncResource } from 'node:async_hooks';
import { assert } from '../../../kernel/assert.ts';
import type { QueueAddress, QueueStream, ToDispatcher, ToWorker } from '../../api/calls/queue-messages.ts';
import type { Incarnation } from '../incarnation.ts';
import { contentOfJobs, UnansweredCalls } from '../report/queue-content.ts';
import { type DeliveredCall, HOLD_MS, type LateCall, type TrackedCall, UNAFFECTED } from './tracked-call.ts';

/** The fault-injection hooks that a queue stream shares with its client's writes. */
export interface ClientCalls {
  readonly incarnation: Incarnation;
  track(text: string, hasTakenEffect: boolean): TrackedCall;
  /** Calls `next`, unless the fault prevents that. Rejects at the timeout of a lost message. */
  pass(delivery: ReturnType<DeliveredCall['onReply']>, next: () => Promise<void>): Promise<void>;
}

type OnMessage = (message: ToWorker) => void;

/**
 * Opens a worker's stream with fault points.
 * @param open  see `Backend.openQueue`
 */
export function trackStream(
  calls: ClientCalls,
  queue: QueueAddress,
  open: (onMessage: OnMessage) => QueueStream | null,
  onMessage: OnMessage,
): QueueStream | null {
  let tracked: TrackedStream | null = null;
  const stream = open((message) => tracked?.receive(message));
  tracked = stream && new TrackedStream(calls, queue, stream, onMessage);
  return tracked;
}

class TrackedStream implements QueueStream {
  readonly #calls: ClientCalls;
  readonly #queue: QueueAddress;
  readonly #stream: QueueStream;
  readonly #onMessage: OnMessage;
  readonly #unanswered = new UnansweredCalls<DeliveredCall>();
  /** Async context of the code that started the worker, so that claims are attributed to that source line. */
  readonly #workerContext = new AsyncResource('QueueStream');
  #sent: Promise<void> = Promise.resolve();
  #received: Promise<void> = Promise.resolve();
  /** Whether a message was lost or late. */
  #isSilent = false;
  #isClosed = false;

  constructor(calls: ClientCalls, queue: QueueAddress, stream: QueueStream, onMessage: OnMessage) {
    this.#calls = calls;
    this.#queue = queue;
    this.#stream = stream;
    this.#onMessage = onMessage;
  }

  send(message: ToDispatcher): void {
    this.#sent = this.#sent.then(() => this.#send(message));
  }

  receive(message: ToWorker): void {
    this.#received = this.#received.then(() => this.#receive(message));
  }

  close(): void {
    this.#isClosed = true;
    this.#sent = this.#sent.then(() => this.#stream.close());
  }

  async #send(message: ToDispatcher): Promise<void> {
    if (this.#isSilent) return;
    const { completions } = message;
    const isCall = completions.length > 0;
    const call = isCall
      ? this.#calls.track(contentOfJobs('complete', this.#queue, completions).text, false)
      : UNAFFECTED;
    assert(call.request !== 'ignore', 'a completion must have a timeout');
    if (call.request === 'delay') return this.#sendLate(message, call);
    this.#unanswered.add(message, call.request === 'deliver' ? call : UNAFFECTED);
    await this.#pass(call.request, () => this.#stream.send(message));
  }

  /** Delivers a delayed message. It arrives before the stream ends, because the worker's next write would fence it. */
  async #sendLate(message: ToDispatcher, call: LateCall): Promise<void> {
    const { program, clock } = this.#calls.incarnation;
    this.#isSilent = true;
    const due = new Promise<void>((resolve) => call.whenDue(() => program?.enqueue(resolve)));
    const timedOut = this.#calls.pass('lose', async () => {}).catch((error: unknown) => error);
    await Promise.race([due, timedOut]);
    call.onArrival();
    this.#stream.send(message);
    const [error] = await Promise.all([timedOut, clock.wait(HOLD_MS)]);
    this.#end(error);
  }

  async #receive(message: ToWorker): Promise<void> {
    if (this.#isSilent || this.#isClosed) return;
    const calls = message.type === 'step' ? this.#unanswered.takeAnswered(message) : [];
    const deliveries = calls.map((call) => call.onReply());
    if (message.type === 'step' && message.jobs.length > 0) {
      const { text } = contentOfJobs('claim', this.#queue, message.jobs);
      const claim = this.#workerContext.runInAsyncScope(() => this.#calls.track(text, true));
      assert(claim.request === 'deliver', `a claim has taken effect, but got the fault "${claim.request}"`);
      deliveries.push(claim.onReply());
    }
    await this.#pass(deliveries.find((delivery) => delivery !== 'deliver') ?? 'deliver', () => {
      if (!this.#isClosed) this.#onMessage(message);
    });
  }

  async #pass(delivery: ReturnType<DeliveredCall['onReply']>, next: () => void): Promise<void> {
    if (delivery !== 'lose') return this.#calls.pass(delivery, async () => next());
    this.#isSilent = true;
    await this.#calls.pass(delivery, async () => {}).catch((error: unknown) => this.#end(error));
  }

  #end(error: unknown): void {
    if (this.#isClosed) return;
    this.close();
    this.#onMessage({ type: 'end', error });
  }
}
