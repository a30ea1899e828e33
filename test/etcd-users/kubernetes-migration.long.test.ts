import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { coterie, execute } from '../support/command.ts';
import { MAIN } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { Program } from '../support/program.ts';
import { Etcd } from '../support/servers/etcd.ts';
import { skipWithout } from '../support/tools.ts';
import { until } from '../support/until.ts';
import { ApiServer, CONFIG_MAPS, namesOf } from './api-server.ts';

/**
 * Follows the ConfigMaps from an earlier list, as an informer does: it resumes its watch from the last revision that it
 * saw, and lists again only if it is told that this revision is gone. Returns the names that it knows once it sees `last`.
 */
async function follow(api: ApiServer, list, last: string): Promise<string[]> {
  let names = new Set(namesOf(list));
  let revision = list.metadata.resourceVersion;
  const resume = async () => {
    for await (const { type, object } of api.watch(CONFIG_MAPS, `resourceVersion=${revision}&timeoutSeconds=2`)) {
      if (type === 'ERROR' && object.code === 410) {
        const fresh = await api.ok('GET', CONFIG_MAPS);
        [names, revision] = [new Set(namesOf(fresh)), fresh.metadata.resourceVersion];
      }
      if (type === 'ERROR') break;
      if (type === 'DELETED') names.delete(object.metadata.name);
      else names.add(object.metadata.name);
      revision = object.metadata.resourceVersion;
    }
    return names.has(last) ? [...names].sort() : undefined;
  };
  return until(resume, () => `the watch from revision ${revision} never reported ${last}`);
}

test("a running kube-apiserver's data moves from etcd and back by snapshot, and a resumed watch misses nothing", {
  skip: skipWithout('kube-apiserver', 'etcd', 'etcdctl'),
}, async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-migration-'));
  const [snapshot, data] = [join(directory, 'snapshot.db'), join(directory, 'data')];
  let etcd: Etcd | null = await Etcd.start();
  const { address } = etcd;
  const api = await ApiServer.create([address]);
  t.after(async () => {
    await Promise.all([api.close(), etcd?.stop()]);
    await Program.killAll();
    await rm(directory, { recursive: true });
  });
  await api.start();
  for (const name of ['kept', 'deleted-before', 'deleted-after']) await api.createConfigMap(name);
  const kept = await api.ok('PATCH', `${CONFIG_MAPS}/kept`, { data: { edited: 'yes' } });
  const list = await api.ok('GET', CONFIG_MAPS);
  await api.createConfigMap('created-before');
  await api.ok('DELETE', `${CONFIG_MAPS}/deleted-before`);

  const saved = await execute('etcdctl', [`--endpoints=${address}`, 'snapshot', 'save', snapshot]);
  assert.equal(saved.code, 0, saved.stderr);
  await etcd.stop();
  etcd = null;
  const restored = await coterie(['restore', snapshot, '--data', data, '--name', 'default']);
  assert.equal(restored.code, 0, restored.stderr);
  const peer = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const startMember = (client: string) =>
    new Program(process.execPath, [
      ...[MAIN, 'etcd', '--data-dir', data, '--listen-client-urls', client, '--advertise-client-urls', client],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ]);
  const member = startMember(`http://${address}`);

  await member.during(api.createConfigMap('created-after'));
  await api.ok('DELETE', `${CONFIG_MAPS}/deleted-after`);
  await api.createConfigMap('last');
  const expected = ['created-after', 'created-before', 'kept', 'last'];
  assert.deepEqual(await follow(api, list, 'last'), expected);

  // A new API server has no cache, and reads everything from Coterie.
  await api.kill();
  await api.start();
  assert.deepEqual(await follow(api, list, 'last'), expected);
  assert.deepEqual(await api.ok('GET', `${CONFIG_MAPS}/kept`), kept);
  const edited = await api.ok('PUT', `${CONFIG_MAPS}/kept`, { ...kept, data: { edited: 'again' } });

  const listInCoterie = await api.ok('GET', CONFIG_MAPS);
  await api.ok('DELETE', `${CONFIG_MAPS}/created-before`);
  // The API server keeps running, so disconnect it first: it must see no revision that the snapshot lacks.
  await member.kill();
  const hidden = `http://127.0.0.1:${(await freePorts(1))[0]}`;
  const source = startMember(hidden);
  const back = await source.during(
    execute('etcdctl', [`--endpoints=${hidden}`, '--dial-timeout=60s', 'snapshot', 'save', snapshot]),
  );
  assert.equal(back.code, 0, back.stderr);
  await source.kill();
  etcd = await Etcd.restore(snapshot, address);
  await api.createConfigMap('in-etcd');
  assert.deepEqual(await follow(api, listInCoterie, 'in-etcd'), ['created-after', 'in-etcd', 'kept', 'last']);
  assert.deepEqual(await api.ok('GET', `${CONFIG_MAPS}/kept`), edited);
  await api.ok('PUT', `${CONFIG_MAPS}/kept`, { ...edited, data: { edited: 'in etcd' } });
  const { code, stdout } = await execute('etcdctl', [
    `--endpoints=${address}`,
    'get',
    '/registry/configmaps/default/last',
  ]);
  assert.deepEqual([code, stdout.includes('ConfigMap')], [0, true]);
});
