/** Deploys that give the instances of a service new hosts, with empty disks. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { parseEndpoint } from '../../../src/runtimes/host/net/endpoint.ts';
import { join as joinCluster } from '../../../src/store/embedded/member/join.ts';
import { startMember } from '../../../src/store/server/index.ts';
import { IS_WIDE, sample } from '../../support/seeds.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { until } from '../../support/until.ts';
import { hosts, newAddresses } from './hosts.ts';

const NAMES = ['a', 'b', 'c'] as const;

async function votersBecome(service: Awaited<ReturnType<typeof hosts>>, disk: string, expected: string[]) {
  let voters: string[] = [];
  await until(
    async () => {
      voters = await service.voters(disk);
      return voters.join() === expected.join() || undefined;
    },
    () => `the voters are ${voters}, not ${expected}`,
  );
}

test('a deploy that starts each new host before the old one closes can be rolled back at each step', async (t) => {
  const service = await hosts(t);
  const [cluster, failed, next] = [await newAddresses(), await newAddresses(), await newAddresses()];
  await service.start(cluster, ...NAMES);
  service.differences();
  const voters: string[] = [...NAMES];
  for (const [index, name] of NAMES.entries()) {
    await service.start({ ...cluster, [name]: failed[name] }, `${name}-failed`);
    for (const disk of [name, `${name}-failed`]) await service.write(disk, disk);
    await until(
      async () => (await fetch(`http://${failed[name]}/readyz`)).ok || undefined,
      () => 'the successor is not ready',
    );
    assert.deepEqual(await service.voters(name), voters);
    await service.stop(`${name}-failed`);
    if (index === 0) {
      await until(
        async () =>
          /a\.2, the successor of a\s+After a rollback/.exec(
            (await runRecorded(['status', '--endpoints', cluster.a])).stdout,
          ) ?? undefined,
        () => 'the status does not explain the stopped successor',
      );
    }

    cluster[name] = next[name];
    await service.start(cluster, `${name}-new`);
    await service.stop(name);
    voters[index] = `${name}.3`;
    await votersBecome(service, `${name}-new`, voters);
  }
  assert.equal(service.differences(), '');
  await service.stop('a-new');
  await service.write('b-new', 'last');
  assert.deepEqual(await service.keys('b-new'), ['a', 'a-failed', 'b', 'b-failed', 'c', 'c-failed', 'last']);
});

test('a deploy closes each old host before the new one starts, in a store that began in one process', async (t) => {
  const service = await hosts(t);
  const [cluster, next] = [await newAddresses(), await newAddresses()];
  await service.startWith('b', { name: undefined }); // so instance b runs member a
  await service.stop('b');
  await service.start(cluster, ...NAMES);
  const replaced = IS_WIDE ? NAMES : (['b'] as const);
  for (const name of replaced) {
    await service.stop(name);
    await service.start({ ...cluster, [name]: next[name] }, `${name}-new`);
    await service.write(`${name}-new`, name);
    await service.stop(`${name}-new`);
    await service.start(cluster, `${name}-rolled-back`);
    assert.deepEqual(Object.values(await service.members(`${name}-rolled-back`)).sort(), Object.values(cluster).sort());
  }
  assert.deepEqual(await service.keys('b-rolled-back'), replaced);
});

test('a deploy works if each old host is killed as soon as the new one has opened', async (t) => {
  const service = await hosts(t);
  const [cluster, next] = [await newAddresses(), await newAddresses()];
  const old = NAMES.map((name) =>
    new Subprocess(name).fork(
      join(import.meta.dirname, '../../support/servers/instance.ts'),
      [service.path(name), JSON.stringify({ name, cluster })],
      {
        execArgv: [],
      },
    ),
  );
  try {
    await Promise.all(old.map((child) => child.ready()));
    for (const [index, name] of NAMES.entries()) {
      cluster[name] = next[name];
      await service.start(cluster, `${name}-new`);
      old[index].signal('SIGKILL');
    }
    await votersBecome(service, 'a-new', ['a.2', 'b.2', 'c.2']);
    await service.write('a-new', 'key');
  } finally {
    await Promise.all(old.map((child) => child.kill()));
  }
});

for (const isSharded of sample([false, true], (each) => each)) {
  test(`a deploy starts all new hosts, and then closes all old ones together${isSharded ? ', with shards' : ''}`, async (t) => {
    const service = await hosts(t);
    const [cluster, next] = [await newAddresses(), await newAddresses()];
    await service.startWith('b', { name: undefined }); // so instance b runs member a
    await service.stop('b');
    await service.start(cluster, ...NAMES);
    if (isSharded) await runRecorded(['shards', 'grow', '--at', 'm', '--endpoints', cluster.a]);
    for (const key of 'ay') await service.write('a', key);
    for (const name of NAMES) {
      cluster[name] = next[name];
      await service.start(cluster, `${name}-new`);
    }
    assert.deepEqual(await service.voters('a'), ['a', 'a.2', 'c']);
    await service.stop(...NAMES);
    await votersBecome(service, 'a-new', ['a.3', 'b', 'c.2']);
    for (const key of 'bz') await service.write('a-new', key);
    assert.deepEqual(await service.keys('a-new'), ['a', 'b', 'y', 'z']);
    assert.equal((await service.store('a-new').status()).groups !== undefined, isSharded);
  });
}

test('member remove passes the vote to the successor, even if the quorum needs that vote', async (t) => {
  const service = await hosts(t);
  const [cluster, next] = [await newAddresses(), await newAddresses()];
  await service.start(cluster, ...NAMES);
  await service.start({ ...cluster, c: next.c }, 'c-new');
  const { stdout } = await runRecorded(['member', 'list', '--endpoints', next.c]);
  assert.match(stdout, /c\.2 .* learner \(successor of c\)/);
  await runRecorded(['member', 'remove', 'c', '--endpoints', next.c]);
  await votersBecome(service, 'c-new', ['a', 'b', 'c.2']);

  await service.start({ ...next, a: cluster.a }, 'b-new');
  await service.stop('a');
  await until(
    async () => {
      await runRecorded(['member', 'remove', 'b', '--endpoints', next.c]);
      return !(await service.voters('c-new')).includes('b') || undefined;
    },
    () => 'b is not removed',
  );
  await service.write('b-new', 'key');
  assert.deepEqual(await service.voters('b-new'), ['a', 'b.2', 'c.2']);
});

test('a single instance moves to a new host, whose cluster option lists the old host under another name', async (t) => {
  const service = await hosts(t);
  const { a: old, b: next } = await newAddresses();
  await service.start({ a: old }, 'a');
  await service.write('a', 'before');
  await service.start({ a: next, old }, 'a-new');
  await service.stop('a');
  await service.write('a-new', 'after');
  assert.deepEqual(await service.voters('a-new'), ['a.2']);
  assert.deepEqual(await service.keys('a-new'), ['after', 'before']);
});

test('a new host that stopped before it had any data resumes its join, unless it was removed', async (t) => {
  const service = await hosts(t);
  const [old, next] = [await newAddresses(), await newAddresses()];
  await service.start(old, ...NAMES);
  const [directory, peer] = [service.path('c-new'), parseEndpoint(next.c)];
  const request = { through: [old.a], name: 'c', instance: 'c', replaces: 'c', isSuccessor: true, isReserved: false };
  const { name, clusterId } = await joinCluster({ ...request, directory, peer, access: {}, onLost: assert.fail });
  const interrupted = await startMember({ name, directory, joins: clusterId, cluster: new Map([[name, peer]]) });
  await interrupted.close();

  const cluster = { ...old, c: next.c };
  await service.start(cluster, 'c-new');
  await service.write('c-new', 'key');

  await service.stop('c-new');
  await runRecorded(['member', 'remove', name, '--endpoints', old.a]);
  await assert.rejects(service.start(cluster, 'c-new'), { code: 'removed' });
});
