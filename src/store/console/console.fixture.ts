import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestListener, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import type { TestContext } from 'node:test';
import { until } from '../../../test/support/until.ts';
import type { Namespace } from '../../exports/coterie.ts';
import { type ConsoleHandler, type ConsoleOptions, createConsole } from './handler.ts';
import { respond } from './respond.ts';

export interface Reply {
  readonly status: number;
  readonly headers: Readonly<Record<string, unknown>>;
  readonly bytes: Buffer;
  readonly markup: string;
  /** The text of the page's `main`, or the whole body if it has none. */
  readonly text: string;
}

export function toReply(status: number, headers: Reply['headers'], body: string | Uint8Array): Reply {
  const bytes = Buffer.from(body);
  const markup = bytes.toString();
  const main = /<main>(.*)<\/main>/s.exec(markup)?.[1] ?? markup;
  const text = main.replace(/<\/?span[^>]*>/g, '').replace(/(\s|<[^>]*>)+/g, ' ');
  return { status, headers, bytes, markup, text };
}

/** Returns a function that requests a page without HTTP, with writes enabled. `text` is the value of a posted form. */
export function visitor(
  getStore: () => Namespace,
): (target: string | undefined, method?: string, text?: string) => Promise<Reply> {
  return async (target, method = 'GET', text = '') => {
    const { pathname, searchParams } = new URL(target ?? assert.fail('no such link'), 'http://console/');
    const viewer = { store: getStore(), user: null, readable: null, allowWrites: true };
    const form = async () => ({ type: 'text/plain', body: toForm(text) });
    const { status, headers, body } = await respond(viewer as never, method, pathname.slice(1), searchParams, form);
    return toReply(status, headers, body);
  };
}

/** Sends an HTTP request. Unlike `fetch`, this can set `Host` and the `Sec-Fetch` headers. */
export function send(url: string, headers: Record<string, string> = {}, method = 'GET', body?: string): Promise<Reply> {
  return new Promise((resolve, reject) => {
    request(url, { method, headers, agent: false }, async (response) =>
      resolve(toReply(response.statusCode ?? 0, response.headers, await buffer(response))),
    )
      .on('error', reject)
      .end(body);
  });
}

/** Returns the target of the first link whose text starts with `label`. */
export function linkTo({ markup }: Reply, label: string): string | undefined {
  const links = [...markup.matchAll(/<a href="([^"]*)"[^>]*>(.*?)<\/a>/gs)];
  return links.find(([, , text = '']) => text.replace(/<[^>]*>/g, '').startsWith(label))?.[1]?.replaceAll('&amp;', '&');
}

/** Returns the target of the first form that is posted. */
export function actionOf({ markup }: Reply): string | undefined {
  return /<form [^>]*action="(action\?[^"]*)"/.exec(markup)?.[1]?.replaceAll('&amp;', '&');
}

/** Encodes the field `value` as a browser does for `text/plain`. */
export function toForm(text: string): string {
  return `value=${text.replace(/\r\n?|\n/g, '\r\n')}\r\n`;
}

export async function failJob(
  store: Namespace,
  name: string,
  id: string,
  value: unknown,
  message: string,
): Promise<void> {
  const queue = store.queue(name, { attempts: 1 });
  await queue.add(value, { id });
  await using _worker = queue.work(() => Promise.reject(new Error(message)), { onError: () => {} });
  await until(
    async () => (await queue.get(id))?.state === 'failed' || undefined,
    () => `job ${id} to fail`,
  );
}

export function consoleForAll(store: Namespace, options: Partial<ConsoleOptions> = {}): ConsoleHandler {
  return createConsole(store, { authorize: () => true, ...options });
}

export async function listen(t: TestContext, handler: RequestListener): Promise<string> {
  const server = createServer(handler).listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.after(() => server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

/** Fetches a page until its text matches. On a slow machine, a page may say that a check ran out of time. */
export async function shows(url: string, pattern: RegExp, headers: Record<string, string> = {}): Promise<Reply> {
  let text = '';
  return until(
    async () => {
      const reply = await send(url, headers);
      text = reply.text;
      return pattern.test(text) ? reply : undefined;
    },
    () => `${pattern} in ${text}`,
  );
}
