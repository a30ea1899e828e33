/**
 * Manages the streams between a native client's workers and the dispatchers on members. A stream is bound to one
 * connection, which drops none of its messages, and ends with that connection. A stream is moved by ending it, after
 * which its worker opens another.
 */
import { type Address, address } from '../../../kernel/address.ts';
import { toByteString } from '../../api/byte-string.ts';
import { NoLeaderError, notExecuted } from '../../api/calls/errors.ts';
import { QUEUE_STREAMS_MAX, type View } from '../../api/calls/native-messages.ts';
import type { QueueAddress, QueueStream, ToDispatcher, ToWorker, WorkerHello } from '../../api/calls/queue-messages.ts';
import {
  decodeToWorker,
  encodeHello,
  encodeToDispatcher,
  QUEUE_MESSAGE_BYTES_MAX,
  type WireError,
} from '../../api/calls/queue-wire.ts';
import { StoreErrorCode } from '../../api/command_pb.ts';
import type { Clock } from '../kv/clock.ts';
import { RefusedError, UnknownOutcomeError } from '../kv/errors.ts';
import { isUnanswered } from '../kv/outage-errors.ts';
import type { Links, NativeChannel } from './links.ts';
import { QueuePlacement } from './queue-placement.ts';

/**
 * Minimum time between moves of a queue's streams, so that members that name each other as leader do not cause
 * flapping.
 */
export const STAY_MS = 5_000;

interface Stream {
  readonly id: number;
  /** The queue's whole prefix, as a byte string. */
  readonly queue: string;
  readonly member: Address;
  readonly channel: NativeChannel;
  /** `Links.renewals` when the stream was opened. */
  readonly renewals: number;
  /** The worker's callback. Null once the worker has closed the stream, or has received its `end` message. */
  onMessage: ((message: ToWorker) => void) | null;
  /** The leader of the queue's shard. Null until a member of a sharded store has reported it. */
  shardLeader: Address | null;
}

interface Move {
  readonly shardLeader: Address;
  readonly atMs: number;
}

type QueueLinks = Pick<Links, 'protocol' | 'reachable' | 'renewals' | 'renew' | 'channelTo'>;

export class QueueStreams {
  readonly #links: QueueLinks;
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #placement: QueuePlacement;
  readonly #streams = new Map<number, Stream>();
  /** Each queue's latest move to its shard's leader, if that was within the last `STAY_MS`. */
  readonly #moves = new Map<string, Move>();
  #lastId = 0;

  constructor(links: QueueLinks, clock: Pick<Clock, 'now' | 'after'>) {
    this.#links = links;
    this.#clock = clock;
    this.#placement = new QueuePlacement(clock);
  }

  /** See `Backend.openQueue`. */
  open(at: QueueAddress, hello: WorkerHello, onMessage: (message: ToWorker) => void): QueueStream | null {
    if (this.#links.protocol !== 'native' || this.#placement.needsOwnDispatcher) return null;
    const bytes = encodeHello(at, hello);
    if (bytes.length > QUEUE_MESSAGE_BYTES_MAX || this.#streams.size >= QUEUE_STREAMS_MAX) return null;
    const queue = toByteString(at.namespace) + at.prefix;
    const member = this.#placement.choose(this.#moves.get(queue)?.shardLeader ?? null);
    const channel = member === undefined ? null : this.#links.channelTo(member);
    if (member === undefined || channel === null) {
      // Fail the stream instead of returning null, which would make the worker keep its own dispatcher even after the
      // members are back.
      const cancel = this.#clock.after(0, () => onMessage({ type: 'end', error: new NoLeaderError() }));
      return { send: () => {}, close: cancel };
    }
    this.#lastId += 1;
    const { renewals } = this.#links;
    const stream: Stream = { id: this.#lastId, queue, member, channel, renewals, onMessage, shardLeader: null };
    this.#streams.set(stream.id, stream);
    channel.send(['openQueue', stream.id, bytes]);
    return {
      send: (message) => this.#send(stream, message),
      close: () => {
        stream.onMessage = null;
        this.#remove(stream);
      },
    };
  }

  receive(id: number, bytes: Uint8Array): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    const message = decodeToWorker(bytes, toError);
    if (message.type === 'end') return this.#onEnd(stream, message.error);
    if (message.type !== 'shardLeader') return stream.onMessage?.(message);
    stream.shardLeader = address(message.member);
    this.#moveIfBetter(stream);
  }

  onView(member: Address, view: View): void {
    this.#placement.onView(member, view);
    for (const [queue, { atMs }] of this.#moves) if (this.#clock.now() - atMs >= STAY_MS) this.#moves.delete(queue);
    for (const stream of this.#streams.values()) this.#moveIfBetter(stream);
  }

  onLinksChanged(): void {
    this.#placement.setMembers(this.#links.reachable);
  }

  onClosed(channel: NativeChannel): void {
    for (const stream of this.#streams.values()) {
      if (stream.channel !== channel) continue;
      this.#streams.delete(stream.id);
      this.#end(stream, new UnknownOutcomeError(`the connection to member ${stream.member} was lost`));
    }
  }

  #send(stream: Stream, message: ToDispatcher): void {
    if (!this.#streams.has(stream.id)) return;
    const bytes = encodeToDispatcher(message);
    if (bytes.length <= QUEUE_MESSAGE_BYTES_MAX) return stream.channel.send(['toDispatcher', stream.id, bytes]);
    this.#remove(stream);
    this.#clock.after(0, () => this.#end(stream, null)); // the worker then writes these completions itself
  }

  #onEnd(stream: Stream, error: unknown): void {
    this.#streams.delete(stream.id);
    if (isUnanswered(error)) this.#placement.onFailed(stream.member);
    const logsInAgain = error instanceof RefusedError && this.#links.renew(error.code, stream.renewals);
    this.#end(stream, logsInAgain ? null : error);
  }

  #moveIfBetter(stream: Stream): void {
    const { member, queue, shardLeader } = stream;
    const lastMove = this.#moves.get(queue);
    const preferred = lastMove?.shardLeader ?? shardLeader;
    if (!this.#placement.shouldLeave(member, preferred)) return;
    if (lastMove === undefined && shardLeader !== null)
      this.#moves.set(queue, { shardLeader, atMs: this.#clock.now() });
    this.#end(stream, null);
  }

  #end(stream: Stream, error: unknown): void {
    const { onMessage } = stream;
    stream.onMessage = null;
    this.#remove(stream);
    onMessage?.({ type: 'end', error });
  }

  #remove({ id, channel }: Stream): void {
    if (this.#streams.delete(id)) channel.send(['closeQueue', id]);
  }
}

/**
 * Converts a dispatcher's error to the error that the worker's own call would have thrown. `closed` becomes
 * `unavailable`, because the worker's store is still open.
 */
function toError([code, text]: WireError): Error {
  if (code === 'unavailable' || code === 'closed') return notExecuted(text);
  if (code === 'unknownOutcome' || code === 'answerGone') return new UnknownOutcomeError(text);
  const refusal = StoreErrorCode.find((known) => known === code);
  return refusal === undefined ? new Error(text) : new RefusedError(refusal, text);
}
