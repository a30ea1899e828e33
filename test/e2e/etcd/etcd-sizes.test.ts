/** The sizes that `coterie etcd` reports, as etcd-defrag uses them. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, op } from '../../../src/exports/coterie.ts';
import { maintenanceService } from '../../../src/store/api/maintenance_pb.ts';
import { TestClient } from '../../../src/store/server/transport/grpc/test-client.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { at, call, start } from './etcd-command.ts';

const QUOTA_BYTES = 1_000_000;
/** etcd-defrag's default. It disarms the alarm only if `dbSize` is at most this fraction of the quota. */
const DISARM_THRESHOLD = 0.9;
const directory = temporaryDirectory();

for (const layout of ['single', 'sharded'])
  test(`${layout}: after a full store is cleaned up, dbSize lets etcd-defrag disarm its alarm`, async (t) => {
    const [client, peer] = await freePorts(2);
    const [url, address] = [at(client), `127.0.0.1:${client}`];
    const member = await start(t, {
      'data-dir': join(directory, layout),
      'listen-client-urls': url,
      'advertise-client-urls': url,
      'listen-peer-urls': at(peer),
      'quota-backend-bytes': QUOTA_BYTES,
      'feature-gates': 'FastLeaseKeepAlive=true,PriorityRequest=true',
    });
    assert.match(member.log.join('\n'), /ignoring flags .*--feature-gates/);
    if (layout === 'sharded')
      assert.equal((await runRecorded(['shards', 'grow', '--at', 'm', '--endpoints', address])).code, 0);
    await using store = connect(address, { timeoutMs: 60_000 });
    const write = (prefix, batch) =>
      store.commit({ success: Array.from({ length: 100 }, (_, key) => op.put(`${prefix}/${batch}/${key}`, 'value')) });
    for (let batch = 0; batch < 150; batch += 1) await write('kept', batch);
    await assert.rejects(
      async () => {
        for (;;) await store.put('waste', Buffer.alloc(20_000));
      },
      { code: 'noSpace' },
    );
    const { revision } = await store.delete('waste');

    await call(url, 'kv/compaction', { revision });
    await call(url, 'maintenance/defragment');
    const { dbSize, dbSizeInUse, dbSizeQuota } = await call(url, 'maintenance/status');
    assert.equal(Number(dbSizeQuota), QUOTA_BYTES);
    assert.ok(Number(dbSizeInUse) <= Number(dbSize) && Number(dbSize) <= DISARM_THRESHOLD * QUOTA_BYTES, dbSize);

    using goClient = new TestClient(address, { 'grpc.primary_user_agent': 'grpc-go/1.70.0' });
    using nodeClient = new TestClient(address);
    const sizeFor = async (client) => (await client.call(maintenanceService.status, {})).storageBytes;
    for (const client of [goClient, nodeClient]) assert.ok((await sizeFor(client)) <= DISARM_THRESHOLD * QUOTA_BYTES);
    const metrics = await (await fetch(`${url}/metrics`)).text();
    const inMetrics = Number(/^etcd_mvcc_db_total_size_in_bytes (\d+)/m.exec(metrics)?.[1]);
    for (const fileBytes of [(await store.status()).storageBytes, inMetrics])
      assert.ok(fileBytes > DISARM_THRESHOLD * QUOTA_BYTES, `the files have ${fileBytes} bytes`);

    const { alarms } = await call(url, 'maintenance/alarm', { action: 'GET' });
    for (const alarm of alarms) await call(url, 'maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });
    await store.put('writable', 'again');
  });
