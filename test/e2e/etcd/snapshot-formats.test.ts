/** `coterie etcd` sends a snapshot in etcd's format to every client but Coterie's own. */
import assert from 'node:assert/strict';
import { createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { maintenanceService } from '../../../src/store/api/maintenance_pb.ts';
import { checkBackup } from '../../../src/store/backup/file/backup-file.ts';
import { checkEtcdSnapshot } from '../../../src/store/etcd/snapshot/snapshot.ts';
import { TestClient } from '../../../src/store/server/transport/grpc/test-client.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { execute } from '../../support/command.ts';
import { freePorts } from '../../support/ports.ts';
import { pathsIn, temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithout, tool } from '../../support/tools.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { at, start } from './etcd-command.ts';

const newPath = pathsIn(temporaryDirectory());

/** Saves a snapshot as a program does that uses grpc-js with its default options. */
async function saveWithGrpcJs(address: string): Promise<string> {
  using client = new TestClient(address);
  const { path, response } = maintenanceService.snapshot;
  const toBlob = (message: Buffer) => response.decode(message).blob;
  const file = newPath();
  await pipeline(client.grpc.makeServerStreamRequest(path, Buffer.from, toBlob, ''), createWriteStream(file));
  return file;
}

test('the format of a snapshot depends on the client', async (t) => {
  const [client, peer] = await freePorts(2);
  const address = `127.0.0.1:${client}`;
  await start(t, {
    'data-dir': newPath(),
    'listen-client-urls': at(client),
    'advertise-client-urls': at(client),
    'listen-peer-urls': at(peer),
  });
  await using store = connect(address, { timeoutMs: PATIENCE_MS });
  const { revision } = await store.put('key', 'value');

  await t.test("a grpc-js program gets etcd's format", async () => {
    const options = { skipHashCheck: false, onProgress: () => {} };
    assert.equal((await checkEtcdSnapshot(await saveWithGrpcJs(address), options)).revision, revision);
  });

  await t.test(
    'etcdctl reads and restores a snapshot saved by a grpc-js program',
    { skip: skipWithout('etcdctl') },
    async () => {
      const file = await saveWithGrpcJs(address);
      const status = await execute(tool('etcdctl'), ['snapshot', 'status', file, '--write-out=json']);
      assert.equal(status.code, 0, status.stderr);
      assert.equal(JSON.parse(status.stdout).revision, revision);
      const restore = await execute(tool('etcdctl'), ['snapshot', 'restore', file, '--data-dir', newPath()]);
      assert.equal(restore.code, 0, restore.stderr);
    },
  );

  await t.test("coterie backup gets Coterie's format", async () => {
    const file = newPath();
    const { code, stderr } = await runRecorded(['backup', file, '--endpoints', address]);
    assert.equal(code, 0, stderr);
    assert.equal((await checkBackup(file)).revision, revision);
  });

  await t.test("coterie backup of 0.10 gets Coterie's format", async () => {
    const { main } = await unpackRelease('822f9756');
    const file = newPath();
    const words = ['--conditions=coterie-source', main, 'backup', file, '--endpoints', address];
    const { code, stderr } = await execute(process.execPath, words);
    assert.equal(code, 0, stderr);
    assert.equal((await checkBackup(file)).revision, revision);
  });
});
