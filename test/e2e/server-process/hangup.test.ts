import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect } from '../../../src/exports/coterie.ts';
import { MAIN } from '../../support/paths.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';

test('handling of SIGHUP', async (t) => {
  const cluster = await TestCluster.start(1);
  t.after(() => cluster.close());
  await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
  await store.queue('mail').add('job');

  for (const line of ['lock nightly', 'queue work mail --shutdown-timeout 0s']) {
    await t.test(`on SIGHUP, "${line}" waits for its child command to exit`, async () => {
      const typed = [MAIN, ...line.split(' '), `--endpoints=${cluster.endpoints}`];
      const holder = spawn(process.execPath, [...typed, '--', 'sh', '-c', 'echo $$; exec sleep 600']);
      const pid = Number(String(await once(holder.stdout, 'data')));
      assert(pid > 0);
      holder.kill('SIGHUP');
      const [, signal] = await once(holder, 'exit');
      if (signal !== null) process.kill(pid);
      assert.equal(signal, null);
      assert.throws(() => process.kill(pid, 0), { code: 'ESRCH' });
    });
  }

  await t.test('on SIGHUP, a member without a terminal keeps serving', async () => {
    const member = cluster.node('a');
    process.kill(member.pid, 'SIGHUP');
    await Promise.race([store.put('after', 'hangup'), member.ended]);
    assert.doesNotMatch(member.complaints, /shutting down/);
    assert.equal(await member.stop(), 0);
  });
});
