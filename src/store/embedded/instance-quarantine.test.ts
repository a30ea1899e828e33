import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../test/support/ports.ts';
import { until } from '../../../test/support/until.ts';
import { changeCorruptAlarms } from '../server/maintenance/corrupt-alarms.ts';
import { LONG_TIMEOUT } from '../server/served.fixture.ts';
import { CORE } from '../sharding/map.ts';
import { startInstance } from './member/instance.ts';
import { plainOptions } from './member/thread-options.fixture.ts';

test('a quarantined instance warns, does not start again, and is never told to just delete its data', async () => {
  await using cleanup = new AsyncDisposableStack();
  const directory = await mkdtemp(join(tmpdir(), 'coterie-instances-'));
  cleanup.defer(() => rm(directory, { recursive: true, force: true }));
  const ports = await freePorts(3);
  const cluster = new Map(['a', 'b', 'c'].map((name) => [name, { host: '127.0.0.1', port: ports.pop() }]));
  const warnings = [];
  const start = async (name) => {
    const server = await startInstance(
      { type: 'instance', instances: cluster },
      plainOptions(join(directory, name), name),
      {
        onConsole: () => {},
        onWarning: (code) => warnings.push(`${name} ${code}`),
        onStopped: () => {},
      },
    );
    return cleanup.adopt(server, () => server.close());
  };
  const [a, , c] = await Promise.all([...cluster.keys()].map(start));
  const { member } = a;
  const alarm = {
    type: 'raiseCorrupt',
    cluster: member.core.learner.membership.cluster,
    group: CORE,
    suspects: ['c'],
    majority: ['a', 'b'],
  };
  await until(
    async () => (await changeCorruptAlarms(member.adminHost, alarm)) || undefined,
    () => 'the alarm is not raised',
  );
  await until(
    () => warnings.includes('c corrupt') || undefined,
    () => 'c does not warn',
  );

  await c.close();
  await assert.rejects(start('c'), { code: 'unavailable', message: /differs.*First save a copy/ });
  await until(
    async () => (await member.changeMembers({ type: 'remove', node: 'c' }, LONG_TIMEOUT)) === null || undefined,
    () => 'c is not removed',
  );
  await assert.rejects(start('c'), { message: /First save a copy/ });
});
