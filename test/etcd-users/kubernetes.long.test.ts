import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { connect } from '../../src/exports/coterie.ts';
import { coterie } from '../support/command.ts';
import { IS_WIDE } from '../support/seeds.ts';
import { TestCluster } from '../support/servers/cluster.ts';
import { skipWithout } from '../support/tools.ts';
import { until } from '../support/until.ts';
import { ApiServer, CONFIG_MAPS, namesOf } from './api-server.ts';

/** Shard boundaries. The first one splits the ConfigMaps that the tests list and watch. */
const BOUNDARIES = '/registry/configmaps/default/m,/registry/leases/';

/** Returns sorted names on both sides of the first boundary. */
function namesWith(word: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${index % 2 === 0 ? 'a' : 'z'}-${word}-${index}`).sort();
}

// Unless SEEDS=wide, test only a sharded store. kubernetes-migration.long.test.ts and the conformance tests cover a
// single group.
for (const isSharded of IS_WIDE ? [false, true] : [true]) {
  const title = `kube-apiserver on ${isSharded ? 'a sharded store' : 'a single group'}`;
  describe(title, { skip: skipWithout('kube-apiserver'), timeout: 900_000 }, () => {
    let cluster: TestCluster;
    let api: ApiServer;

    before(async () => {
      cluster = await TestCluster.start(3, ['--watch-progress-interval', '5s']);
      if (isSharded) {
        const grown = await coterie(['shards', 'grow', '--at', BOUNDARIES, `--endpoints=${cluster.endpoints}`]);
        assert.equal(grown.code, 0, grown.stderr);
      }
      api = await ApiServer.create(
        cluster.endpoints,
        '--etcd-compaction-interval=0',
        '--etcd-count-metric-poll-period=1s',
      );
      await api.start();
    });

    after(async () => {
      await api?.close();
      await cluster?.close();
    });

    test('kube-apiserver creates, reads, updates and deletes an object, and a watch reports each change', async () => {
      const from = (await api.ok('GET', CONFIG_MAPS)).metadata.resourceVersion;
      const path = `${CONFIG_MAPS}/settings`;
      const created = await api.ok('POST', CONFIG_MAPS, { metadata: { name: 'settings' }, data: { level: '1' } });
      assert.equal((await api.call('POST', CONFIG_MAPS, { metadata: { name: 'settings' } })).status, 409);
      await api.ok('PUT', path, { ...created, data: { level: '2' } });
      assert.equal((await api.call('PUT', path, { ...created, data: { level: 'stale' } })).status, 409);
      await api.ok('PATCH', path, { data: { level: '3' } });
      assert.deepEqual((await api.ok('GET', path)).data, { level: '3' });
      await api.ok('DELETE', path);
      assert.equal((await api.call('GET', path)).status, 404);

      const seen = [];
      for await (const { type, object } of api.watch(CONFIG_MAPS, `resourceVersion=${from}`)) {
        seen.push(`${type} ${object.data?.level}`);
        if (type === 'DELETED') break;
      }
      assert.deepEqual(seen, ['ADDED 1', 'MODIFIED 2', 'MODIFIED 3', 'DELETED 3']);
    });

    test('kube-apiserver stores an Event under a lease', async () => {
      const event = { metadata: { name: 'started' }, involvedObject: { namespace: 'default' } };
      await api.ok('POST', '/api/v1/namespaces/default/events', event);
      await using store = connect(cluster.endpoints, { timeoutMs: 60_000 });
      const stored = await store.get('/registry/events/default/started');
      assert.ok(stored.lease > 0n);
    });

    test('the pages of a list show one revision while objects change', async () => {
      const names = namesWith('page', 40);
      await Promise.all(names.map((name) => api.createConfigMap(name)));
      const listed = [];
      for (let next = '', page = 0; next !== undefined; page += 1) {
        const list = await api.ok('GET', `${CONFIG_MAPS}?limit=7&continue=${next}`);
        assert.ok(list.items.length <= 7);
        listed.push(...namesOf(list));
        next = list.metadata.continue;
        await api.ok('DELETE', `${CONFIG_MAPS}/${names.at(-1 - page)}`);
        await api.createConfigMap(`z-late-${page}`);
      }
      assert.deepEqual(listed, names);
    });

    test('a streamed list has every object, and ends with a bookmark', async () => {
      await api.createConfigMap('z-newest');
      const streamed = [];
      const query = 'sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true';
      for await (const { type, object } of api.watch(CONFIG_MAPS, query)) {
        if (object.metadata.annotations?.['k8s.io/initial-events-end'] === 'true') break;
        assert.equal(type, 'ADDED', JSON.stringify(object));
        streamed.push(object.metadata.name);
      }
      assert.ok(streamed.includes('z-newest'));
      assert.deepEqual(streamed.sort(), namesOf(await api.ok('GET', CONFIG_MAPS)));
    });

    test('kube-apiserver serves consistent lists from its cache, and counts objects', async () => {
      const cached = () =>
        api.metric(
          'apiserver_watch_cache_consistent_read_total',
          'resource="configmaps"',
          'success="true"',
          'fallback="false"',
        );
      const before = await cached();
      let round = 0;
      // On a busy machine the cache may be late, and the list then falls back to the store.
      await until(
        async () => {
          round += 1;
          await api.createConfigMap(`a-cached-${round}`);
          // A write to another resource moves the revision, so that the cache needs a progress notification.
          await api.ok('POST', '/api/v1/namespaces/default/secrets', { metadata: { name: `other-${round}` } });
          assert.ok(namesOf(await api.ok('GET', CONFIG_MAPS)).includes(`a-cached-${round}`));
          return (await cached()) > before || undefined;
        },
        () => 'no list was served from the cache',
      );
      await until(
        async () => (await api.metric('apiserver_storage_objects', 'resource="secrets"')) === round || undefined,
        () => `the API server does not count ${round} secrets`,
      );
    });

    test('a watch reports every object once while the leader is killed', async () => {
      const from = (await api.ok('GET', CONFIG_MAPS)).metadata.resourceVersion;
      const names = namesWith('failover', 60);
      const leader = await cluster.leader();
      const writers = [0, 1, 2].map(async (writer) => {
        for (let index = writer; index < names.length; index += 3) {
          if (index === 15) await leader.kill();
          await api.createConfigMap(names[index]);
        }
      });
      await Promise.all(writers);
      await api.createConfigMap('last');
      const seen = [];
      for await (const { type, object } of api.watch(CONFIG_MAPS, `resourceVersion=${from}`)) {
        assert.equal(type, 'ADDED', JSON.stringify(object));
        if (object.metadata.name === 'last') break;
        seen.push(object.metadata.name);
      }
      assert.deepEqual(seen.sort(), names);
      await cluster.startAll();
    });

    test('kube-apiserver compacts the store, and then refuses old revisions but keeps every object', async () => {
      const old = await api.ok('GET', CONFIG_MAPS);
      await api.createConfigMap('z-compacted');
      await api.close();
      // Without its cache, the API server reads pages and old revisions from the store.
      api = await ApiServer.create(cluster.endpoints, '--etcd-compaction-interval=3s', '--watch-cache=false');
      await api.start();
      const { resourceVersion } = old.metadata;
      const exact = `${CONFIG_MAPS}?resourceVersion=${resourceVersion}&resourceVersionMatch=Exact`;
      await until(
        async () => {
          const { status, body } = await api.call('GET', exact);
          if (status === 200) assert.deepEqual(namesOf(body), namesOf(old));
          return status === 410 || undefined;
        },
        () => 'the old revision is still served',
      );
      const watch = api.watch(CONFIG_MAPS, `resourceVersion=${resourceVersion}`);
      const { value: first } = await watch.next();
      await watch.return();
      assert.deepEqual([first.type, first.object.code], ['ERROR', 410]);
      assert.deepEqual(namesOf(await api.ok('GET', CONFIG_MAPS)), [...namesOf(old), 'z-compacted'].sort());
    });
  });
}
