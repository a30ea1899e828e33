import { type Access, type QueuedRequest, SendQueue } from '../../../replication/flow-control/send-queue.ts';
import { onAbort } from '../../api/calls/abort.ts';
import { notExecuted, OverloadedError } from '../../api/calls/errors.ts';
import type { Clock } from '../kv/clock.ts';

/** Interval at which held reads are checked against their deadlines. */
const CHECK_INTERVAL_MS = 100;

/**
 * Queues and sheds reads over gRPC on the client, by the rule of `replication/flow-control/send-queue.ts`. A member
 * sheds writes itself. But serving a read may cost a member little more than rejecting it, and the member cannot see
 * the queue on the link to its client.
 */
export class ReadQueue {
  readonly #clock: Clock;
  readonly #queue = new SendQueue();
  /** For each queued read, the callback that resumes it when it is admitted or shed. */
  readonly #resumers = new Map<number, (request: QueuedRequest) => void>();
  #lastId = 0;
  /** Cancels the timer that checks deadlines. Null while no read is queued. */
  #stopTimer: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * @param send  sends the read, and reports the size of its reply
   * @throws UnavailableError  if the read is shed
   */
  async run<Reply>(
    access: Access,
    body: Uint8Array,
    deadlineMs: number,
    signal: AbortSignal | undefined,
    send: (onReply: (bytes: number) => void) => Promise<Reply>,
  ): Promise<Reply> {
    this.#lastId += 1;
    const nowMs = this.#clock.now();
    const timeoutMs = deadlineMs - nowMs;
    let request = this.#queue.add({ id: this.#lastId, access, bytes: body.length, deadlineMs, timeoutMs }, nowMs);
    try {
      if (request.heldAs !== null) request = await this.#awaitTurn(request, signal);
      return await send((replyBytes) => this.#queue.onReply(request, replyBytes, this.#clock.now()));
    } finally {
      this.#queue.remove(request, this.#clock.now());
      this.#admit();
    }
  }

  async #awaitTurn(held: QueuedRequest, signal: AbortSignal | undefined): Promise<QueuedRequest> {
    signal?.throwIfAborted();
    const { promise, resolve } = Promise.withResolvers<QueuedRequest>();
    const leave = (): void => {
      this.#queue.remove(held, this.#clock.now());
      resolve(held);
    };
    const stopListening = signal && onAbort(signal, leave);
    this.#resumers.set(held.id, resolve);
    this.#admit();
    const request = await promise;
    this.#resumers.delete(held.id);
    stopListening?.();
    if (request.flight !== null) return request;
    signal?.throwIfAborted();
    throw this.#queue.isServed(request, this.#clock.now())
      ? new OverloadedError("the call would time out behind this client's earlier reads")
      : notExecuted(
          "no member has answered this client's earlier reads; check that the members are running, and not overloaded",
        );
  }

  #admit(): void {
    const nowMs = this.#clock.now();
    for (let next = this.#queue.takeNext(nowMs); next !== null; next = this.#queue.takeNext(nowMs))
      this.#resumers.get(next.id)?.(next);
    if (this.#queue.heldCount > 0) {
      this.#stopTimer ??= this.#clock.after(CHECK_INTERVAL_MS, () => this.#onTimer());
    } else {
      this.#stopTimer?.();
      this.#stopTimer = null;
    }
  }

  #onTimer(): void {
    this.#stopTimer = null;
    this.#admit();
  }
}
