/** Follows etcd's guide to disaster recovery (op-guide/recovery) with `coterie` in place of `etcdutl` and before `etcd`. */
import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { etcdctlKeys, fixture } from '../etcd-snapshots/snapshots.ts';
import { unpackRelease } from '../releases/archives.ts';
import { execute } from '../support/command.ts';
import { freePorts } from '../support/ports.ts';
import { etcdctl } from '../support/servers/etcd.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { skipWithout } from '../support/tools.ts';

const root = temporaryDirectory();
const SNAPSHOT = join(root, 'snapshot.db');
await writeFile(SNAPSHOT, fixture('3.4.db'));
const skip = skipWithout('etcdctl');
const url = (port: number) => `http://127.0.0.1:${port}`;

async function printed(...typed: string[]) {
  const result = await runRecorded(typed);
  assert.equal(result.code, 0, result.stderr);
  return result;
}

/** Runs `coterie etcd` with the guide's flags until the test ends, and returns its client URL once it serves. */
async function start(t, name: string, directory: string, client: number, peer: number): Promise<string> {
  const [serving, interrupt] = [Promise.withResolvers(), Promise.withResolvers()];
  const ended = runRecorded(
    [
      ...['etcd', '--name', name, '--data-dir', directory, '--listen-client-urls', url(client)],
      ...['--advertise-client-urls', url(client), '--listen-peer-urls', url(peer)],
    ],
    { interrupted: () => interrupt.promise, notifyParent: () => serving.resolve(null) },
  );
  t.after(() => {
    interrupt.resolve('SIGTERM');
    return ended;
  });
  assert.equal(await Promise.race([serving.promise, ended]), null);
  return url(client);
}

test('snapshot status prints a table, and the simple restores work', async () => {
  const { stdout } = await printed('snapshot', 'status', SNAPSHOT, '-w', 'table');
  const keys = etcdctlKeys(fixture('keys.json').toString()).length;
  assert.match(stdout, new RegExp(`HASH \\| REVISION \\| TOTAL KEYS \\| TOTAL SIZE.*\\| +${keys} \\|`, 's'));
  await printed('snapshot', 'restore', SNAPSHOT, '--data-dir', join(root, 'simple'));
  const bump = ['--bump-revision', '1000000000', '--mark-compacted'];
  await printed('snapshot', 'restore', SNAPSHOT, ...bump, '--data-dir', join(root, 'bumped'));
});

test('three members restored one by one form a cluster, and a different cluster token gives a different cluster', {
  skip,
}, async (t) => {
  const ports = await freePorts(6);
  const members = ['m1', 'm2', 'm3'].map((name, at) => ({ name, client: ports[at], peer: ports[at + 3] }));
  const restore = async ({ name, peer }, token: string) => {
    const { stdout, stderr } = await printed(
      ...['snapshot', 'restore', SNAPSHOT, '--name', name, '--data-dir', join(root, `${name}-${token}`)],
      ...['--initial-cluster', members.map((one) => `${one.name}=${url(one.peer)}`).join()],
      ...['--initial-cluster-token', token, '--initial-advertise-peer-urls', url(peer)],
    );
    assert.match(stderr, /after an earlier restore.*--revision \d+/);
    return /as cluster (\w+)/.exec(stdout)?.[1];
  };
  const ids = new Set();
  for (const member of members) ids.add(await restore(member, 'etcd-cluster-1'));
  assert.equal(ids.size, 1);
  assert(!ids.has(await restore(members[0], 'etcd-cluster-2')));
  const endpoints = await Promise.all(
    members.map(({ name, client, peer }) => start(t, name, join(root, `${name}-etcd-cluster-1`), client, peer)),
  );
  const asRoot = (...words: string[]) => etcdctl(endpoints[2], '--user=root:secret', ...words, '-w', 'json');
  assert.deepEqual(etcdctlKeys(await asRoot('get', '', '--prefix')), etcdctlKeys(fixture('keys.json').toString()));
  const listed = JSON.parse(await asRoot('member', 'list')).members.flatMap(({ peerURLs }) => peerURLs);
  assert.deepEqual(listed.sort(), members.map(({ peer }) => url(peer)).sort());
});

test("'coterie etcd' sends snapshots in etcd's format to etcdctl, and in Coterie's to 'backup' of this and the last release", {
  skip,
}, async (t) => {
  const [client, peer] = await freePorts(2);
  const endpoint = await start(t, 'default', join(root, 'alone'), client, peer);
  await etcdctl(endpoint, 'user', 'add', 'ann:secret');
  const file = join(root, 'saved');
  await etcdctl(endpoint, 'snapshot', 'save', file);
  await etcdctl(endpoint, 'snapshot', 'status', file);
  assert.match(await readFile(file, 'latin1'), /\$2b\$10\$/);
  const backup = ['backup', file, '--endpoints', `127.0.0.1:${client}`];
  await printed(...backup);
  const { code, stderr } = await execute(process.execPath, [(await unpackRelease('822f9756')).main, ...backup]);
  assert.equal(code, 0, stderr);
  assert.equal(JSON.parse((await printed('restore', file, '--check', '--json')).stdout).format, 'coterie');
});
