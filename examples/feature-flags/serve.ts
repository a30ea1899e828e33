/**
 * A feature-flag service whose three instances form their own cluster, so it needs no separate database. Each instance
 * serves reads from memory, and a watch keeps that copy up to date. The service survives the loss of any one instance,
 * and an instance that restarts with an empty directory gets its data from the others.
 *
 *     npm run -s example examples/feature-flags/serve.ts a        # also b and c, each in its own terminal
 *     curl -X PUT -d on localhost:8001/dark-mode
 *     curl localhost:8003/dark-mode
 */
import { createServer, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { open } from 'coterie';

const { CLUSTER = 'a=127.0.0.1:7001,b=127.0.0.1:7002,c=127.0.0.1:7003', DATA = './.coterie-data/flags' } = process.env;
const cluster = Object.fromEntries(CLUSTER.split(',').map((member) => member.split('=')));
const name = process.argv[2] ?? 'a';
const port = Number(process.env['PORT'] ?? 8001 + Object.keys(cluster).indexOf(name));

// On several machines the instances need certificates: see docs/operations/security.md.
const { TLS_CA: ca, TLS_CERT: cert, TLS_KEY: key } = process.env;
const store = await open(`${DATA}/${name}`, { name, cluster, ca, cert, key });
const flags = new Map<string, string>();

const server = createServer((request, response) => {
  answer(request).then(
    ([status, body]) => response.writeHead(status).end(`${body}\n`),
    (error: Error) => response.writeHead(503).end(`${error.message}\n`),
  );
});
server.listen(port, '127.0.0.1', () => console.log(`${name} serves flags on http://127.0.0.1:${port}`));

const stopping = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => stopping.abort());

try {
  // Mirror the flags in memory: first the existing keys, then every change.
  for await (const { keyText, kv } of store.watch({ prefix: '/' }, { initial: true, signal: stopping.signal })) {
    if (kv === null) flags.delete(keyText);
    else flags.set(keyText, kv.valueText);
  }
} catch (error) {
  if (!stopping.signal.aborted) throw error;
}
server.close();
await store.close(); // transfers leadership before this instance exits

async function answer(request: IncomingMessage): Promise<[status: number, body: string]> {
  const { method, url: flag = '/' } = request;
  if (method === 'PUT') await store.put(flag, await text(request));
  else if (method === 'DELETE') await store.delete(flag);
  else if (flag === '/') return [200, JSON.stringify(Object.fromEntries(flags))];
  else return flags.has(flag) ? [200, flags.get(flag) ?? ''] : [404, 'off'];
  return [200, 'done'];
}
