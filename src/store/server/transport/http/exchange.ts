import type { HeaderList, Origin } from '../call.ts';
import type { StreamListener } from '../grpc/http2/stream.ts';
import type { MemoryAccount } from '../memory-budget.ts';
import type { HttpConnection } from './connections.ts';

/** One HTTP request and its response, in either version of HTTP. */
export interface Exchange {
  readonly method: string;
  /** The request's path and query. */
  readonly target: string;
  /** The `Host` header, or `:authority` in HTTP/2. */
  readonly host: string | undefined;
  /** The request headers by lower-case name, and their size in memory. */
  readonly headers: ReadonlyMap<string, string> & { readonly bytes: number };
  /** Whether the client used `https`. */
  readonly isSecure: boolean;
  readonly origin: Origin;
  readonly account: MemoryAccount<HttpConnection>;
  /** True once the response was sent, the client cancelled, or the connection was lost. */
  readonly isClosed: boolean;
  /** True while too many response bytes are unsent. The listener's `onWritable` signals the end of that. */
  readonly needsDrain: boolean;
  readonly unsentBytes: number;

  /** Must be called in the same tick in which the exchange was handed over. Without a listener the body is dropped. */
  listen(listener: StreamListener): void;
  sendHeaders(status: number, headers: HeaderList): void;
  /** Sends part of the body. In HTTP/1.1 without `content-length`, each call sends one chunk. */
  write(bytes: Uint8Array): void;
  /** Makes one HTTP/1.1 chunk of the next `length` bytes, however many writes they take. */
  beginChunk?(length: number): void;
  end(): void;
  /** Drops a response that the client does not read. The client sees that it is incomplete. */
  cancel(): void;
}

/** Sends a whole response. */
export function respond(exchange: Exchange, status: number, headers: HeaderList, body: Uint8Array): void {
  exchange.sendHeaders(status, [...headers, ['content-length', String(body.length)]]);
  if (exchange.method !== 'HEAD') exchange.write(body);
  exchange.end();
}

/** Every response has these headers. */
export const COMMON_HEADERS: HeaderList = [
  ['cache-control', 'no-store'],
  ['x-content-type-options', 'nosniff'],
];
