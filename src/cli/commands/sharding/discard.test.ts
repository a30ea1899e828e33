// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { eventually } from '../../../../test/support/until.ts';
import { connect, open } from '../../../exports/coterie.ts';
import { changeCorruptAlarms } from '../../../store/server/maintenance/corrupt-alarms.ts';
import { LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { replicaName } from '../../../store/sharding/map.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

test('a quarantined replica that has left its group can be salvaged, and then discarded', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-discard-'));
  const ports = await freePorts(3);
  const cluster = new Map([...'abc'].map((name, at) => [name, { host: '127.0.0.1', port: ports[at] }]));
  const start = (name) => serveMember({ name, cluster, directory: join(directory, name) });
  let [a, b, c] = await Promise.all([...'abc'].map(start));
  t.after(async () => {
    await Promise.all([a, b, c].map((served) => served[Symbol.asyncDispose]()));
    await rm(directory, { recursive: true });
  });
  const run = (line) => runRecorded([...line.split(' '), '--endpoints', a.address]);
  const succeed = (line) => eventually(async () => (await run(line)).code === 0);

  await succeed('shards grow --moves 0');
  await succeed('shards move 2 a,b,c');
  await using store = connect(a.address, { ...LONG_TIMEOUT, discover: false });
  await store.put('key', 'before');
  await eventually(() => c.member.node.inspect(replicaName(2)).machine.store.stats().keys === 1);
  const alarm = { cluster: a.member.core.learner.membership.cluster, group: 2, suspects: ['c'], majority: ['a', 'b'] };
  await eventually(() => changeCorruptAlarms(a.member.adminHost, { type: 'raiseCorrupt', ...alarm }));
  await succeed('shards set --replicas 2');
  await succeed('shards move 2 a,b');
  await eventually(() => !c.member.core.machine.state.map.groups.get(2).replicas.includes('c'));
  await store.put('key', 'after');
  await succeed('shards set --dead-after 1h'); // this log entry makes c record that the replica move is committed

  await c[Symbol.asyncDispose]();
  await runRecorded(['member', 'salvage', join(directory, 'c'), join(directory, 'salvaged')]);
  c = await start('c');
  await using salvaged = await open(join(directory, 'salvaged'));
  assert.equal((await salvaged.get('key'))?.valueText, 'before');

  assert.match((await run('shards discard 2 b')).stderr, /no quarantined replica of group 2 on b/);
  await succeed('shards discard 2 c');
  await eventually(() => !c.member.node.runs(replicaName(2)));
  assert.equal(c.member.status().corruptReplicas, undefined);
});
