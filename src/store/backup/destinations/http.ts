/** Sends one HTTP request, and reads the whole response. Unlike `fetch`, it follows no redirect and decodes no content. */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import type { LookupFunction } from 'node:net';
import { lookUpOrRecall } from './lookup.ts';

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | undefined;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | string[] | undefined>>;
  readonly body: Buffer;
}

/** A request that exceeds one fails with the code `ETIMEDOUT`. Both grow by the time for sending the request's body. */
interface Limits {
  /** Until the response begins, or null for no limit. It does not limit a download, whose size is not known before. */
  readonly responseMs: number | null;
  /** While no byte moves. */
  readonly silenceMs: number;
}

/** A request may take this many times its `silenceMs` in all, so that one that trickles ends too. */
const TOTAL_TIMEOUT_FACTOR = 40;
/** 2 Mbit/s. */
const SLOW_LINK_BYTES_PER_MS = 250;

/** The time that a body takes on a slow link. An upload seems silent meanwhile, because buffers on its way hold it. */
export function transferMs(body: Uint8Array | undefined): number {
  return Math.ceil((body?.length ?? 0) / SLOW_LINK_BYTES_PER_MS);
}

export interface ExchangeObserver {
  /** The server is being asked: the name lookup has ended, or none was needed. */
  onRequest(): void;
  /** The response has begun. */
  onResponse(): void;
}

/** The connection is kept for the next request, and then keeps no process alive. */
export function exchange(
  request: HttpRequest,
  limits: Limits,
  signal: AbortSignal,
  observer: ExchangeObserver | null,
): Promise<HttpResponse> {
  const { method, url, headers, body } = request;
  const { responseMs, silenceMs } = limits;
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
  const send = url.protocol === 'https:' ? httpsRequest : httpRequest;
  const sendingMs = transferMs(body);
  let isLookingUp = false;
  const lookup: LookupFunction = (name, options, callback) => {
    isLookingUp = true;
    lookUpOrRecall(name, options, (...result) => {
      observer?.onRequest();
      callback(...result);
    });
  };
  const outgoing = send(url, { method, headers, signal, lookup, timeout: silenceMs + sendingMs });
  if (!isLookingUp) observer?.onRequest();
  const timeOut = (): void => {
    const error = Object.assign(new Error('timed out'), { code: 'ETIMEDOUT' });
    reject(error);
    outgoing.destroy(error);
  };
  const responseTimer = responseMs === null ? undefined : setTimeout(timeOut, responseMs + sendingMs);
  const totalTimer = setTimeout(timeOut, TOTAL_TIMEOUT_FACTOR * silenceMs + sendingMs);
  outgoing.on('timeout', timeOut);
  outgoing.on('error', reject);
  outgoing.on('response', (incoming) => {
    clearTimeout(responseTimer);
    observer?.onResponse();
    const head = { status: incoming.statusCode ?? 0, headers: incoming.headers };
    // `buffer` of node:stream/consumers goes through a Blob, which costs a restore's many small requests more.
    const chunks: Buffer[] = [];
    incoming.on('data', (chunk: Buffer) => chunks.push(chunk));
    incoming.on('end', () => resolve({ ...head, body: Buffer.concat(chunks) }));
    incoming.on('error', reject);
  });
  outgoing.end(body);
  return promise.finally(() => {
    clearTimeout(responseTimer);
    clearTimeout(totalTimer);
    if (!outgoing.writableFinished) outgoing.destroy(); // the server has responded early, and may never read the rest
  });
}
