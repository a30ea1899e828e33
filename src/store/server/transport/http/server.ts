/**
 * Serves the HTTP requests that are not gRPC: probes, metrics, the web page and the JSON gateway. Both HTTP/1 and
 * HTTP/2 are supported, because curl, browsers and proxies choose HTTP/2 when TLS offers it.
 */
import type { Socket } from 'node:net';
import { countRefusal } from '../../../../runtimes/host/net/refusals.ts';
import type { Origin } from '../call.ts';
import { FRAMES_PER_TURN } from '../grpc/http2/connection.ts';
import type { Headers } from '../grpc/http2/headers.ts';
import type { Stream } from '../grpc/http2/stream.ts';
import type { MemoryAccount } from '../memory-budget.ts';
import type { HttpConnection, HttpConnections } from './connections.ts';
import { type Exchange, respond } from './exchange.ts';
import { Http1Server } from './http1.ts';
import { Http2Exchange } from './http2-exchange.ts';
import type { HttpRequest, HttpResponse, Site } from './site.ts';

/** Time limit for building a page and sending it. */
const PAGE_TIMEOUT_MS = 15_000;
/** Estimated memory overhead of one pending request. */
const REQUEST_BYTES = 4_096;
/** Estimated memory overhead of one piece of a body. */
const CHUNK_BYTES = 128;

/** Serves a request and returns true, or returns false to leave the request to the site. */
export type ExchangeHandler = (exchange: Exchange, url: URL) => boolean;

export class HttpServer {
  readonly #site: Site;
  readonly #gateway: ExchangeHandler | undefined;
  readonly #http1: Http1Server;

  constructor(site: Site, connections: HttpConnections, gateway?: ExchangeHandler) {
    this.#site = site;
    this.#gateway = gateway;
    this.#http1 = new Http1Server(connections, (exchange) => this.#route(exchange));
  }

  /** Serves an HTTP/1 connection. */
  serve(socket: Socket): void {
    this.#http1.serve(socket);
  }

  /** Serves an HTTP/2 request. */
  serveStream(stream: Stream, headers: Headers, account: MemoryAccount<HttpConnection>, origin: Origin): void {
    this.#route(new Http2Exchange(stream, headers, account, origin));
  }

  #route(exchange: Exchange): void {
    const url = URL.parse(exchange.target, 'http://member');
    if (url === null || !this.#gateway?.(exchange, url)) void this.#servePage(exchange, url);
  }

  async #servePage(exchange: Exchange, url: URL | null): Promise<void> {
    const { account } = exchange;
    let heldBytes = REQUEST_BYTES + exchange.headers.bytes;
    const timer = setTimeout(() => {
      countRefusal('http', 'tooSlow');
      exchange.cancel();
    }, PAGE_TIMEOUT_MS).unref();
    const closed = new AbortController();
    const onClosed = (): void => {
      closed.abort();
      clearTimeout(timer);
      account.hold(-heldBytes);
    };
    const arrived = Promise.withResolvers<void>();
    const { post } = this.#site;
    const isPost = exchange.method === 'POST' && post !== undefined && url !== null && post.accepts(url.pathname);
    const chunks: Buffer[] = [];
    let bodyBytes = 0;
    const onData = (bytes: Buffer): void => {
      bodyBytes += bytes.length;
      if (!isPost || exchange.isClosed || bodyBytes > post.bodyBytesMax) return;
      chunks.push(Buffer.from(bytes));
      heldBytes += bytes.length + CHUNK_BYTES;
      account.hold(bytes.length + CHUNK_BYTES);
    };
    exchange.listen({ onData, onEnd: arrived.resolve, onWritable() {}, onClosed });
    account.hold(heldBytes);
    // A tiny request can produce a large page, so the connection yields to the event loop after each one.
    account.connection.chargeWork(FRAMES_PER_TURN);
    await arrived.promise; // only then is the request known to be well-formed
    const posted = isPost ? { body: bodyBytes > post.bodyBytesMax ? null : Buffer.concat(chunks) } : null;
    const { status, body, headers } = await this.#renderPage(exchange, url, posted, closed.signal);
    if (exchange.isClosed) return;
    heldBytes += body.length;
    account.hold(body.length);
    const withType = { 'content-type': 'text/plain; charset=utf-8', ...headers };
    respond(exchange, status, Object.entries(withType), Buffer.from(body));
  }

  async #renderPage(
    { method, host, headers, isSecure, origin }: Exchange,
    url: URL | null,
    posted: Pick<HttpRequest, 'body'> | null,
    signal: AbortSignal,
  ): Promise<HttpResponse> {
    if (method !== 'GET' && method !== 'HEAD' && posted === null)
      return { status: 405, body: 'Method Not Allowed\n', headers: { allow: 'GET, HEAD' } };
    try {
      const header = (name: string): string | undefined => headers.get(name);
      const request = { method, host, authorization: header('authorization'), header, isSecure, origin, signal };
      const page = url && (await this.#site({ ...request, ...posted, url }));
      return page ?? { status: 404, body: '404 page not found\n' };
    } catch {
      return {
        status: 503,
        body: 'this member cannot serve the request right now: try another member, and check the log of this one\n',
      };
    }
  }
}
