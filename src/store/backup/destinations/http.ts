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

/**
 * Timeouts of a request, which fails with the code `ETIMEDOUT` if it exceeds either. Both are extended by the time to
 * send its body.
 */
interface Limits {
  /**
   * Timeout until the response begins, or null for none. It does not limit a download, whose size is not known in
   * advance.
   */
  readonly responseMs: number | null;
  /** Idle timeout: the longest time in which no byte is sent or received. */
  readonly silenceMs: number;
}

/** A request's total timeout as a multiple of its `silenceMs`, so that a trickling transfer also ends. */
const TOTAL_TIMEOUT_FACTOR = 40;
/** Assumed speed of a slow link: 2 Mbit/s. */
const SLOW_LINK_BYTES_PER_MS = 250;

/**
 * Returns the time to send a body over a slow link. An upload looks idle for that long, because network buffers absorb
 * it.
 */
export function transferMs(body: Uint8Array | undefined): number {
  return Math.ceil((body?.length ?? 0) / SLOW_LINK_BYTES_PER_MS);
}

export interface ExchangeObserver {
  /** Called when the request starts: after the DNS lookup, or at once if none is needed. */
  onRequest(): void;
  /** Called when the response begins. */
  onResponse(): void;
}

/**
 * Sends a request, and reads the whole response. The connection is kept for reuse, and keeps no process alive while it
 * is idle.
 */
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
    // Collect the chunks by hand. `buffer` of node:stream/consumers goes through a Blob, which slows a restore's many
    // small requests.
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
