import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '../../../test/support/ports.ts';
import { Etcd, etcdctl, isEtcdMissing } from '../../../test/support/servers/etcd.ts';
import { runRecorded } from '../../cli/recorded-terminal.fixture.ts';

test('status shows an unstarted etcd member by its id', { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  const [port] = await freePorts(1);
  const added = await etcdctl(etcd.address, 'member', 'add', 'b', '--learner', `--peer-urls=http://127.0.0.1:${port}`);
  const [, id] = /^Member +(\w+) added/.exec(added) ?? assert.fail(added);
  const { stdout } = await runRecorded(['status', '--endpoints', etcd.address]);
  assert.match(stdout, new RegExp(`^problem: ${id} is not reachable`, 'm'));
});
