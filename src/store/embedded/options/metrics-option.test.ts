// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { rename } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { sample } from '../../../../test/support/seeds.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually } from '../../../../test/support/until.ts';
import { open } from '../../../exports/coterie.ts';
import { scrape, scrapeUntil } from '../../server/monitoring/scrape.fixture.ts';

const LAST_BACKUP = 'coterie_backup_last_served_timestamp_seconds';
const PUTS = 'grpc_server_started_total{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"}';

for (const kind of sample(['plain', ':memory:', 'shared', 'cluster'], (each) => each !== 'shared')) {
  test(`a ${kind} store serves only metrics on the metrics port, and they count only complete backups`, async (t) => {
    const [port, peerPort] = await freePorts(2);
    const address = `127.0.0.1:${port}`;
    const directory = temporaryDirectory(t);
    await using store = await open(kind === ':memory:' ? kind : join(directory, 'data'), {
      metrics: port,
      shared: kind === 'shared',
      ...(kind === 'cluster' && { name: 'a', cluster: { a: `127.0.0.1:${peerPort}` } }),
    });
    await store.put('key', 'value');
    const values = await scrape(address);
    assert.deepEqual([values.get(PUTS), values.get(LAST_BACKUP)], [1, 0]);
    assert.equal(values.get('coterie_disk_free_bytes') > 0, kind !== ':memory:');
    for (const path of ['/', '/keys']) assert.equal((await fetch(`http://${address}${path}`)).status, 404);

    // The owner of a shared directory cannot know whether a client has saved the backup that it sent.
    if (kind !== 'shared') {
      const failing = new Writable({ write: (_, __, done) => done(), final: (done) => done(new Error('no upload')) });
      await assert.rejects(store.backup(failing), /no upload/);
      assert.equal((await store.status()).lastBackupServedAtMs, undefined);
    }
    for (const target of [new Writable({ write: (_, __, done) => done() }), join(directory, 'backup')]) {
      const startMs = Date.now();
      await store.backup(target);
      const servedSeconds = (await scrapeUntil(address, (each) => each.get(LAST_BACKUP) >= startMs / 1_000)).get(
        LAST_BACKUP,
      );
      assert.equal((await store.status()).lastBackupServedAtMs / 1_000, servedSeconds);
    }
  });
}

test('the port of the metrics moves to the next owner of a shared directory', async (t) => {
  const [port] = await freePorts(1);
  const [directory, options] = [temporaryDirectory(t), { shared: true, metrics: { port, host: '127.0.0.1' } }];
  const owner = await open(directory, options);
  await using next = await open(directory, options);
  await owner.close();
  const { revision } = await next.put('key', 'value');
  assert.equal((await scrape(`127.0.0.1:${port}`)).get('etcd_debugging_mvcc_current_revision'), revision);
});

test('a scrape fails once the store has stopped', async (t) => {
  const [port] = await freePorts(1);
  const directory = join(temporaryDirectory(t), 'data');
  await using store = await open(directory, { metrics: port });
  await rename(directory, `${directory}.moved`); // a deletion could fail, since the store still creates files
  await eventually(() =>
    store.put('key', 'value').then(
      () => false,
      () => true,
    ),
  );
  assert.equal((await fetch(`http://127.0.0.1:${port}/metrics`)).status, 503);
});

test('open() refuses a bad or busy port for the metrics', async (t) => {
  for (const metrics of [true, '9464', 0, 1.5, 65_536, null, {}, { port: 9_464, host: '' }])
    await assert.rejects(open(':memory:', { metrics } as never), /metrics.* must be/);
  const busy = createServer().listen(0, '127.0.0.1');
  t.after(() => busy.close());
  await once(busy, 'listening');
  await assert.rejects(open(':memory:', { metrics: busy.address().port }), { code: 'portInUse' });
});
