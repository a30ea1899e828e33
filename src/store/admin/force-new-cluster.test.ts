// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { stoppedCluster } from '../server/membership/admission/stopped-cluster.fixture.ts';
import { forceNewCluster } from './force-new-cluster.ts';

test('a forced member keeps no log or snapshot of its old cluster, which a joiner would refuse', async (t) => {
  const { root, start } = await stoppedCluster(t);
  const old = await start('c', { cluster: null, kind: { type: 'offline' } });
  const lastOldSlot = old.core.acceptor.log.last;
  await old.close();

  await forceNewCluster(join(root, 'c'), {});
  const { base } = (await start('c')).core.acceptor.log;
  assert.ok(base > lastOldSlot, `the log starts after slot ${base}, and the old cluster ended at slot ${lastOldSlot}`);
});
