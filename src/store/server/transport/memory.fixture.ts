/** An in-memory transport: calls go straight to a `MethodTable`, with no socket, HTTP/2 or gRPC framing. */

import type { Method } from '../../api/codec.ts';
import type { Failure, MethodTable } from './call.ts';
import { parseTimeoutMs } from './limits.ts';
import { MemoryCall, type ResponseSink } from './memory-call.ts';

/** Responses that the client may leave unread before the handler sees `needsDrain`. */
const UNREAD_MAX = 1;

/** The client's end of one call. */
export interface MemoryStream<Request, Response> {
  send(request: Request): void;
  /** Half-closes the call: no more requests follow. */
  finish(): void;
  cancel(): void;
  /** Resolves with the next response, or null once the call has ended with OK. Rejects with the `Failure` otherwise. */
  read(): Promise<Response | null>;
}

/** One client connection. */
export class MemoryClient {
  readonly #methods: MethodTable;
  readonly #headers: ReadonlyMap<string, string>;

  constructor(methods: MethodTable, headers: Readonly<Record<string, string>> = {}) {
    this.#methods = methods;
    this.#headers = new Map(Object.entries(headers));
  }

  open<Request, Response>(method: Method<Request, Response>): MemoryStream<Request, Response> {
    const responses = new ResponseQueue();
    const call = new MemoryCall(this, this.#headers, responses);
    const timeout = this.#headers.get('grpc-timeout');
    if (timeout !== undefined) Object.assign(call, { timeoutMs: parseTimeoutMs(timeout) });
    responses.onDrain = () => call.onDrain();
    this.#methods.dispatch(method.path, call);
    return {
      send: (request) => call.receive(method.request.encode(request)),
      finish: () => call.onEnd(),
      cancel: () => call.end(),
      read: async () => {
        const message = await responses.read();
        return message && method.response.decode(message);
      },
    };
  }

  /** Starts a unary or server-streaming call. */
  request<Request, Response>(method: Method<Request, Response>, request: Request): MemoryStream<Request, Response> {
    const stream = this.open(method);
    stream.send(request);
    stream.finish();
    return stream;
  }
}

/** Queues the responses of one call until the client reads them. */
class ResponseQueue implements ResponseSink {
  onDrain: () => void = () => undefined;
  readonly #unread: Uint8Array[] = [];
  #result: Failure | 'ok' | null = null;
  #changed = Promise.withResolvers<void>();

  get needsDrain(): boolean {
    return this.#unread.length >= UNREAD_MAX;
  }

  async read(): Promise<Uint8Array | null> {
    while (this.#unread.length === 0 && this.#result === null) {
      this.#changed = Promise.withResolvers();
      await this.#changed.promise;
    }
    const message = this.#unread.shift();
    if (message === undefined && this.#result !== 'ok') throw this.#result;
    if (!this.needsDrain && this.#result === null) this.onDrain();
    return message ?? null;
  }

  write(message: Uint8Array): void {
    this.#unread.push(message);
    this.#changed.resolve();
  }

  end(failure: Failure | null): void {
    this.#result = failure ?? 'ok';
    this.#changed.resolve();
  }
}
