// Slow: the quick run omits this file.
/** Tests the `collection` commands with concurrent writers, against a sharded store and against etcd. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Etcd, isEtcdMissing } from '../../../../test/support/servers/etcd.ts';
import { connect } from '../../../exports/coterie.ts';
import { enableSharding, LONG_TIMEOUT, serveMembers } from '../../../store/server/served.fixture.ts';
import { cliAt, entries, usersOf } from './served-collections.fixture.ts';

const ENTRY_COUNT = 300;

async function importAndCheck(address: string): Promise<void> {
  await using store = connect(address, LONG_TIMEOUT);
  const namespace = store.namespace('t1/');
  const users = usersOf(namespace);
  const cli = (line, changes?) => cliAt(address)(`${line} --namespace t1/`, changes);
  await users.index('email').build();
  const pairs = Array.from({ length: ENTRY_COUNT }, (_, at) => [`u${at}`, { email: `${at}`, team: 'red' }] as const);
  assert.deepEqual(await cli('collection import users/', entries(...pairs)), {
    code: 0,
    stdout: `imported ${ENTRY_COUNT} entries\n`,
    stderr: '',
  });

  let isWriting = true;
  const writing = (async () => {
    for (let round = 0; isWriting; round += 1) {
      const key = `u${(round * 7) % ENTRY_COUNT}`;
      await users.delete(key);
      await users.put(key, { email: `new${round}`, team: `${round % 3}` }, round % 5 === 0 ? { ttlMs: 3_600_000 } : {});
    }
  })();
  try {
    for (const command of ['verify', 'repair']) {
      const { stdout, stderr } = await cli(`collection ${command} users/`);
      assert.match(stdout + stderr, /^email: \d+ entries, no faults\nteam: \d+ entries, no faults\n$/);
    }
  } finally {
    isWriting = false;
    await writing;
  }

  assert.match((await cli('put users/u1 {"email":"raw"}')).stderr, /bypasses the indexes/);
  assert.equal((await cli('collection repair users/')).code, 0);
  assert.equal((await users.index('email').get('raw'))?.key, 'u1');
  assert.match((await cli('collection export users/')).stderr, /^exported 300 entries, \d+ of them with a TTL\n$/);
}

test('a collection is imported, verified, repaired and exported in a sharded store', async () => {
  const [served] = await serveMembers(['a']);
  await using member = served;
  await enableSharding([member], 3);
  await importAndCheck(member.address);
});

test('a collection is imported, verified, repaired and exported in etcd', { skip: isEtcdMissing }, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await importAndCheck(etcd.address);
});
