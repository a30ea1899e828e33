/** Reproduces the finding of `convergence.js` with real processes. */
import { once } from 'node:events';
import { setTimeout } from 'node:timers/promises';
import { setupWSConnection } from '@y/websocket-server/utils';
import { WebSocketServer } from 'ws';
import { confirm, startNode, startProxy } from '../loopback.js';

const server = new WebSocketServer({ host: '127.0.0.1', port: 0 }).on('connection', setupWSConnection);
await once(server, 'listening');
const proxy = await startProxy({ host: '127.0.0.1', port: server.address().port });
const env = { SERVER_URL: `ws://127.0.0.1:${proxy.port}`, HOST: '127.0.0.1', PORT: 0 };

await confirm(async () => {
  const alice = startNode('alice', new URL('editor.js', import.meta.url), env);
  await once(proxy.listener, 'connection');
  proxy.links[0].client.unpipe(); // as when the server's machine crashes between Alice's request and its response
  await startNode('bob', new URL('editor.js', import.meta.url), env).until(/^connected/);
  if (await Promise.race([alice.until(/connect/), setTimeout(45_000)])) throw new Error('Alice has tried again');
  return 'the server has been reachable for 45 seconds, and Alice has not tried again';
});
