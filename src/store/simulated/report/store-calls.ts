/** Decodes the calls that clients make to the simulated store. Handshakes, views and pings are left out. */
import { decode } from '../../../kernel/data/decode.ts';
import { toByteString } from '../../api/byte-string.ts';
import { describeKey } from '../../api/calls/describe-key.ts';
import type { NativeReply, ToClient, ToMember } from '../../api/calls/native-messages.ts';
import { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { kvService } from '../../api/kv_pb.ts';
import { leaseService } from '../../api/lease_pb.ts';
import { nativeService } from '../../api/native_pb.ts';
import { WatchRequest, WatchResponse, watchService } from '../../api/watch_pb.ts';
import { isAddition } from '../../machine/txn/numbers.ts';
import type { ClientFrame, ServerFrame } from '../grpc-transport.ts';
import { asLabel, type Content, previewBytes, shorten, type Transfer } from './transfer.ts';

type Route = Pick<Transfer, 'from' | 'to' | 'sentIn' | 'receivedIn'>;

/** A few words for the result of a call, or why the call failed. */
type Outcome = string | { readonly error: string };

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

const VALUE_LENGTH_MAX = 40;
const TEXT_LENGTH_MAX = 100;

export class StoreCalls {
  readonly transfers: Transfer[] = [];
  /** The latest request by connection and call. */
  readonly #requests = new Map<string, Transfer>();
  /** The path of each gRPC call, by connection and call. */
  readonly #paths = new Map<string, string>();

  /** Adds a data packet. Packets must be added in the order in which they were sent. */
  add(connection: string, bytes: Uint8Array, route: Route): void {
    const frame = decode(bytes) as ClientFrame | ServerFrame | (ToMember | ToClient)[];
    if (!Array.isArray(frame)) return this.#addGrpc(connection, frame, route);
    for (const message of frame) this.#addNative(connection, message, route);
  }

  #addNative(connection: string, message: ToMember | ToClient, route: Route): void {
    switch (message[0]) {
      case 'execute':
        return this.#request(`${connection} ${message[1]} ${message[2]}`, ofRequest(message[4], StoreRequest), route);
      case 'read':
        return this.#request(`${connection} ${message[1]}`, ofRequest(message[2], StoreRequest), route);
      case 'reply':
        return this.#respond(`${connection} ${message[1]} ${message[2]}`, describeReply(message[3]), route);
      case 'readReply':
        return this.#respond(`${connection} ${message[1]}`, describeReply(message[2]), route);
      case 'other': {
        const [, refusal] = message;
        if (refusal.type !== 'refused') return;
        const command = `${connection} ${refusal.session} ${refusal.of}`;
        const call = this.#requests.has(command) ? command : `${connection} ${refusal.of}`;
        return this.#respond(call, { error: refusal.reason }, route);
      }
      default:
        return;
    }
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
      if (method !== undefined) return this.#request(call, ofRequest(body, method.request), route);
      const watch = isWatch ? WatchRequest.decode(body) : null;
      return this.#request(call, plain(watch?.type === 'create' ? `watch ${keysOf(watch)}` : path), route);
    }
    const { response } = frame;
    if (response.type === 'end') {
      if (response.failure !== null) this.#respond(call, { error: response.failure.details }, route);
      return;
    }
    const events = isWatch ? WatchResponse.decode(response.body).events : [];
    if (events.length === 0) {
      return this.#respond(call, method ? describeResponse(method.response.decode(response.body)) : 'ok', route);
    }
    const changes = events.map(({ type, kv }) => `${type} ${kv === null ? '' : keysOf(kv)}`);
    this.transfers.push({ ...route, ...plain(`watch event: ${changes.join(', ')}`, 'watch event'), role: 'message' });
  }

  #request(call: string, content: Content, route: Route): void {
    const request: Transfer = { ...route, ...content, role: 'request' };
    this.#requests.set(call, request);
    this.transfers.push(request);
  }

  #respond(call: string, outcome: Outcome, route: Route): void {
    const request = this.#requests.get(call);
    // A refusal that is not definite may be followed by the reply.
    if (request === undefined || (request.response !== undefined && !request.response.isError)) return;
    const isError = typeof outcome !== 'string';
    const text = isError ? `failed: ${outcome.error}` : outcome;
    request.response = { ...route, ...plain(text), role: 'response', isError };
    this.transfers.push(request.response);
  }
}

function plain(text: string, title: string = text): Content {
  const label = asLabel(title);
  return { label, text: shorten(text, TEXT_LENGTH_MAX), details: label === text ? {} : { text: shorten(text, 1_000) } };
}

function ofRequest(bytes: Uint8Array, decoder: Decoder<StoreRequest>): Content {
  const request = decoder.decode(bytes);
  return plain(describeRequest(request), titleOf(request));
}

function describeRequest(request: StoreRequest): string {
  if (request.type === 'put') {
    const value = previewBytes(request.value, VALUE_LENGTH_MAX);
    return isAddition(request) ? `add ${value} to ${keysOf(request)}` : `put ${keysOf(request)} = ${value}`;
  }
  if (request.type === 'txn') {
    return `txn [${(request.success.length > 0 ? request.success : request.failure).map(describeRequest).join(', ')}]`;
  }
  return titleOf(request);
}

function titleOf(request: StoreRequest): string {
  if (!('key' in request)) return request.type;
  return `${request.type === 'range' && request.end.length === 0 ? 'get' : request.type} ${keysOf(request)}`;
}

function keysOf({ key, end }: { readonly key: Uint8Array; readonly end?: Uint8Array }): string {
  return `${describeKey(toByteString(key))}${end !== undefined && end.length > 0 ? '…' : ''}`;
}

function describeReply(reply: NativeReply): Outcome {
  return reply instanceof Uint8Array ? describeResponse(StoreResponse.decode(reply)) : 'ok';
}

function describeResponse(response: StoreResponse): Outcome {
  switch (response.type) {
    case 'refused':
      return { error: response.message };
    case 'range': {
      const [first, second] = response.kvs;
      if (first === undefined) return response.count > 0 ? `count ${response.count}` : 'no keys';
      if (second !== undefined) return `${response.kvs.length} keys`;
      return first.value.length > 0 ? previewBytes(first.value, VALUE_LENGTH_MAX) : '1 key';
    }
    case 'txn':
      return response.succeeded ? 'ok' : 'comparison failed';
    case 'increment':
      return String(response.value);
    case 'leaseKeepAlive':
      return response.ttlSeconds > 0 ? 'ok' : 'expired';
    default:
      return 'ok';
  }
}
