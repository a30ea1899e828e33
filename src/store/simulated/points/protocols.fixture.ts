/**
 * Client-server pairs for several protocols. The server runs on the test's machine, and the client sends a text and
 * waits for the response.
 */
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import net from 'node:net';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

type OnText = (text: string) => void;
type Send = (text: string) => Promise<unknown>;

interface Protocol {
  listen(onText: OnText): void;
  connect(): Send;
}

const URL = 'http://observer/';
const ignore = (): void => {};

function handler(onText: OnText) {
  return (request: NodeJS.ReadableStream, response: { end(): unknown }): void =>
    void text(request).then((body) => {
      onText(body);
      response.end();
    }, ignore);
}

function overHttp(send: Send): Protocol {
  return { listen: (onText) => http.createServer(handler(onText)).listen(80), connect: () => send };
}

function withFetch(body: string, signal: AbortSignal | null = null, url = URL): Promise<string> {
  return fetch(url, { method: 'POST', body, signal }).then((response) => response.text());
}

function withRequest(body: string, options: http.RequestOptions, onTimeout: (request: http.ClientRequest) => void) {
  return new Promise((resolve, reject) => {
    const request = http.request(URL, { method: 'POST', ...options }, (response) => resolve(text(response)));
    request.on('timeout', () => onTimeout(request));
    request.on('error', reject).end(body);
  });
}

/** An HTTP/2 client and server. The client reuses its session after a stream has timed out. */
function overHttp2(timeoutMs: number | null): Protocol {
  const connect = (): Send => {
    let session: http2.ClientHttp2Session | undefined;
    return async (body) => {
      if (session === undefined || session.destroyed) session = http2.connect(URL).on('error', ignore);
      const stream = session.request(
        { ':method': 'POST' },
        timeoutMs ? { signal: AbortSignal.timeout(timeoutMs) } : {},
      );
      await once(stream.end(body).resume(), 'response');
    };
  };
  return { listen: (onText) => http2.createServer(handler(onText)).on('sessionError', ignore).listen(80), connect };
}

/** A raw TCP client and server. The client ends each request by half-closing its connection. */
function overTcp(timeoutMs: number): Protocol {
  const listen = (onText: OnText) =>
    net
      .createServer({ allowHalfOpen: true }, (socket) => {
        socket.on('data', (data) => onText(String(data))).on('error', ignore);
        socket.on('end', () => socket.end('ok'));
      })
      .listen(80);
  const send: Send = (body) => {
    const socket = net.connect(80, 'observer', () => socket.end(body));
    return text(socket.setTimeout(timeoutMs, () => socket.destroy(new Error('timeout'))));
  };
  return { listen, connect: () => send };
}

export const CLIENTS_WITH_TIMEOUT: Readonly<Record<string, Protocol>> = {
  'fetch and a signal': overHttp((body) => withFetch(body, AbortSignal.timeout(1_000))),
  'fetch and a signal of 90 seconds': overHttp((body) => withFetch(body, AbortSignal.timeout(90_000))),
  'fetch and a race': overHttp((body) =>
    Promise.race([withFetch(body), sleep(1_000).then(() => Promise.reject(new Error('timeout')))]),
  ),
  'fetch over HTTPS': {
    listen: (onText) => https.createServer(handler(onText)).listen(443),
    connect: () => (body) => withFetch(body, AbortSignal.timeout(1_000), 'https://observer/'),
  },
  'node:http and a signal': overHttp((body) => withRequest(body, { signal: AbortSignal.timeout(1_000) }, ignore)),
  "node:http and a socket's timeout": overHttp((body) =>
    withRequest(body, { timeout: 1_000 }, (request) => request.destroy()),
  ),
  "HTTP/2 and a stream's timeout": overHttp2(1_000),
  "TCP and a socket's timeout": overTcp(1_000),
};

export const CLIENTS_WITHOUT_TIMEOUT: Readonly<Record<string, Protocol>> = {
  fetch: overHttp((body) => withFetch(body)),
  'node:http and a timeout that ends nothing': overHttp((body) => withRequest(body, { timeout: 1_000 }, ignore)),
  'HTTP/2': overHttp2(null),
  TCP: overTcp(0),
};
