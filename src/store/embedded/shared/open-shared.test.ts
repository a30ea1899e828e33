// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { chmodSync, existsSync, mkdirSync, readdirSync, statSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { dataPath } from '../../../runtimes/host/directory/data-path.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { localClock } from '../../client/kv/clock.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { EmbeddedBackend } from '../member/embedded.ts';
import { open } from '../open.ts';
import { openForCommand } from './open-shared.ts';
import { OwnerLink } from './owner-link.ts';

const SHARED = { shared: true };
const POSIX = { skip: process.platform === 'win32' && 'needs file modes and links' };

test('the shared option is rejected with a cluster, in memory, or if it is not a boolean', async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  const cluster = { a: '127.0.0.1:0' };
  await assert.rejects(open(':memory:', SHARED), { code: 'invalidArgument', message: /needs a directory/ });
  await assert.rejects(open(directory, { ...SHARED, cluster }), { code: 'invalidArgument', message: /"cluster"/ });
  await assert.rejects(open(directory, { shared: 'false' }), { code: 'invalidArgument', message: /true or false/ });
  assert.equal(existsSync(directory), false);
});

test('shared and non-shared opens of a directory exclude each other, and both errors name the option', async (t) => {
  const directory = temporaryDirectory(t);
  for (const shared of [false, true]) {
    await using _holder = await open(directory, { shared });
    await assert.rejects(open(directory, { shared: !shared }), { code: 'inUse', message: /\{ shared: true \}/ });
  }
});

test('calls, watches and locks survive a change of owner, even if the path is too long for a socket', async (t) => {
  const parent = temporaryDirectory(t);
  const directory = join(parent, 'é %#'.repeat(30));
  await using owner = await open(directory, { ...SHARED, name: 'first' });
  await using client = await open(directory, SHARED);
  const large = 'x'.repeat(1_000_000);
  for (const key of ['large/1', 'large/2', 'large/3']) await owner.put(key, large);
  await using lock = await client.lock('report', { ttlSeconds: 600 });
  const changes = client.watch('count', { revision: 1 })[Symbol.asyncIterator]();
  await owner.increment('count');
  await changes.next();

  const increments = Array.from({ length: 50 }, () => client.increment('count'));
  const [, values, status, backup] = await Promise.all([
    owner.close(),
    Array.fromAsync(client.range({ prefix: 'large/' })),
    client.status(),
    client.backup(join(parent, 'backup')),
    ...increments,
  ]);
  assert.equal(values.length, 3);
  assert.deepEqual([status.name, status.compactRevision, status.alarms], ['first', -1, []]);
  assert.equal(statSync(join(parent, 'backup')).size, backup.bytes);
  assert.equal(await client.increment('count'), 52);
  for (let count = 2; count <= 52; count += 1) assert.equal((await changes.next()).value.kv.valueText, String(count));
  assert.equal(lock.signal.aborted, false);
  assert.equal(await client.lock('report', { ifAvailable: true }), null);
});

test('when the owner changes, a backup to a stream fails, and a download starts again', async (t) => {
  const directory = temporaryDirectory(t);
  await using owner = await open(directory, SHARED);
  await using client = await open(directory, SHARED);
  for (let key = 0; key < 40; key += 1) await owner.put(String(key), Buffer.alloc(1_000_000, key));
  const command = await openForCommand(directory, { needsOwner: true });
  await using _commandStore = new BackedStore(command);

  const streaming = Promise.withResolvers();
  const closed = Promise.withResolvers();
  const write = (_chunk, _encoding, done) => {
    streaming.resolve();
    void closed.promise.then(() => done());
  };
  const failed = assert.rejects(client.backup(new Writable({ write })), { code: 'unavailable', message: /again/ });
  await streaming.promise;
  let attempts = 0;
  const bytes = await command.download(t.signal, async (chunks) => {
    attempts += 1;
    let received = 0;
    for await (const chunk of chunks) {
      closed.resolve(await owner.close());
      received += chunk.length;
    }
    return received;
  });
  await failed;
  assert.equal(attempts, 2);
  assert.ok(bytes > 40_000_000, `${bytes} bytes`);
});

test('processes that open a shared directory together agree on one owner, and need no password', async (t) => {
  const directory = temporaryDirectory(t);
  const backend = await EmbeddedBackend.start(directory, 'a');
  for (const action of ['addUser', 'addRole', 'grantRole', 'enable']) {
    const response = await backend.call(AuthRequest.of({ action, user: 'root', role: 'root' }));
    assert.notEqual(response.type, 'refused', action);
  }
  await backend.close();

  const stores = await Promise.all([1, 2, 3].map(() => open(directory, SHARED)));
  try {
    for (const [index, store] of stores.entries()) {
      assert.equal(await store.increment('count'), index + 1);
      const first = await store.watch('count', { revision: 1 })[Symbol.asyncIterator]().next();
      assert.equal(first.value.kv.valueText, '1');
      assert.equal((await store.backup(join(directory, 'backup'))).revision, (await store.status()).revision);
    }
  } finally {
    await Promise.all(stores.map((store) => store.close()));
  }
});

test('a busy console port fails the first open(), but not a later change of owner', async (t) => {
  const directory = temporaryDirectory(t);
  await using busy = createServer().listen(0, '127.0.0.1');
  await once(busy, 'listening');
  const options = { ...SHARED, console: busy.address().port };
  await assert.rejects(open(directory, options), { code: 'portInUse' });

  const warnings = t.mock.method(process, 'emitWarning', () => {});
  await using owner = await open(directory, SHARED);
  await using second = await open(directory, options);
  await owner.close();
  await second.put('key', 'value');
  const listening = Promise.withResolvers();
  await using third = await open(directory, { ...SHARED, console: { port: 0, onListening: listening.resolve } });
  await second.close();
  await third.get('key');
  assert.equal((await fetch(await listening.promise)).status, 200);
  assert.deepEqual(
    warnings.mock.calls.map((call) => call.arguments[1].code),
    ['consoleNotServed'],
  );
});

test('the socket is in a folder that only its user can enter', POSIX, async (t) => {
  const directory = temporaryDirectory(t);
  const folder = join(directory, 'sockets');
  mkdirSync(folder);
  chmodSync(folder, 0o777);
  await using store = await open(directory, SHARED);
  const modes = ['', ...readdirSync(folder)].map((name) => statSync(join(folder, name)).mode & 0o777);
  assert.deepEqual(modes, [0o700, 0o600]);
  await store.close();
  assert.deepEqual(readdirSync(folder), []);
});

test(
  'without a private folder for the socket, the shared option is rejected and the lock is released',
  POSIX,
  async (t) => {
    const directory = temporaryDirectory(t);
    symlinkSync(temporaryDirectory(t), join(directory, 'sockets'));
    await assert.rejects(open(directory, SHARED), { code: 'directoryUnusable', message: /private socket/ });
    await (await open(directory)).close();
  },
);

test('if the connection to an owner that has responded closes, the reported problem is a lost connection', async (t) => {
  const directory = temporaryDirectory(t);
  await using _owner = await open(directory, SHARED);
  const link = new OwnerLink({
    directory: dataPath(directory),
    ownership: { onConnected: () => {} },
    onStalled: () => {},
  });
  t.after(() => link.close());
  t.after(localClock.keepProcess());
  await new Promise((onMessages) => link.dial({ onMessages, onClosed: () => {} }));
  link.connection.close();
  assert.match(link.problem, /connection .* was lost/);
});

test('a store opens and changes its owner under fake timers', async (t) => {
  const directory = temporaryDirectory(t);
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] });
  await using owner = await open(directory, SHARED);
  await using client = await open(directory, SHARED);
  await client.increment('count');
  await owner.close();
  assert.equal(await client.increment('count'), 2);
});
