/** Reproduces the finding of `exclusion.js` with real processes. It needs `redis-server`. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { confirm, startNode, startProcess, startProxy } from '../loopback.js';

const directory = mkdtempSync(join(tmpdir(), 'redlock-'));
const paths = ['1', '2', '3'].map((name) => join(directory, name));
for (const path of paths) {
  await startProcess('redis-server', ['--port', '0', '--unixsocket', path, '--save', '']).until(/ready to accept/i);
}
process.on('exit', () => rmSync(directory, { recursive: true }));

async function startWorker(name) {
  const proxies = await Promise.all(paths.map((path) => startProxy({ path })));
  const REDIS_URLS = proxies.map(({ port }) => `redis://127.0.0.1:${port}`).join();
  const env = { REDIS_URLS, METHOD: 'using', STEPS: 100 };
  return { ...startNode(name, new URL('worker.js', import.meta.url), env), proxies };
}

await confirm(async () => {
  const alice = await startWorker('alice');
  await alice.until(/^step 1$/);
  // A partition: Alice's requests go nowhere, so her extension neither succeeds nor fails.
  for (const { client } of alice.proxies.flatMap(({ links }) => links)) client.unpipe();
  const bob = await startWorker('bob');
  await bob.until(/^step 8$/);
  await alice.until(/^step/);
  return 'Bob has had the lock for 8 steps, and the signal of Alice is still not aborted';
});
