// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { connect, open } from '../../exports/coterie.ts';
import { LONG_TIMEOUT, serveMember } from '../server/served.fixture.ts';
import { consoleForAll, failJob, linkTo, listen, send, shows } from './console.fixture.ts';

const BACKUP = { to: 's3://bucket/shop', revision: 7, lagMs: 0, error: null, lastFullBackupAtMs: null };
const LOW_DISK = { freeBytes: 12e6, totalBytes: 1e9, isLow: true };

for (const shared of [false, true]) {
  test(`the first page of a ${shared ? 'shared' : 'plain'} store is an overview, on its port and mounted`, async (t) => {
    const directory = temporaryDirectory(t);
    let own = '';
    const console = { port: 0, onListening: (url) => (own = url) };
    await using store = await open(`${directory}/data`, { shared, console, keepHistory: '1h' });
    const bases = [own, await listen(t, consoleForAll(store))];
    for (const base of bases) {
      const calm = /✓ No problems Disk free [\d.]+ .B .* History .* retention 1h .* has served no backup .* No queues/;
      assert.doesNotMatch((await shows(base, calm)).text, /leader|election|member|cluster/i);
      for (const page of ['', 'keys']) assert.equal(linkTo(await send(base + page), 'Overview'), './');
    }
    await failJob(store, 'mail', '1', 'value', 'failed');
    await store.backup(`${directory}/store.backup`);
    for (const base of bases) {
      const page = await shows(base, /✕ .* mail has 1 failed job Disk .* last backup (just now|.* ago) Queues .* mail/);
      assert.equal(linkTo(page, 'mail'), 'queue?name=mail');
    }
  });
}

test('the overview lists ten queues, and prefers those with problems, also of a monitored namespace', async () => {
  let base = '';
  const console = { port: 0, onListening: (url) => (base = url) };
  await using store = await open(':memory:', { console, monitoredNamespaces: ['t1/'] });
  for (let at = 0; at < 11; at += 1) await store.queue(`later-${at}`).add(null, { delayMs: 1e9 });
  await failJob(store.namespace('t1/'), 'mail', '1', 'value', 'no such mailbox');
  const page = await shows(base, /The store is in memory.* later-0 .* mail in t1\/ .* More queues: 2\./);
  assert.equal(linkTo(page, 'mail in'), 'namespaces/t1:/queue?name=mail');
});

/** Returns a function that shows the first page of a mounted console with some fields of the status replaced. */
async function withStatus(t: TestContext, store) {
  const [actual, base] = [await store.status(), await listen(t, consoleForAll(store))];
  const status = t.mock.method(store, 'status');
  return (fields: object, expected: RegExp) => {
    status.mock.mockImplementation(async () => ({ ...actual, ...fields }));
    return shows(base, expected);
  };
}

test('the overview and the cluster page both show a continuous backup, its notes and low disk space', async (t) => {
  await using served = await serveMember();
  await using connected = connect(served.address, LONG_TIMEOUT);
  await using embedded = await open(':memory:');
  for (const [store, calm] of [
    [embedded, '✓ No problems'],
    [connected, '✓ a is the leader'],
  ] as const) {
    const show = await withStatus(t, store);
    const backup = { ...BACKUP, lastFullBackupAtMs: Date.now() - 3 * 3_600_000 };
    await show({ backup }, RegExp(`${calm} .* running lag none up to revision 7 .* 3 h ago .* s3://bucket/shop`));
    await show({ backup: { ...BACKUP, revision: null } }, RegExp(`${calm} .* starting last full backup none yet`));
    await show({ backup: { ...BACKUP, lagMs: 200 } }, RegExp(`${calm} .* running lag 1 s`));
    await show({ backup: { ...BACKUP, lagMs: 240_000 } }, RegExp(`${calm} .* running lag 4 min`));
    await show({ backup: { ...BACKUP, lagMs: 600_000 } }, RegExp(`${calm} · 1 note .* is lagging: .* last 10 min`));
    await show(
      { backup: { ...BACKUP, revision: null, lagMs: 600_000 } },
      /is lagging: there may be nothing to restore/,
    );
    const failing = { ...BACKUP, error: 'got <b>403' };
    await show({ backup: failing }, /Note: The continuous backup to .* is failing .*got &lt;b>403/);
    await show({ backup: failing, disk: LOW_DISK }, /2 notes .* low on space \(12.0 MB free\).* is failing/);
  }
});

test("the overview lists a store's other problems without mentioning members", async (t) => {
  await using store = await open(':memory:');
  const show = await withStatus(t, store);
  for (const [fields, expected] of [
    [{ leader: null }, /✕ The store is not serving/],
    [{ stalledDisks: [{ member: 'a', stalledMs: 5_000, isCutOff: false }] }, /✕ The disk has held up writes for 5 s/],
    [{ disk: LOW_DISK }, /Note: The disk is low on space/],
    [{ isFull: true }, /✕ Writes are rejected.* coterie compact --all --data DIR Disk/],
    [{ isRestoring: true }, /✕ A restore has not finished/],
    [{ damagedReplicas: [{ group: 0, isServing: true }] }, /✕ A row on the disk is damaged/],
    [
      { keepHistory: undefined, isMostlyHistory: true, historyBytes: 2e7 },
      /Note: History is most of the store.* keepHistory/,
    ],
  ] as const)
    assert.doesNotMatch((await show(fields, expected)).text, /leader|member|peer/i);
});

test('the cluster page does not promise availability while the quorum depends on a member with a full disk', async (t) => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  await store.put('key', 'value');
  const showsWith = await withStatus(t, store);
  const [self] = served.member.status().members;
  const members = [self, { ...self, name: 'b' }, { ...self, name: 'c', reachability: 'unreachable' }];
  await showsWith({ members, disk: LOW_DISK }, /✕ No response from c; too few of the others have disk space/);
  await showsWith({ members }, /✕ No response from c; one more failure stops the store/);
});
