/** Reproduces a finding of `recovery.js` with real processes. The argument is `silence`, `gap` or `repeat`. */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { confirm, startNode, startProxy } from '../loopback.js';

const finding = process.argv[2];
assert.ok(['silence', 'gap', 'repeat'].includes(finding), `expected silence, gap or repeat: got ${finding}`);
const env = { HOST: '127.0.0.1', PORT: 0, ...(finding === 'gap' && { MIDDLEWARE_MS: 600 }) };
const server = startNode('server', new URL('server.js', import.meta.url), env);
const [, port] = await server.until(/listening on (\d+)/);
const proxy = await startProxy({ host: '127.0.0.1', port });
const client = startNode('client', new URL('listener.js', import.meta.url), {
  SERVER_URL: `http://127.0.0.1:${proxy.port}`,
  ...(finding === 'repeat' && { TRANSPORTS: 'websocket' }),
});

/** Breaks the connections so far, at the given ends. */
function cut(...ends) {
  for (const link of proxy.links.splice(0)) {
    link.client.unpipe();
    link.server.unpipe();
    for (const end of ends) link[end].destroy();
  }
}

/** Breaks the next connection after the replayed events, just before the packet that says that it is connected. */
function cutBeforeConnectPacket() {
  proxy.listener.once('connection', () => {
    const link = proxy.links.at(-1);
    link.server.unpipe().resume();
    link.server.on('data', (bytes) => {
      const index = bytes.indexOf('40{"sid"');
      if (index === -1) return link.client.write(bytes);
      link.client.end(bytes.subarray(0, index));
      link.server.destroy();
    });
  });
}

await confirm(async () => {
  const failure = client.until(/AssertionError.*?: (.*)/);
  await client.until(/recovered: false/);
  await setTimeout(2_000);
  cut('client', 'server');
  if (finding === 'repeat') cutBeforeConnectPacket();
  if (finding === 'silence') {
    await client.until(/recovered: true/);
    await setTimeout(2_000);
    cut('client'); // as when a phone changes networks: the server notices only at its ping timeout
  }
  return (await failure)[1];
});
