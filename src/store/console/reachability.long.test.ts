import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Etcd, isEtcdMissing } from '../../../test/support/servers/etcd.ts';
import { until } from '../../../test/support/until.ts';
import { connect } from '../../exports/coterie.ts';
import { EmbeddedBackend } from '../embedded/member/embedded.ts';
import { BackedStore } from '../facade/backed-store.ts';
import { serveMembers } from '../server/served.fixture.ts';
import { consoleForAll, linkTo, listen, shows } from './console.fixture.ts';

test('every member reports a dead member, and the home page renders without a quorum', async (t) => {
  const [a, b, c] = await serveMembers(['a', 'b', 'c']);
  assert.ok(a !== undefined && b !== undefined && c !== undefined);
  t.after(() => Promise.all([a, b, c].map((served) => served[Symbol.asyncDispose]())));
  await using remote = connect(b.address, { discover: false });
  const embedded = new BackedStore(Object.assign(new EmbeddedBackend(a.member), { isStandalone: false }));
  const reports = async (expected: string): Promise<void> => {
    for (const store of [embedded, remote])
      await until(
        async () => {
          const members = (await store.status()).members.map(({ name, reachability }) => `${name} ${reachability}`);
          return members.sort().join() === expected || undefined;
        },
        () => expected,
      );
  };
  await reports('a reachable,b reachable,c reachable');
  await c[Symbol.asyncDispose]();
  await reports('a reachable,b reachable,c unreachable');
  const base = await listen(t, consoleForAll(embedded));
  assert.equal(linkTo(await shows(base, /✕ No response from c;/), 'Show c'), '#member-c');
  await b[Symbol.asyncDispose]();
  for (const url of [base, `http://${a.address}/`])
    await shows(
      url,
      /✕ No response from b, c; a sees no quorum.* Queues and crons were not checked: there is no leader/,
    );
});

test('etcd reports no reachability, so only the member that answers is reachable', {
  skip: isEtcdMissing,
}, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using store = connect(etcd.address, { discover: false });
  const body = JSON.stringify({ peerURLs: [`http://${etcd.address}`], isLearner: true });
  assert.ok((await fetch(`http://${etcd.address}/v3/cluster/member/add`, { method: 'POST', body })).ok);
  const { members } = await store.status();
  assert.deepEqual(members.map(({ reachability }) => reachability).sort(), ['reachable', 'unknown']);
  await shows(await listen(t, consoleForAll(store)), /Reachability is unknown for \w+.* reachability unknown/);
});
