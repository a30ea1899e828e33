// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { test } from 'node:test';
import { eventually } from '../../../../test/support/until.ts';
import { connect } from '../../../exports/coterie.ts';
import { maintenanceService } from '../../api/maintenance_pb.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { renderMetrics } from './metrics.ts';
import { scrape, scrapeUntil } from './scrape.fixture.ts';

const LAST_BACKUP = 'coterie_backup_last_served_timestamp_seconds';
const OVER_QUOTA = 'coterie_store_full{cause="quota"}';

for (const partitions of [0, 2]) {
  test(`writes are rejected once the quota-used metric exceeds the quota, with ${partitions} partitions`, async () => {
    await using served = await serveMember({ quotaBytes: 100_000 });
    if (partitions > 0) await enableSharding([served], partitions);
    await using store = connect(served.address, LONG_TIMEOUT);
    const share = (values) => values.get('coterie_quota_used_bytes') / values.get('coterie_quota_bytes');
    for (let key = 0; key < 9; key += 1) await store.put(`${key}`, new Uint8Array(10_000));
    const below = await scrapeUntil(served.address, (values) => share(values) > 0.9);
    assert.deepEqual([share(below) < 1, below.get(OVER_QUOTA)], [true, 0]);

    await store.put('last', new Uint8Array(10_000));
    const above = await scrapeUntil(served.address, (values) => share(values) > 1);
    assert.deepEqual([above.get(OVER_QUOTA), above.get('coterie_store_full{cause="disk"}')], [1, 0]);
    await assert.rejects(store.put('more', 'value'), { code: 'noSpace' });
  });
}

test('the store-full metric is set once a quorum depends on a member that is low on disk space', async (t) => {
  await using served = await serveMember();
  const { member, monitor } = served;
  const isFull = (fields = {}) =>
    renderMetrics({ ...member.status(), ...fields }, monitor).includes('coterie_store_full{cause="disk"} 1');
  const inCore = (states: string[]) =>
    isFull({
      members: states.map((state, at) => ({
        ...member.status().members[0],
        name: `n${at}`,
        learner: state === 'learner',
        reachability: state === 'down' ? 'unreachable' : 'reachable',
      })),
      otherDisks: states.map((state, at) => ({ member: `n${at}`, freeBytes: 1, isLow: state === 'low' })),
    });
  const inShard = (states: string[]) => {
    const nodes = states.map((state, at) => ({
      node: `n${at}`,
      health: state === 'down' ? 'silent' : 'live',
      isLowOnSpace: state === 'low',
    }));
    const replicas = nodes.filter((_, at) => states[at] !== 'learner').map(({ node }) => node);
    const stats = Object.create(monitor.sources.stats, {
      overview: { value: { nodes, groups: [{ group: 2, replicas, move: null, leases: 0 }], splits: [] } },
      stats: { value: () => ({ keys: 0 }) },
      leaderless: { value: new Set() },
      leases: { value: 0 },
    });
    const replaced = t.mock.property(monitor, 'sources', { ...monitor.sources, stats });
    const result = isFull();
    replaced.mock.restore();
    return result;
  };
  for (const [states, expected] of [
    ['up low down', true],
    ['up low down learner', true],
    ['up up low down down', true],
    ['up up low', false],
    ['up up down', false],
    ['up up up low down', false],
    ['low down down', false],
  ] as const)
    assert.deepEqual([inCore(states.split(' ')), inShard(states.split(' '))], [expected, expected], states);
});

test('a snapshot counts as a backup only if its caller reads it to the end', async (t) => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  for (let key = 0; key < 8; key += 1) await store.put(`${key}`, new Uint8Array(1_000_000));
  const session = connectHttp2(`http://${served.address}`);
  t.after(() => session.destroy());
  const { path } = maintenanceService.snapshot;
  const requestSnapshot = () =>
    session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }).end(new Uint8Array(5));

  const aborted = requestSnapshot();
  await once(aborted, 'readable');
  aborted.destroy();
  await eventually(() => served.monitor.calls.forPath(path).handled.some((count) => count > 0));
  assert.equal((await scrape(served.address)).get(LAST_BACKUP), 0);

  const startSeconds = Date.now() / 1_000;
  await once(requestSnapshot().resume(), 'end');
  assert.ok((await scrape(served.address)).get(LAST_BACKUP) >= startSeconds);
});
