/** Decodes the calls that clients make to the simulated store. Handshakes, views and pings are left out. */
import { decode } from '../../../kernel/data/decode.ts';
import type { NativeReply, ToClient, ToMember } from '../../api/calls/native-messages.ts';
import type { QueueAddress } from '../../api/calls/queue-messages.ts';
import { decodeHello, decodeToDispatcher, decodeToWorker } from '../../api/calls/queue-wire.ts';
import { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { kvService } from '../../api/kv_pb.ts';
import { leaseService } from '../../api/lease_pb.ts';
import { nativeService } from '../../api/native_pb.ts';
import { WatchRequest, WatchResponse, watchService } from '../../api/watch_pb.ts';
import type { ClientFrame, ServerFrame } from '../grpc-transport.ts';
import { contentOfAnswer, contentOfHello, contentOfJobs, contentOfNotice, UnansweredCalls } from './queue-content.ts';
import {
  contentOfFailure,
  contentOfRequest,
  contentOfResponse,
  contentOfText,
  contentOfWatch,
  contentOfWatchEvents,
  OK,
} from './store-content.ts';
import type { Content, Transfer } from './transfer.ts';

type Route = Pick<Transfer, 'from' | 'to' | 'sentIn' | 'receivedIn'>;

interface Decoder<T> {
  decode(bytes: Uint8Array): T;
}

/** The gRPC methods whose messages are those of the native protocol. */
const METHODS: readonly {
  readonly path: string;
  readonly request: Decoder<StoreRequest>;
  readonly response: Decoder<StoreResponse>;
}[] = [
  kvService.range,
  kvService.put,
  kvService.deleteRange,
  kvService.txn,
  nativeService.increment,
  nativeService.numericTxn,
  leaseService.leaseGrant,
  leaseService.leaseRevoke,
  leaseService.leaseKeepAlive,
];

/** A worker's stream to a dispatcher. */
interface Stream {
  readonly queue: QueueAddress;
  readonly unanswered: UnansweredCalls<string>;
}

export class StoreCalls {
  readonly transfers: Transfer[] = [];
  /** The latest request by connection and call. */
  readonly #requests = new Map<string, Transfer>();
  /** The path of each gRPC call, by connection and call. */
  readonly #paths = new Map<string, string>();
  /** The workers' queue streams, by connection and stream id. */
  readonly #streams = new Map<string, Stream>();

  /** Adds a data packet. Packets must be added in the order in which they were sent. */
  add(connection: string, bytes: Uint8Array, route: Route): void {
    const frame = decode(bytes) as ClientFrame | ServerFrame | (ToMember | ToClient)[];
    if (!Array.isArray(frame)) return this.#addGrpc(connection, frame, route);
    for (const message of frame) this.#addNative(connection, message, route);
  }

  #addNative(connection: string, message: ToMember | ToClient, route: Route): void {
    switch (message[0]) {
      case 'execute':
        return this.#request(
          `${connection} ${message[1]} ${message[2]}`,
          contentOfRequest(StoreRequest.decode(message[4])),
          route,
        );
      case 'read':
        return this.#request(`${connection} ${message[1]}`, contentOfRequest(StoreRequest.decode(message[2])), route);
      case 'reply':
        return this.#respond(`${connection} ${message[1]} ${message[2]}`, contentOfReply(message[3]), route);
      case 'readReply':
        return this.#respond(`${connection} ${message[1]}`, contentOfReply(message[2]), route);
      case 'other': {
        const [, refusal] = message;
        if (refusal.type !== 'refused') return;
        const command = `${connection} ${refusal.session} ${refusal.of}`;
        const call = this.#requests.has(command) ? command : `${connection} ${refusal.of}`;
        return this.#respond(call, contentOfFailure(refusal.reason), route);
      }
      case 'openQueue':
        return this.#addHello(`${connection} ${message[1]}`, message[2], route);
      case 'toDispatcher':
        return this.#addToDispatcher(`${connection} ${message[1]}`, message[2], route);
      case 'toWorker':
        return this.#addToWorker(`${connection} ${message[1]}`, message[2], route);
      default:
        return;
    }
  }

  #addHello(id: string, bytes: Uint8Array, route: Route): void {
    const { queue } = decodeHello(bytes);
    this.#streams.set(id, { queue, unanswered: new UnansweredCalls() });
    this.transfers.push({ ...route, ...contentOfHello(queue), role: 'message' });
  }

  #addToDispatcher(id: string, bytes: Uint8Array, route: Route): void {
    const [stream, message] = [this.#streams.get(id), decodeToDispatcher(bytes)];
    if (stream === undefined || message.completions.length === 0) return;
    const call = `${id} completion ${this.transfers.length}`;
    stream.unanswered.add(message, call);
    this.#request(call, contentOfJobs('complete', stream.queue, message.completions), route);
  }

  #addToWorker(id: string, bytes: Uint8Array, route: Route): void {
    const [stream, message] = [this.#streams.get(id), decodeToWorker(bytes, ([, text]) => new Error(text))];
    if (stream === undefined || message.type === 'shardLeader') return;
    for (const call of stream.unanswered.takeAnswered(message)) this.#respond(call, contentOfAnswer(message), route);
    const notice = contentOfNotice(stream.queue, message);
    if (notice !== null) this.transfers.push({ ...route, ...notice, role: 'message' });
  }

  #addGrpc(connection: string, frame: ClientFrame | ServerFrame, route: Route): void {
    if (frame.type !== 'call' && frame.type !== 'response') return;
    const call = `${connection} ${frame.id}`;
    if (frame.type === 'call') this.#paths.set(call, frame.request.path);
    const path = this.#paths.get(call) ?? '';
    const method = METHODS.find((each) => each.path === path);
    const isWatch = path === watchService.watch.path;
    if (frame.type === 'call') {
      const { body } = frame.request;
      if (method !== undefined) return this.#request(call, contentOfRequest(method.request.decode(body)), route);
      const watch = isWatch ? WatchRequest.decode(body) : null;
      return this.#request(call, watch?.type === 'create' ? contentOfWatch(watch) : contentOfText(path), route);
    }
    const { response } = frame;
    if (response.type === 'end') {
      if (response.failure !== null) this.#respond(call, contentOfFailure(response.failure.details), route);
      return;
    }
    const events = isWatch ? WatchResponse.decode(response.body).events : [];
    if (events.length === 0) {
      return this.#respond(call, method ? contentOfResponse(method.response.decode(response.body)) : OK, route);
    }
    this.transfers.push({ ...route, ...contentOfWatchEvents(events), role: 'message' });
  }

  #request(call: string, content: Content, route: Route): void {
    const request: Transfer = { ...route, ...content, role: 'request' };
    this.#requests.set(call, request);
    this.transfers.push(request);
  }

  #respond(call: string, content: Content, route: Route): void {
    const request = this.#requests.get(call);
    // Let a response replace an earlier error, because an indefinite error may be followed by the real reply.
    if (request === undefined || (request.response !== undefined && !request.response.isError)) return;
    request.response = { ...route, ...content, role: 'response' };
    this.transfers.push(request.response);
  }
}

function contentOfReply(reply: NativeReply): Content {
  return reply instanceof Uint8Array ? contentOfResponse(StoreResponse.decode(reply)) : OK;
}
