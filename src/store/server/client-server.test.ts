import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, connect as dial, type Socket } from 'node:net';
import { test } from 'node:test';
import { listen } from '../../../test/support/ports.ts';
import { PATIENCE_MS } from '../../../test/support/until.ts';
import { connectBackend } from '../client/connection.ts';
import { BackedStore } from '../facade/backed-store.ts';
import { serveEtcd } from './etcd.ts';
import { FakeMember } from './member/fake-member.fixture.ts';

test("a gRPC write that races with a graceful shutdown's GOAWAY is executed", async (t) => {
  const server = await serveEtcd({ member: new FakeMember(), host: '127.0.0.1', port: 0 });
  let [near, far]: Socket[] = [];
  const relay = createServer((socket) => {
    [near, far] = [socket, dial(server.port, '127.0.0.1')].map((each) => each.on('error', () => {}));
    near.pipe(far).pipe(near);
  });
  t.after(() => relay.close());
  const address = `127.0.0.1:${await listen(relay, 0)}`;
  await using store = new BackedStore(connectBackend([address], { timeoutMs: PATIENCE_MS }));
  await store.get('key');
  far.cork();
  const written = store.put('key', 'in transit');
  for (let sent = ''; !sent.includes('in transit');) sent += await once(near, 'data');
  const closed = server.close();
  far.uncork();
  assert.equal((await written).revision, 2);
  await closed;
});
