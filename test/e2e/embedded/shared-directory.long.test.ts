/** Real processes that share a directory, and whose owner is killed, closed, stopped or busy. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, chownSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { open } from '../../../src/exports/coterie.ts';
import { BASE_FORMAT } from '../../../src/runtimes/host/directory/format.ts';
import { DirectoryLock } from '../../../src/runtimes/host/directory/lock.ts';
import { findPrivateSocket } from '../../../src/runtimes/host/directory/private-socket.ts';
import { CALL_TIMEOUT_MS } from '../../../src/store/client/backends/native.ts';
import { openForCommand } from '../../../src/store/embedded/shared/open-shared.ts';
import { unpack } from '../../releases/archives.ts';
import { ROOT } from '../../support/paths.ts';
import { Program } from '../../support/program.ts';
import { IS_WIDE, sample } from '../../support/seeds.ts';
import { suspend } from '../../support/suspend.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';

const SHARED = { shared: true };
const LIBRARY = JSON.stringify(import.meta.resolve('../../../src/exports/coterie.ts'));
const KEEP_RUNNING = 'setInterval(() => {}, 1000);';

afterEach(() => Program.killAll());

/** Starts a program that opens the directory as `store`, and then runs `source`. */
async function opener(directory, source = KEEP_RUNNING) {
  const program = new Program(process.execPath, [
    '--input-type=module',
    '-e',
    `import { open } from ${LIBRARY};
     const store = await open(${JSON.stringify(directory)}, { shared: true });
     console.log('opened');
     ${source}`,
  ]);
  await program.line(/^opened/);
  return program;
}

const identityOf = (directory) => JSON.parse(readFileSync(join(directory, 'identity.json'), 'utf8'));

test("four shop processes lose no order and pay none twice while the directory's owner is closed or killed", async (t) => {
  const STOCK = 1_000_000;
  const parent = temporaryDirectory(t);
  const [directory, acknowledgedFile] = [join(parent, 'data'), join(parent, 'acknowledged')];
  {
    await using store = await open(directory);
    await store.put('stock/lamp', String(STOCK));
  }
  const shops = new Set();
  const startShop = (name) => {
    const shop = new Program(process.execPath, ['test/e2e/embedded/shared-shop.ts', directory, acknowledgedFile, name]);
    shops.add(shop);
    return shop.line(/^ready/);
  };
  const stop = async (shop, signal) => {
    shops.delete(shop);
    assert.equal(await shop.end(signal), signal === 'SIGTERM' ? 0 : null, shop.complaints);
  };
  await Promise.all(['a', 'b', 'c', 'd'].map(startShop));
  for (let round = 0; round < (IS_WIDE ? 50 : 4); round += 1) {
    await delay(500 * Math.random());
    const { pid } = findPrivateSocket(directory);
    await stop(
      [...shops].find((shop) => shop.pid === pid),
      round % 2 === 0 ? 'SIGKILL' : 'SIGTERM',
    );
    await startShop(String(round));
  }
  await Promise.all([...shops].map((shop) => stop(shop, 'SIGTERM')));

  await using store = await open(directory);
  const read = (prefix) =>
    Array.fromAsync(store.range({ prefix }), (kv) => [kv.keyText.slice(prefix.length), kv.valueText]);
  const orders = new Map(await read('orders/'));
  store.queue('payments').work((job) => job.transact((tx) => tx.add(`paid/${job.value}`, 1)), { concurrency: 16 });
  await until(
    async () => (await store.count({ prefix: 'paid/' })) >= orders.size || undefined,
    () => 'an order is unpaid',
  );
  const acknowledged = readFileSync(acknowledgedFile, 'utf8').trim().split('\n');
  assert.deepEqual(
    acknowledged.filter((order) => !orders.has(order)),
    [],
  );
  assert.deepEqual(
    await read('paid/'),
    Array.from(orders.keys(), (order) => [order, '1']),
  );
  assert.equal(Number((await store.get('stock/lamp')).valueText), STOCK - orders.size);
  t.diagnostic(`${orders.size} orders`);
});

test('a busy owner still serves other processes, and a suspended owner keeps the lock and is named in errors', async (t) => {
  const directory = temporaryDirectory(t);
  const owner = await opener(directory, 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);');
  await using store = await open(directory, SHARED);
  await store.increment('count');
  await store.status();

  await suspend(owner.pid);
  const calls = [store.get('count'), store.put('key', ''), store.status(), store.backup(join(directory, 'backup'))];
  const message = new RegExp(`process ${owner.pid} `);
  await Promise.all([...calls, open(directory, SHARED)].map((call) => assert.rejects(call, { message })));

  process.kill(owner.pid, 'SIGCONT');
  assert.equal(await store.increment('count'), 2);
  assert.equal(findPrivateSocket(directory).pid, owner.pid);
});

test('after a stopped owner is killed, every kind of call waits for the takeover', async (t) => {
  const directory = temporaryDirectory(t);
  const owner = await opener(directory);
  await using store = await open(directory, SHARED);
  await suspend(owner.pid);
  await assert.rejects(store.status(), { code: 'unavailable' });
  await owner.kill();
  const [status, backup] = await Promise.all([store.status(), store.backup(join(directory, 'backup'))]);
  assert.equal(backup.revision, status.revision);
});

test('calls wait for a takeover that outlasts their usual timeout, unless their signal aborts', async (t) => {
  const directory = temporaryDirectory(t);
  await using owner = await open(directory, SHARED);
  const client = await opener(
    directory,
    `${KEEP_RUNNING} process.on('SIGCONT', async () => {
       const limited = store.get('count', { signal: AbortSignal.timeout(100) }).catch((error) => console.log(error.name));
       const [count, status] = await Promise.all([store.increment('count'), store.status(), limited]);
       console.log('result', count, status.name);
     });
     console.log('waiting');`,
  );
  await client.line(/^waiting/);
  await suspend(client.pid);
  await owner.close();
  const slowOwner = await DirectoryLock.take(directory, true);
  process.kill(client.pid, 'SIGCONT');
  await client.line(/^TimeoutError/);
  await delay(CALL_TIMEOUT_MS + 2_500);
  await slowOwner.release();
  assert.equal(await client.line(/^result/), 'result 1 a');
});

test('an owner and a client both exit by themselves, despite an open lease and an unread watch', async (t) => {
  const directory = temporaryDirectory(t);
  const source = `await store.lease(600);
    await store.increment('count');
    await store.watch('count', { revision: 1 })[Symbol.asyncIterator]().next();`;
  const owner = await opener(directory, source);
  assert.equal(await owner.ended, 0, owner.complaints);
  await using store = await open(directory, SHARED);
  assert.equal(await (await opener(directory, source)).ended, 0);
  assert.equal(await store.increment('count'), 3);
});

test('a process that cannot take over says why, and remains a client', async (t) => {
  const identityFile = (directory) => join(directory, 'identity.json');
  const cases = [
    [
      'a later format',
      /a later version/,
      (file, identity) => writeFileSync(file, JSON.stringify({ ...identity, format: 999 })),
    ],
    ['a deleted store', /no store found/, (file) => rmSync(file)],
  ];
  if (process.getuid() === 0) cases.push(['root', /run as uid 54321/, (file) => chownSync(file, 54_321, 54_321)]);
  else t.diagnostic('the case of root needs root');
  await Promise.all(
    cases.map(async ([name, message, spoil]) => {
      const directory = temporaryDirectory(t);
      const owner = await opener(directory);
      await using store = await open(directory, SHARED);
      await store.increment('count');
      await until(
        () => identityOf(directory).clusterId || undefined,
        () => 'the identity is incomplete',
      );
      const identity = identityOf(directory);
      spoil(identityFile(directory), identity);
      await owner.kill();
      await assert.rejects(store.get('count'), { code: 'unavailable', message }, name);

      rmSync(identityFile(directory), { force: true });
      writeFileSync(identityFile(directory), JSON.stringify(identity));
      const next = await opener(directory);
      assert.equal(await store.increment('count'), 2, name);
      await store.close();
      await next.kill();
    }),
  );
});

test('an owner whose member keeps failing says why, and backs off further each time', async (t) => {
  if (process.platform !== 'linux') return t.skip('needs prlimit');
  const owner = await opener(
    temporaryDirectory(t),
    `process.on('warning', ({ code, message }) => console.log(code, message));
     const { execFileSync } = await import('node:child_process');
     execFileSync('prlimit', ['--pid', String(process.pid), '--fsize=1200000']);
     await store.put('key', Buffer.alloc(1_300_000));`,
  );
  await owner.line(/^ownerFailed .* for 1 s.*EFBIG/);
  await owner.line(/^ownerFailed .* for 2 s.*EFBIG/);
  await owner.kill();
});

test('a process of another OS user is refused, and writes nothing', {
  skip: process.getuid() !== 0 && 'needs root',
}, async (t) => {
  const directory = temporaryDirectory(t);
  chmodSync(directory, 0o777);
  await using _owner = await open(directory, SHARED);
  const { folder, name } = findPrivateSocket(directory);
  const other = await opener(
    directory,
    `const { connect } = await import('node:net');
     process.setuid(54321);
     await open(${JSON.stringify(directory)}, { shared: true }).catch((error) => console.log(error.code, error.message));
     connect(${JSON.stringify(join(folder, name))}).on('error', (error) => console.log(error.code)).unref();`,
  );
  await other.line(/^directoryUnusable .*belongs to uid 0/);
  await other.line(/^EACCES/);
  assert.deepEqual(
    readdirSync(directory).filter((entry) => statSync(join(directory, entry)).uid !== 0),
    [],
  );
});

for (const commit of sample(['d408555', 'bb9b3f3', '39c9ff22', '136f8113', '67963e5b'], (_, index) => index < 2)) {
  test(`a command upgrades the format of a directory from ${commit}, and a program joins it and takes over`, async (t) => {
    const directory = join(await unpack(t, commit, 'one-member'), 'a');
    const command = await openForCommand(directory, { needsOwner: false });
    assert.equal(identityOf(directory).format, BASE_FORMAT);
    await using store = await open(directory, SHARED);
    assert.equal(await store.increment('openers'), 1);
    await command.close();
    assert.equal(await store.increment('openers'), 2);
  });
}

test('processes that open a directory of release 0.1 concurrently migrate it correctly', async (t) => {
  const parent = temporaryDirectory(t);
  execFileSync('tar', ['-xzf', join(ROOT, 'src/store/migrations/format-2/directories.fixture.tgz'), '-C', parent]);
  const directory = join(parent, 'killed');
  const programs = await Promise.all([1, 2, 3].map(() => opener(directory, `await store.increment('openers');`)));
  for (const program of programs) assert.equal(await program.ended, 0, program.complaints);
  await using store = await open(directory);
  assert.equal((await store.get('openers')).valueText, '3');
});

test("a cluster member's directory is not shared", async (t) => {
  const directory = join(await unpack(t, '822f9756', 'three-members'), 'a');
  await assert.rejects(open(directory, SHARED), { code: 'directoryForeign', message: /member of a cluster/ });
  assert.equal(identityOf(directory).format, BASE_FORMAT); // so that the release that wrote it can still start it
});
