import assert from 'node:assert/strict';
import { chmod, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { connect } from '../../src/exports/coterie.ts';
import { base64, post } from '../../src/store/server/transport/gateway/client.fixture.ts';
import { coterie } from '../support/command.ts';
import { sample } from '../support/seeds.ts';
import { TestCluster } from '../support/servers/cluster.ts';
import { skipWithout } from '../support/tools.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { PATRONI_PREFIX, PATRONI_TOOLS, Patroni } from './patroni.ts';

const ROWS = 'SELECT string_agg(note, $$,$$ ORDER BY note) FROM notes';

const USER = { user: 'patroni', password: 'secret' };

async function enableAuth(address: string): Promise<void> {
  const perm = { permType: 'READWRITE', key: base64('/service/'), range_end: base64('/service0') };
  const steps = [USER.user, 'root'].flatMap((name) => [
    ['user/add', { name, password: USER.password }],
    ['role/add', { name }],
    ['user/grant', { user: name, role: name }],
  ]);
  for (const [route, request] of [...steps, ['role/grant', { name: USER.user, perm }], ['enable', {}]]) {
    const { status, body } = await post(address, `/v3/auth/${route}`, request);
    assert.equal(status, 200, body.message);
  }
}

/** Returns an idempotent INSERT statement. It fails on a standby. */
function insert(note: string): string {
  return `CREATE TABLE IF NOT EXISTS notes (note text PRIMARY KEY); INSERT INTO notes VALUES ('${note}') ON CONFLICT DO NOTHING`;
}

const VARIANTS = [
  { title: 'Patroni on a single group' },
  { title: 'Patroni on a sharded store', isSharded: true },
  { title: 'Patroni as a user with access to its prefix only', hasAuth: true },
  { title: 'Patroni on a sharded store, as a user with access to its prefix only', isSharded: true, hasAuth: true },
];

for (const { title, isSharded, hasAuth } of sample(VARIANTS, (each) => each.isSharded && each.hasAuth)) {
  describe(title, { skip: skipWithout(...PATRONI_TOOLS), timeout: 900_000 }, () => {
    let cluster: TestCluster;
    let directory: string;
    const servers: Patroni[] = [];

    async function withStore(use) {
      await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS, ...(hasAuth && USER) });
      return await use(store);
    }

    const leaderName = () => withStore(async (store) => (await store.get(`${PATRONI_PREFIX}leader`))?.valueText);

    /** Returns the primary and then the standby. On a busy machine they may have changed roles. */
    async function roles(): Promise<Patroni[]> {
      const name = await until(leaderName, () => `no leader key:\n${servers.map(({ log }) => log).join('\n')}`);
      return servers[0].name === name ? servers : servers.toReversed();
    }

    before(async () => {
      directory = await mkdtemp(join(tmpdir(), 'coterie-patroni-'));
      await chmod(directory, 0o755);
      cluster = await TestCluster.start(3);
      if (isSharded) {
        // One lease then holds keys in two shards, `leader` and `members/…`, and Patroni's watch spans both.
        const at = `${PATRONI_PREFIX}m`;
        const grown = await coterie(['shards', 'grow', '--at', at, `--endpoints=${cluster.endpoints}`]);
        assert.equal(grown.code, 0, grown.stderr);
      }
      if (hasAuth) await enableAuth(cluster.endpoints[0]);
    });

    after(async () => {
      await Promise.all(servers.map((server) => server.kill()));
      await cluster?.close();
      await rm(directory, { recursive: true, force: true });
    });

    test('Patroni elects a primary, and a standby replicates its row', async () => {
      // Without `use_proxies`, Patroni 3 lists the members before it logs in, which etcd 3.6 refuses too.
      const credentials = { username: USER.user, password: USER.password, use_proxies: true };
      const etcd3 = { hosts: cluster.endpoints, ...(hasAuth && credentials) };
      servers.push(await Patroni.start('first', directory, etcd3));
      await servers[0].untilSql(insert('before'), '');
      servers.push(await Patroni.start('second', directory, etcd3));
      await servers[1].untilSql(ROWS, 'before');
      const [, standby] = await roles();
      await standby.untilSql('SELECT pg_is_in_recovery()', 't');
    });

    test("after the store's leader and the primary are killed, the standby takes over with the row", async () => {
      assert.equal(servers.length, 2, 'both servers have started');
      const leader = await until(
        () => withStore(async (store) => (await store.status()).leader ?? undefined),
        () => 'the store has no leader',
      );
      await cluster.node(leader).kill();
      const [primary, standby] = await roles();
      await primary.kill();
      await standby.untilSql(insert('later'), '');
      await standby.untilSql(ROWS, 'before,later');
      assert.equal(await leaderName(), standby.name);
    });
  });
}
