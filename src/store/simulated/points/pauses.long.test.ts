import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryProject } from '../programs.fixture.ts';
import { retry, verdictsWith } from './points.fixture.ts';

const { file, trace } = temporaryProject();
const verdictOf = verdictsWith({
  faultPoints: { pauses: true },
  faultKinds: [],
  members: 0,
  faultsUntilMs: 5_000,
  trace,
});

test('a pause exposes an unfenced write in an embedded cluster, where the leader itself may pause', async (t) => {
  const appending = (options) => {
    const path = file(`import { open } from 'coterie'; import { createServer } from 'node:http';
      const { NAME } = process.env;
      const store = await open('data', { name: NAME, cluster: { a: 'a:2380', b: 'b:2380', c: 'c:2380' } });
      const append = () => store.lock('lock', async (lock) => {
        const list = (await store.get('list'))?.valueText ?? '';
        await store.transact((tx) => void tx.put('list', list + NAME), ${options});
      });
      const handle = (url) => (url === '/list' ? store.get('list').then((kv) => kv.valueText) : append());
      createServer(({ url }, response) => handle(url).then((text) => response.end(text), () => response.destroy())).listen(80);`);
    return async ({ start, healed }) => {
      await Promise.all([...'abc'].map((NAME) => start(NAME, path, { port: 80, env: { NAME } })));
      const append = (name, index) => sleep(100 * index).then(() => retry(() => fetch(`http://${name}/append`)));
      await Promise.all([...[...'ab'].map(append), healed()]);
      const list = await (await fetch('http://c/list')).text();
      assert.equal(new Set(list).size, 2, 'a write was lost');
    };
  };
  assert.match(await verdictOf(t, {}, appending('{}')), /a write was lost.* paused just before txn/s);
  assert.match(await verdictOf(t, {}, appending('{ if: lock.holds }')), /^simulate: survived a pause at all/);
});
