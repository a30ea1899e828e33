// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { plainKeys } from '../../../../test/etcd-snapshots/snapshots.ts';
import { Etcd, isEtcdMissing } from '../../../../test/support/servers/etcd.ts';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { connect, open } from '../../../exports/coterie.ts';
import { CertificateAuthority } from '../../../store/admin/certificate-authority.ts';
import { copyToNewDirectory } from '../../../store/backup/copy/copy.ts';
import { connectNatively } from '../../../store/client/connection.ts';
import { loadSecurity } from '../../../store/server/security.ts';
import { LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const root = temporaryDirectory();
const newPath = pathsIn(root);
const withEtcd = { skip: isEtcdMissing };

const everything = async (store) => plainKeys(await Readable.from(store.range({ prefix: '' })).toArray());
const firstChange = (store, revision) => store.watch({ prefix: '' }, { revision })[Symbol.asyncIterator]().next();

/** Writes several pages of keys, most of them in one revision. Returns the last revision. */
async function fill(store) {
  await store.transact((tx) => {
    for (let key = 0; key < 50; key += 1) tx.put(`k${key}`, 'first');
  });
  await store.delete('k3');
  await store.put('k7', 'second');
  return (await store.put('k7', 'third')).revision;
}

test('a copy from etcd into a new directory keeps revisions, and an old watcher gets an error', withEtcd, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using source = connect(etcd.address, LONG_TIMEOUT);
  const revision = await fill(source);
  const directory = newPath();
  const { stdout, stderr } = await runRecorded(['copy', etcd.address, directory, '--json']);
  assert.doesNotMatch(stderr, /warning/);
  const { startRevision, ...result } = JSON.parse(stdout);
  assert.deepEqual(result, { copied: 49, leases: 0, revision });
  await using copy = await open(directory);
  assert.deepEqual(await everything(copy), await everything(source));
  await assert.rejects(firstChange(copy, revision + 1), { code: 'compacted' });
  assert(startRevision > 1e12 && startRevision < 1e14);
  assert.equal((await copy.put('k7', 'fourth')).revision, startRevision + 1);
  assert.equal((await copy.get('k7')).version, 4);
});

test("copy warns that the source's users are not copied", withEtcd, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using served = await serveMember();
  for (const { address } of [etcd, served]) {
    for (const line of ['user add root', 'role add root', 'user grant root root', 'auth enable'])
      await runRecorded([...line.split(' '), '--endpoints', address], { input: async () => 'secret' });
    const { code, stderr } = await runRecorded(['copy', address, newPath(), '--user', 'root:secret']);
    assert.equal(code, 0, stderr);
    assert.match(stderr, /warning: the source has users, which were not copied.*authentication is off/);
  }
});

test("backup refuses an etcd server, and suggests etcd's snapshot command", withEtcd, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  const { stderr } = await runRecorded(['backup', newPath(), '--endpoints', etcd.address]);
  assert.match(stderr, /If the server is etcd, run 'etcdctl snapshot save FILE'/);
});

test('copy reads at one revision, and leaves no directory if that revision is compacted', async () => {
  await using served = await serveMember();
  await using source = connect(served.address, LONG_TIMEOUT);
  await fill(source);
  const backend = connectNatively(served.address, LONG_TIMEOUT);
  await using _closed = { [Symbol.asyncDispose]: () => backend.close() };
  const afterFirstPage = (disturb) => {
    let pages = 0;
    const call = async (request) => {
      if (request.type === 'range' && request.revision > 0 && ++pages === 2) await disturb();
      return backend.call(request, undefined);
    };
    return { call };
  };
  const [before, whole, failed] = [await everything(source), newPath(), newPath()];
  await copyToNewDirectory(
    afterFirstPage(() => source.delete('k9')),
    whole,
    () => {},
  );
  await using copy = await open(whole);
  assert.deepEqual(await everything(copy), before);
  const compacting = afterFirstPage(async () => source.compact((await source.put('k', 'v')).revision));
  await assert.rejects(
    copyToNewDirectory(compacting, failed, () => {}),
    /the source compacted revision \d+ while/,
  );
  assert.equal(existsSync(failed), false);
});

test("copy replaces a killed copy's leftovers, keeps unrelated files, and never overwrites Coterie or etcd data", async () => {
  await using served = await serveMember();
  await using source = connect(served.address, LONG_TIMEOUT);
  await fill(source);
  const directoryWith = async (...folders) => {
    const directory = newPath();
    for (const folder of folders) await mkdir(join(directory, folder), { recursive: true });
    return directory;
  };
  const copy = (to) => runRecorded(['copy', served.address, to]);
  const killed = await directoryWith('storage', 'notes');
  assert.match((await copy(killed)).stderr, /is not empty \(storage\)/);
  await writeFile(join(killed, 'restore-incomplete'), '');
  assert.equal((await copy(killed)).stdout, 'copied 49 keys\n');
  assert.deepEqual((await readdir(killed)).sort(), ['identity.json', 'notes', 'storage']);
  const etcd = await directoryWith('member/snap');
  assert.match((await copy(etcd)).stderr, /holds etcd's data/);
  assert.match((await runRecorded(['copy', etcd, newPath()])).stderr, /holds etcd's data/);
  assert.deepEqual(await readdir(etcd), ['member']);
});

test("a copy to etcd needs no large transaction, and names a key that exceeds etcd's limit", withEtcd, async (t) => {
  const etcd = await Etcd.start(undefined, '--max-txn-ops=1', '--max-request-bytes=100000');
  t.after(() => etcd.stop());
  await using served = await serveMember();
  await using source = connect(served.address, LONG_TIMEOUT);
  await fill(source);
  const copy = () => runRecorded(['copy', served.address, etcd.address, '--accept-lower-tokens']);
  for (const bytes of [100_000, 1_000_000]) {
    await source.put('large', new Uint8Array(bytes));
    const { code, stderr } = await copy();
    assert.notEqual(code, 0);
    assert.match(stderr, new RegExp(`the key "large", whose value has ${bytes} bytes .*--max-request-bytes`));
  }
  await source.delete('large');
  assert.equal((await copy()).stdout, 'copied 49 keys\n');
});

test('TLS flags apply to the side without http://, and are rejected if neither side can use TLS', async () => {
  const authority = await CertificateAuthority.open(newPath());
  const tls = { ca: authority.ca, ...(await authority.issue('a', ['127.0.0.1'], 1)) };
  await using plain = await serveMember();
  await using secure = await serveMember(loadSecurity(tls));
  const copyTo = (to) =>
    runRecorded(['copy', `http://${plain.address}`, to, '--ca', tls.ca, '--cert', tls.cert, '--key', tls.key]);
  assert.equal((await copyTo(secure.address)).code, 0);
  assert.match((await copyTo(newPath())).stderr, /has http:\/\/, but --ca turns TLS on/);
});

test('an address without a scheme uses TLS if the other side or the endpoints have https://', async () => {
  await using plain = await serveMember();
  await using other = await serveMember();
  const https = `https://${other.address}`;
  const backup = newPath();
  await runRecorded(['backup', backup, '--endpoints', plain.address]);
  const env = { COTERIE_ENDPOINTS: https };
  const results = await Promise.all([
    runRecorded(['copy', plain.address, newPath()], { env }),
    runRecorded(['copy', plain.address, https]),
    runRecorded(['restore', backup, '--into', plain.address], { env }),
  ]);
  for (const { stderr } of results) assert.match(stderr, new RegExp(`${plain.address}\\b.*TLS`));
  assert.equal((await runRecorded(['copy', `http://${plain.address}`, newPath()], { env })).code, 0);
});
