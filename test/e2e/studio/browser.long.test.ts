import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { stripTypeScriptTypes } from 'node:module';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { sample } from '../../support/seeds.ts';
import { CHROMIUM, skip } from '../../support/servers/studio-process.ts';
import { tracedSeed } from './traced-seed.ts';

const ROOT = new URL('../../../', import.meta.url);
const SCENARIO = 'scenarios/everything.jsonc';
const SEEDS = sample([3, 12], (seed) => seed === 3);
/** Scenarios need these packages, and no others. */
const PACKAGES = {
  '@humanwhocodes/momoa': '/node_modules/@humanwhocodes/momoa/dist/momoa.js',
  leven: '/node_modules/leven/index.js',
};

/** A page that runs the seeds in the browser, replays Node's traces of them, and posts both results back. */
const PAGE = `<!doctype html><meta charset="utf-8">
<script type="importmap">${JSON.stringify({ imports: PACKAGES })}</script>
<script type="module">
const send = (path, body) => fetch(path, { method: 'POST', body });
try {
  const { replayed, tracedSeed } = await import('/test/e2e/studio/traced-seed.ts');
  const scenario = await (await fetch('/${SCENARIO}')).text();
  for (const seed of ${JSON.stringify(SEEDS)}) {
    await send('/trace/' + seed, tracedSeed(scenario, seed));
    const recorded = await (await fetch('/recorded/' + seed)).text();
    await send('/replayed/' + seed, replayed(scenario, seed, recorded));
  }
  await send('/end', '');
} catch (error) {
  await send('/error', String(error.stack ?? error));
}
</script>`;

let server: Server;
let profile: string;
let browser: ChildProcess | null = null;
const sent = new Map<string, string>();
const recorded = new Map<string, string>();
let ended: () => void = () => {};
const end = new Promise<void>((resolve) => {
  ended = resolve;
});

before(async () => {
  profile = await mkdtemp(join(tmpdir(), 'coterie-browser-'));
  server = createServer((request, response) => void answer(request, response));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});

after(async () => {
  if (browser !== null) await stopped(browser);
  server.closeAllConnections();
  server.close();
  await rm(profile, { recursive: true, force: true, maxRetries: 5 });
});

test('a seed gives the same trace in a browser as in Node, byte for byte, and a trace of Node replays there', {
  skip,
}, async () => {
  const scenario = readFileSync(new URL(SCENARIO, ROOT), 'utf8');
  for (const seed of SEEDS) recorded.set(`/recorded/${seed}`, tracedSeed(scenario, seed));
  const { port } = server.address() as AddressInfo;
  const flags = [
    '--headless',
    '--no-sandbox',
    '--disable-gpu',
    '--disable-dev-shm-usage',
    `--user-data-dir=${profile}`,
  ];
  browser = spawn(CHROMIUM, [...flags, `http://127.0.0.1:${port}/`], { stdio: 'ignore' });
  const gone = new Promise<void>((resolve) => browser?.once('exit', () => resolve()));
  await Promise.race([end, gone]);
  assert.equal(sent.get('/error'), undefined);
  for (const seed of SEEDS) {
    const trace = recorded.get(`/recorded/${seed}`) ?? '';
    assert.ok(trace.length > 100_000, `a trace of ${trace.length} bytes`);
    assert.equal(sent.get(`/trace/${seed}`) === trace, true, `the trace of seed ${seed} is another one in the browser`);
    assert.equal(sent.get(`/replayed/${seed}`), `the same ${trace.split('\n').length - 2} steps`);
  }
});

async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  const path = request.url ?? '/';
  if (request.method === 'POST') {
    sent.set(path, await text(request));
    response.end();
    if (path === '/end' || path === '/error') ended();
  } else if (path === '/') {
    response.setHeader('content-type', 'text/html').end(PAGE);
  } else if (recorded.has(path)) {
    response.end(recorded.get(path));
  } else {
    serveSource(path, response);
  }
}

/** Serves the source files with only their types stripped, and without any Node polyfills. */
function serveSource(path: string, response: ServerResponse): void {
  if (
    !Object.values(PACKAGES).includes(path) &&
    (!/^\/(?:src|scenarios|test)\/[\w/.-]+\.(?:ts|jsonc)$/.test(path) || path.includes('..'))
  ) {
    response.writeHead(404).end();
    return;
  }
  const source = readFileSync(new URL(`.${path}`, ROOT), 'utf8');
  response.setHeader('content-type', 'text/javascript; charset=utf-8');
  response.end(path.endsWith('.ts') ? stripTypeScriptTypes(source) : source);
}

async function stopped(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  child.kill();
  await gone;
}
