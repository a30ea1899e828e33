/** Sends one HTTP request, and reads the whole response. Unlike `fetch`, it follows no redirect and decodes no content. */
import { request as httpRequest } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { buffer } from 'node:stream/consumers';
import { isError } from '../../../runtimes/host/disk.ts';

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

/** A request may take this many times its `silenceMsMax` in all, so that one that trickles ends too. */
const TOTAL_TIMEOUT_FACTOR = 40;

/**
 * The request may be sent twice. Its connection is kept for the next one, and then keeps no process alive.
 * @param silenceMsMax  the request fails with the code `ETIMEDOUT` once no byte has moved for this long
 */
export function exchange(request: HttpRequest, silenceMsMax: number, signal: AbortSignal): Promise<HttpResponse> {
  const { method, url, headers, body } = request;
  const { promise, resolve, reject } = Promise.withResolvers<HttpResponse>();
  const send = url.protocol === 'https:' ? httpsRequest : httpRequest;
  const outgoing = send(url, { method, headers, signal, timeout: silenceMsMax });
  const timeOut = (): void => {
    const error = Object.assign(new Error('timed out'), { code: 'ETIMEDOUT' });
    reject(error);
    outgoing.destroy(error);
  };
  const deadline = setTimeout(timeOut, TOTAL_TIMEOUT_FACTOR * silenceMsMax);
  let hasResponse = false;
  outgoing.on('timeout', timeOut);
  outgoing.on('error', (error) => {
    // A server may close an idle connection just as it is used again.
    const isClosed = isError(error, 'ECONNRESET') || isError(error, 'EPIPE');
    if (isClosed && outgoing.reusedSocket && !hasResponse) resolve(exchange(request, silenceMsMax, signal));
    else reject(error);
  });
  outgoing.on('response', (incoming) => {
    hasResponse = true;
    const head = { status: incoming.statusCode ?? 0, headers: incoming.headers };
    buffer(incoming).then((content) => resolve({ ...head, body: content }), reject);
  });
  outgoing.end(body);
  return promise.finally(() => {
    clearTimeout(deadline);
    if (!outgoing.writableFinished) outgoing.destroy(); // the server has responded early, and may never read the rest
  });
}
