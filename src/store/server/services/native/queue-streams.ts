/** The streams between the workers of one native connection and this member's dispatchers. */
import { notExecuted, OverloadedError } from '../../../api/calls/errors.ts';
import { QUEUE_STREAMS_MAX, type ToQueue } from '../../../api/calls/native-messages.ts';
import type { QueueStream, ToWorker } from '../../../api/calls/queue-messages.ts';
import {
  decodeHello,
  decodeToDispatcher,
  encodeToWorker,
  QUEUE_MESSAGE_BYTES_MAX,
  type ShardLeader,
} from '../../../api/calls/queue-wire.ts';
import type { StoreRefusal, StoreRequest } from '../../../api/command_pb.ts';
import type { Member } from '../../api.ts';
import { pauseKey, type QueueHost, requiredAccess } from '../../queues/queue-host.ts';
import type { NativeLink } from '../../transport/native/link.ts';
import { countAuthRefusal } from '../auth/authenticator.ts';
import type { NativeLogin } from './login.ts';

/**
 * Limit on the memory of one connection's worker hellos and unacknowledged job completions, which pile up while the
 * store is full.
 */
const HELD_BYTES_MAX = 32 * 1024 * 1024;
/** The memory that a decoded completion takes besides its text. */
const COMPLETION_OVERHEAD_BYTES = 128;

interface Stream {
  readonly id: number;
  readonly access: StoreRequest;
  readonly pauseKey: Uint8Array;
  /** This stream's share of the bytes that count against `HELD_BYTES_MAX`. */
  heldBytes: number;
  /** The size of each unacknowledged job completion, oldest first. */
  readonly completionSizes: number[];
  /** Null unless the worker is attached to its dispatcher. */
  attached: QueueStream | null;
  /** The leader of the queue's shard, as last reported to the client. */
  shardLeader: string | null;
}

export class QueueStreams {
  readonly #member: Member;
  readonly #host: QueueHost;
  readonly #login: NativeLogin;
  readonly #connection: NativeLink;
  readonly #streams = new Map<number, Stream>();
  #heldBytes = 0;

  constructor(member: Member, host: QueueHost, login: NativeLogin, connection: NativeLink) {
    this.#member = member;
    this.#host = host;
    this.#login = login;
    this.#connection = connection;
  }

  /** @throws Error  if no correct client would send the message */
  onMessage(message: ToQueue): void {
    // The stream is missing if it ended while the message was in flight.
    const stream = this.#streams.get(message[1]);
    switch (message[0]) {
      case 'openQueue':
        if (stream !== undefined || this.#streams.size >= QUEUE_STREAMS_MAX)
          throw new Error(`native client opened stream ${message[1]} twice, or more than ${QUEUE_STREAMS_MAX} streams`);
        return this.#open(message[1], message[2]);
      case 'toDispatcher':
        return stream && this.#onWorker(stream, message[2]);
      case 'closeQueue':
        return stream && this.#remove(stream);
      default:
        return message satisfies never;
    }
  }

  /**
   * Rechecks permissions and reports shard leader changes. An idle stream would otherwise never have its permissions
   * checked.
   */
  onSecond(): void {
    for (const stream of this.#streams.values()) {
      if (stream.attached === null) continue;
      if (this.#refusal(stream) === null) this.#reportShardLeader(stream);
      else void this.#refuse(stream);
    }
  }

  /** Removes all streams without notifying the client, which ends its side when the connection closes. */
  close(): void {
    for (const stream of this.#streams.values()) this.#remove(stream);
  }

  #open(id: number, bytes: Uint8Array): void {
    const { queue, hello } = decodeHello(bytes);
    const stream: Stream = {
      id,
      access: requiredAccess(queue),
      pauseKey: pauseKey(queue),
      heldBytes: 0,
      completionSizes: [],
      attached: null,
      shardLeader: null,
    };
    this.#streams.set(id, stream);
    this.#hold(stream, bytes.length);
    if (this.#heldBytes > HELD_BYTES_MAX)
      return this.#end(stream, new OverloadedError("this client's workers have too many running jobs"));
    if (this.#refusal(stream) !== null) return void this.#refuse(stream);
    stream.attached = this.#host.attach(queue, hello, {
      isLocal: false,
      send: (message) => this.#onDispatcher(stream, message),
      refusal: () => this.#refusal(stream),
    });
    this.#reportShardLeader(stream);
  }

  #onWorker(stream: Stream, bytes: Uint8Array): void {
    const message = decodeToDispatcher(bytes);
    const count = message.completions.length;
    const size = COMPLETION_OVERHEAD_BYTES + Math.ceil(bytes.length / Math.max(1, count));
    for (let index = 0; index < count; index += 1) stream.completionSizes.push(size);
    this.#hold(stream, count * size);
    if (this.#heldBytes <= HELD_BYTES_MAX) stream.attached?.send(message);
    else this.#end(stream, null); // over the limit: the worker falls back to writing its completions itself
  }

  #onDispatcher(stream: Stream, message: ToWorker): void {
    if (stream.attached === null) return;
    // Recheck permissions: a dispatcher step that began before they were revoked may have claimed a job that was added
    // afterwards.
    if (this.#refusal(stream) !== null) return void this.#refuse(stream);
    if (message.type === 'end') return this.#end(stream, message.error);
    if (message.type === 'step')
      for (const size of stream.completionSizes.splice(0, message.completed)) this.#hold(stream, -size);
    this.#send(stream, message);
  }

  #hold(stream: Stream, bytes: number): void {
    stream.heldBytes += bytes;
    this.#heldBytes += bytes;
  }

  #refusal({ access }: Stream): StoreRefusal | null {
    return this.#login.authorize(access);
  }

  /**
   * Ends a stream for lack of permission. That stops the worker, and this member's user list may be stale, so it
   * catches up and checks again first.
   */
  async #refuse(stream: Stream): Promise<void> {
    detach(stream);
    const isUpToDate = await this.#member.catchUp();
    if (this.#streams.get(stream.id) !== stream) return;
    if (!isUpToDate) return this.#end(stream, notExecuted('no leader has confirmed the permissions of this user'));
    const refusal = this.#refusal(stream);
    const error = refusal && Object.assign(new Error(refusal.message), countAuthRefusal('native', refusal));
    this.#end(stream, error);
  }

  #reportShardLeader(stream: Stream): void {
    const leader = this.#member.shardLeaderOf(stream.pauseKey);
    if (leader === null || leader === stream.shardLeader) return;
    stream.shardLeader = leader;
    this.#send(stream, { type: 'shardLeader', member: leader });
  }

  #end(stream: Stream, error: unknown): void {
    this.#remove(stream);
    this.#send(stream, { type: 'end', error });
  }

  #send(stream: Stream, message: ToWorker | ShardLeader): void {
    const bytes = encodeToWorker(message);
    if (bytes.length <= QUEUE_MESSAGE_BYTES_MAX) this.#connection.send(['toWorker', stream.id, bytes]);
    else this.#end(stream, null); // too large: the worker falls back to reading its claimed jobs over gRPC
  }

  #remove(stream: Stream): void {
    this.#streams.delete(stream.id);
    this.#hold(stream, -stream.heldBytes);
    detach(stream);
  }
}

function detach(stream: Stream): void {
  const { attached } = stream;
  stream.attached = null;
  attached?.close();
}
