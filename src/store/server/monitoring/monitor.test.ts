// Slow: the quick run omits this file.
// Needs its own process: refusals are counted for the whole process.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { execute } from '../../../../test/support/command.ts';
import { freePorts } from '../../../../test/support/ports.ts';
import { isEtcdMissing } from '../../../../test/support/servers/etcd.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { until } from '../../../../test/support/until.ts';
import { connectBackend } from '../../client/connection.ts';
import { open } from '../../embedded/open.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { connect } from '../../facade/connect.ts';
import { put } from '../../machine/requests.ts';
import { enableSharding, LONG_TIMEOUT, serveMember, serveMembers } from '../served.fixture.ts';
import { pingTargets } from './monitor.ts';

/** Waits until the text of a page matches all patterns. */
async function shows(url: string, ...wanted: readonly RegExp[]): Promise<void> {
  let text = '';
  const look = async () => {
    text = (await (await fetch(`http://${url}`)).text()).replace(/( ?<[^>]*>)+ ?/g, ' ');
    return wanted.every((each) => each.test(text)) || undefined;
  };
  await until(look, () => `${wanted.filter((each) => !each.test(text))} in ${text}`);
}

test('native and gRPC calls are counted alike, with their statuses and bytes', async () => {
  await using served = await serveMember();
  // Otherwise a timer logs the new store's retention setting at an unpredictable time.
  await served.member.applyRetention();
  await using native = connect(served.address);
  await using grpc = new BackedStore(connectBackend([served.address], {}));
  for (const store of [grpc, native]) {
    await store.put('key', 'x'.repeat(5_000));
    await store.get('key');
    await assert.rejects(store.get('key', { revision: 99 }), { code: 'futureRevision' });
  }
  const text = await (await fetch(`http://${served.address}/metrics`)).text();
  const range = 'grpc_method="Range",grpc_service="etcdserverpb.KV",grpc_type="unary"';
  for (const line of [
    `grpc_server_started_total{${range}} 4`,
    `grpc_server_handled_total{grpc_code="OK",${range}} 2`,
    `grpc_server_handled_total{grpc_code="OutOfRange",${range}} 2`,
    `grpc_server_handling_seconds_bucket{${range},le="+Inf"} 4`,
    'etcd_server_leader_changes_seen_total 1',
    'etcd_server_proposals_failed_total 0',
    'etcd_server_proposals_pending 0',
    `etcd_server_proposals_applied_total ${served.member.status().appliedSlot}`,
    'etcd_server_version{server_version="3.7.0"} 1',
  ])
    assert.ok(text.includes(`\n${line}\n`), line);
  assert.match(text, /client_grpc_received_bytes_total \d{5}\n.*client_grpc_sent_bytes_total \d{5}\n/s);
});

/** The metrics that etcd 3.6's dashboard and alerts read (`contrib/mixin` in its source). */
const MIXIN_METRICS = `
  etcd_disk_backend_commit_duration_seconds etcd_disk_wal_fsync_duration_seconds etcd_mvcc_db_total_size_in_bytes
  etcd_mvcc_db_total_size_in_use_in_bytes etcd_network_client_grpc_received_bytes_total
  etcd_network_client_grpc_sent_bytes_total etcd_network_peer_received_bytes_total
  etcd_network_peer_round_trip_time_seconds etcd_network_peer_sent_bytes_total etcd_network_peer_sent_failures_total
  etcd_server_has_leader etcd_server_leader_changes_seen_total etcd_server_proposals_applied_total
  etcd_server_proposals_committed_total etcd_server_proposals_failed_total etcd_server_proposals_pending
  etcd_server_quota_backend_bytes grpc_server_handled_total grpc_server_handling_seconds grpc_server_started_total
  process_resident_memory_bytes`;

test("a sharded store has the metrics of etcd's dashboard, and counts the proposals of its shards", async () => {
  await using served = await serveMember();
  await enableSharding([served], ['m']);
  const scrape = async () => (await fetch(`http://${served.address}/metrics`)).text();
  const applied = async () => Number(/^etcd_server_proposals_applied_total (\d+)$/m.exec(await scrape())?.[1]);
  const before = await applied();
  for (let count = 0; count < 50; count += 1)
    await served.member.call(put(Buffer.from('key'), Buffer.from('')), LONG_TIMEOUT);
  assert.ok((await applied()) >= before + 50);
  const text = await scrape();
  for (const name of MIXIN_METRICS.trim().split(/\s+/)) assert.ok(text.includes(`# TYPE ${name} `), name);
});

test('a service instance exports its own calls and disk latencies on its single port', async (t) => {
  const directory = temporaryDirectory(t);
  const a = `127.0.0.1:${await freePorts(1)}`;
  await using store = await open(directory, { name: 'a', cluster: { a } });
  await store.put('key', 'value');
  await shows(
    `${a}/metrics`,
    /"OK",grpc_method="Put".* 1\n/,
    /quota_backend_bytes [1-9]/,
    /wal_fsync_duration_seconds_count [1-9]/,
  );
});

test('the page and metrics track a cluster as it loses its leader, and then its quorum', async (t) => {
  const all = await serveMembers(['a', 'b', 'c']);
  t.after(() => Promise.all(all.map((each) => each[Symbol.asyncDispose]())));
  const leader = await until(
    () => all.find(({ member }) => member.status().leader === member.name),
    () => 'a leader',
  );
  const [here, other] = all.filter((each) => each !== leader);
  assert.ok(here !== undefined && other !== undefined);
  const [metrics, to] = [
    `${here.address}/metrics`,
    (of = leader) => `{To="${of.member.status().memberId.toString(16)}"}`,
  ];
  {
    await using store = connect(other.address, { discover: false });
    await store.lease(600, { keepAlive: false });
    await store.put('key', 'value');
    await store.watch('key', { revision: 1 })[Symbol.asyncIterator]().next();
    await shows(
      here.address,
      /✓ Healthy: . is the leader/,
      /keys 1 .* leases 1 watchers 1 /,
      /lag 0 calls\/s \d+ watchers 1 round trip \d/,
    );
    await shows(metrics, RegExp(`round_trip_time_seconds_count${to(other)} [1-9]`), /bytes_total{From="\w+"} [1-9]/);
  }
  await shows(`${other.address}/metrics`, /watcher_total 0\n/, /"Canceled",grpc_method="Watch".*"bidi_stream"} 1\n/);
  const failures = RegExp(`sent_failures_total${to()} [1-9]`);
  await leader[Symbol.asyncDispose]();
  await shows(
    here.address,
    RegExp(`✕ No response from ${leader.member.name}; one more failure stops the store`),
    /elected in round.*\n.*elected in round/,
  );
  await other[Symbol.asyncDispose]();
  await shows(here.address, /✕ No response from ., .; . sees no quorum/);
  const cancel = new AbortController();
  const write = here.member.call(put(Buffer.from('key'), Buffer.from('')), { ...LONG_TIMEOUT, signal: cancel.signal });
  await shows(metrics, /proposals_pending 1\n/);
  cancel.abort();
  await assert.rejects(write, { name: 'AbortError' });
  await shows(metrics, failures, /has_leader 0\n/, /proposals_failed_total 1\n/, /proposals_pending 0\n/);
  await shows(`${here.address}/livez`, /^ok/);
});

test('names are HTML-escaped on the page', async () => {
  await using served = await serveMember({ name: '<img>', clientAddress: '<img>' });
  const page = await (await fetch(`http://${served.address}`)).text();
  assert.match(page, /&lt;img>/);
  assert.doesNotMatch(page, /<img/);
});

test('enabling authentication is logged, and the page then requires a user while probes stay public', {
  skip: isEtcdMissing,
}, async () => {
  const events: unknown[] = [];
  await using served = await serveMember({ onLog: (_, fields) => events.push(fields?.event) });
  const flags = ['--endpoints', served.address, '--dial-timeout=60s', '--command-timeout=60s'];
  for (const typed of ['user add root:right', 'auth enable'])
    await execute('etcdctl', [...flags, ...typed.split(' ')], { env: { ETCDCTL_API: '3' } });
  const get = async (path: string, user?: string) =>
    (await fetch(`http://${served.address}${path}`, { headers: user ? { authorization: `Basic ${btoa(user)}` } : {} }))
      .status;
  assert.deepEqual(
    [await get('/'), await get('/', 'root:wrong'), await get('/', 'root:right'), await get('/readyz')],
    [401, 401, 200, 200],
  );
  await shows(`${served.address}/metrics`, /refused_total{door="http",reason="unauthenticated"} 2\n/);
  await until(
    () => events.find((event) => event === 'auth'),
    () => 'a line in the log',
  );
});

test('a member of a large store pings eight others per second, and all of them in rotation', () => {
  const members = [...'abcdefghijklmnopqrstuvwxy'];
  assert.deepEqual([1, 2, 3].flatMap((second) => pingTargets(members, 'a', second)).sort(), members.slice(1));
  assert.equal(members.filter((own) => pingTargets(members, own, 1).includes('m')).length, 8);
  assert.deepEqual(pingTargets(['a', 'b', 'c'], 'b', 7).sort(), ['a', 'c']);
});
