/**
 * Live updates in a browser, with server-sent events. Each event's id is a signed watch cursor. After a disconnect the
 * browser sends the last one back, and gets exactly what it has missed. Open two tabs, and restart the server.
 *
 *     npm run -s example examples/live-updates/serve.ts [directory] [port]
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { isCoterieError, open } from 'coterie';
import { signCursor, verifyCursor } from './signed-cursors.ts';

const PREFIX = 'votes/';
const SECRET_KEY = 'secrets/cursors';
/** Well below the day of history that the store keeps, so that a page's cursor stays usable while nobody votes. */
const PROGRESS_INTERVAL_MS = 60_000;
/** Proxies close a silent connection, nginx after 60 seconds. */
const KEEP_ALIVE_INTERVAL_MS = 15_000;
const [directory = './.coterie-data/live-updates', port = '3000'] = process.argv.slice(2);
const store = await open(directory);
const page = await readFile(new URL('index.html', import.meta.url));
// The secret is in the store, so that signatures stay valid after a restart and on other instances.
const secret = await store.transact(async (tx) => {
  const stored = await tx.get(SECRET_KEY);
  if (stored !== null) return stored.valueText;
  const created = randomBytes(32).toString('base64url');
  tx.put(SECRET_KEY, created);
  return created;
});

async function* events(after: string | undefined, signal: AbortSignal): AsyncGenerator<string> {
  // The empty id makes the browser forget its cursor together with its state.
  if (!after) yield 'event: reset\nid:\ndata:\n\n';
  try {
    const options = { initial: true, after, progressIntervalMs: PROGRESS_INTERVAL_MS, signal };
    for await (const change of store.watch({ prefix: PREFIX }, options)) {
      const id = signCursor(secret, PREFIX, change.cursor);
      if (change.type === 'progress') {
        yield `event: progress\nid: ${id}\ndata:\n\n`;
      } else {
        const data = { name: change.keyText.slice(PREFIX.length), votes: change.kv?.json() ?? null };
        yield `id: ${id}\ndata: ${JSON.stringify(data)}\n\n`;
      }
    }
  } catch (error) {
    const isUnusableCursor = isCoterieError(error, 'compacted', 'invalidArgument');
    if (!after || !isUnusableCursor) throw error;
    yield* events(undefined, signal);
  }
}

async function sendEvents(lastId: string, response: ServerResponse): Promise<void> {
  const after = verifyCursor(secret, PREFIX, lastId);
  const closed = new AbortController();
  const keepAlive = setInterval(() => response.write(': keep-alive\n\n'), KEEP_ALIVE_INTERVAL_MS);
  response.on('close', () => {
    clearInterval(keepAlive);
    closed.abort();
  });
  response.writeHead(200, {
    'content-type': 'text/event-stream',
    'cache-control': 'no-store',
    'x-accel-buffering': 'no', // nginx would otherwise hold the events until its buffer is full
  });
  response.flushHeaders();
  // A pipeline takes the next change only when the browser keeps up.
  await pipeline(events(after, closed.signal), response, { end: false }).catch((error) => {
    if (!closed.signal.aborted) throw error;
  });
}

async function route(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { pathname, searchParams } = new URL(request.url ?? '/', 'http://localhost');
  const key = PREFIX + (searchParams.get('name') ?? '');
  switch (`${request.method} ${pathname}`) {
    case 'GET /':
      response.setHeader('content-type', 'text/html; charset=utf-8').write(page);
      break;
    case 'GET /events':
      await sendEvents(request.headersDistinct['last-event-id']?.[0] ?? searchParams.get('after') ?? '', response);
      break;
    case 'POST /votes':
      await store.increment(key);
      break;
    case 'DELETE /votes':
      await store.delete(key);
      break;
    default:
      response.writeHead(404);
  }
  response.end();
}

const server = createServer((request, response) => {
  route(request, response).catch((error) => {
    console.error(error);
    response.destroy();
  });
});
await once(server.listen(Number(port), '127.0.0.1'), 'listening');
console.log(`open http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
