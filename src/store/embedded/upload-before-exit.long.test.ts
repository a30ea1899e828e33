import assert from 'node:assert/strict';
import { existsSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { execute } from '../../../test/support/command.ts';
import { freePorts, listen } from '../../../test/support/ports.ts';
import { BucketGateway, memoryBucket } from '../../../test/support/servers/bucket-gateway.ts';
import { Subprocess } from '../../../test/support/subprocess.ts';
import { pathsIn, temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { runRecorded } from '../../cli/recorded-terminal.fixture.ts';
import { open } from '../../exports/coterie.ts';

const newPath = pathsIn(temporaryDirectory());
const HOUR_MS = 3_600_000;
const BUCKET = { to: 's3://shop', accessKeyId: 'id', secretAccessKey: 'secret' };
const BUCKET_KEYS = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 'secret' };
const WARNING = /\[backupFailing\] Coterie: this process is exiting, and the backup in \S+ lacks the last changes/;

/** Slows the ten-second upload timeout sixtyfold, so that the upload finishes in time even on a busy machine. */
const WITHOUT_LIMIT = `{
  const { uptime } = process;
  const { waitAsync } = Atomics;
  const sinceSeconds = uptime();
  process.uptime = () => sinceSeconds + (uptime() - sinceSeconds) / 60;
  Atomics.waitAsync = (words, at, value, ms) => waitAsync(words, at, value, ms > 5_000 ? 60 * ms : ms);
}`;

/**
 * Returns Node's arguments to run a script that can use `store`, and `backedUp()`, which waits until the backup has
 * caught up.
 */
function argumentsOf(directory: string, options: object, script: string): string[] {
  const source = `
    import { setTimeout as sleep } from 'node:timers/promises';
    import { open } from ${JSON.stringify(new URL('../../exports/coterie.ts', import.meta.url))};
    const store = await open(${JSON.stringify(directory)}, ${JSON.stringify(options)});
    async function backedUp() {
      const { revision } = await store.status();
      while (!((await store.status()).backup?.revision >= revision)) await sleep(20);
    }
    ${script}`;
  return ['--input-type=module', '-e', source];
}

const run = (directory: string, options: object, script: string) =>
  execute(process.execPath, argumentsOf(directory, options, script));

const startOwner = (directory: string, options: object, script: string) =>
  new Subprocess('owner').spawn(process.execPath, argumentsOf(directory, options, script), { stdio: 'pipe' });

async function restoredKeys(to: string, env = {}): Promise<string> {
  const directory = newPath();
  const { code, stderr } = await runRecorded(['restore', to, '--data', directory], { env });
  assert.equal(code, 0, stderr);
  await using store = await open(directory);
  return (await Array.fromAsync(store.range({ prefix: '' }), ({ keyText }) => keyText)).join();
}

async function existingStore(): Promise<string> {
  const directory = newPath();
  await (await open(directory)).close();
  return directory;
}

const KINDS = {
  plain: async () => ({}),
  shared: async () => ({ shared: true }),
  cluster: async () => ({ name: 'a', cluster: { a: `127.0.0.1:${(await freePorts(1))[0]}` } }),
};

for (const [kind, optionsOf] of Object.entries(KINDS)) {
  test(`the writes of short runs of a ${kind} store are backed up, whatever the interval`, async () => {
    const [directory, to] = [newPath(), newPath()];
    const options = { ...(await optionsOf()), backup: { to, intervalMs: HOUR_MS } };
    for (const script of [
      `await store.put('a', '');`,
      `await store.put('b', ''); await backedUp(); await store.namespace('c/').put('d', '');`,
    ]) {
      const { code, stderr } = await run(directory, options, `${WITHOUT_LIMIT} ${script} process.exitCode = 7;`);
      assert.equal(code, 7, stderr);
      assert.doesNotMatch(stderr, /backupFailing/);
    }
    assert.equal(await restoredKeys(to), 'a,b,c/d');
  });

  test(`process.exit() warns only if the backup of a ${kind} store lacks a write, and the exit code is unchanged`, async () => {
    const [directory, options] = [
      newPath(),
      { ...(await optionsOf()), backup: { to: newPath(), intervalMs: HOUR_MS } },
    ];
    const behind = await run(directory, options, `await backedUp(); await store.put('a', ''); process.exit(3);`);
    assert.equal(behind.code, 3);
    assert.match(behind.stderr, WARNING);
    options.backup.intervalMs = 20;
    const script = `await store.put('b', ''); await backedUp(); await store.get('b'); process.exit(0);`;
    assert.doesNotMatch((await run(directory, options, script)).stderr, /backupFailing/);
  });
}

test("writes made in the program's own beforeExit listener are backed up too", async () => {
  const to = newPath();
  const script = `${WITHOUT_LIMIT}
    await store.put('a', '');
    process.once('beforeExit', () => sleep(100).then(() => store.put('b', '')));`;
  const { code, stderr } = await run(newPath(), { backup: { to } }, script);
  assert.equal(code, 0, stderr);
  assert.equal(await restoredKeys(to), 'a,b');
});

test("a read-only run uploads an earlier run's backlog, and a no-op write causes no warning", async () => {
  const [directory, options] = [newPath(), { backup: { to: newPath(), intervalMs: HOUR_MS } }];
  await run(directory, options, `await backedUp(); await store.put('a', ''); process.exit();`);
  for (const script of [`${WITHOUT_LIMIT} await store.get('a');`, `await store.delete('absent'); process.exit();`])
    assert.doesNotMatch((await run(directory, options, script)).stderr, /backupFailing/);
  assert.equal(await restoredKeys(options.backup.to), 'a');
});

test('a read-only run backs up to a new destination, even after an owner without the backup option', async () => {
  const [directory, first, second] = [newPath(), newPath(), newPath()];
  const read = (to: string) => run(directory, { backup: { to } }, `${WITHOUT_LIMIT} await store.get('a');`);
  await run(directory, { backup: { to: first } }, `await store.put('a', ''); await store.close();`);
  await read(second);
  assert.equal(await restoredKeys(second), 'a');
  await run(directory, { shared: true }, `await store.put('b', '');`);
  await read(second);
  assert.equal(await restoredKeys(second), 'a,b');
});

test("a shared directory's owner exits although a client keeps writing, and that client then takes over the backup", async () => {
  const [directory, options] = [newPath(), { shared: true, backup: { to: newPath() } }];
  const script = `await backedUp(); console.log('ready'); process.stdin.resume();`;
  await using owner = startOwner(directory, options, script);
  await owner.line(/ready/);
  await using client = await open(directory, options);
  await client.put('first', '');
  owner.child.stdin.end();
  while (owner.isRunning) await client.increment('count');
  assert.equal(await owner.ended, 0);
  await client.put('last', '');
  await client.close();
  assert.equal(await restoredKeys(options.backup.to), 'count,first,last');
});

test("a client that writes and closes during the owner's last upload is backed up too", async () => {
  const bucket = memoryBucket();
  let beforePut = async () => {};
  let isOwnerGone = () => false;
  await using gateway = await BucketGateway.start(async (request) => {
    if (request.method === 'PUT') await beforePut();
    return request.method === 'PUT' && isOwnerGone() ? { status: 500 } : bucket(request);
  });
  const backup = { ...BUCKET, endpoint: gateway.endpoint };
  const [directory, options] = [newPath(), { shared: true, backup: { ...backup, intervalMs: HOUR_MS } }];
  const script = `${WITHOUT_LIMIT} await backedUp(); console.log('ready');
    process.stdin.resume().on('end', () => store.put('a', ''));`;
  await using owner = startOwner(directory, options, script);
  await owner.line(/ready/);
  await using client = await open(directory, options);
  isOwnerGone = () => !owner.isRunning;
  beforePut = () => {
    const closed = client.put('b', '').then(() => client.close());
    beforePut = () => closed.then(() => sleep(300)); // an owner that does not wait has exited by then
    return closed;
  };
  owner.child.stdin.end();
  assert.equal(await owner.ended, 0);
  const env = { AWS_ENDPOINT_URL_S3: gateway.endpoint, ...BUCKET_KEYS };
  assert.equal(await restoredKeys(backup.to, env), 'a,b');
});

test('the owner of a shared directory uploads the writes of a client that has exited', async () => {
  const [directory, options] = [newPath(), { shared: true, backup: { to: newPath(), intervalMs: HOUR_MS } }];
  const script = `${WITHOUT_LIMIT} await backedUp(); console.log('ready'); process.stdin.resume();`;
  await using owner = startOwner(directory, options, script);
  await owner.line(/ready/);
  await run(directory, options, `await store.put('a', ''); process.exit();`);
  owner.child.stdin.end();
  assert.equal(await owner.ended, 0);
  assert.equal(await restoredKeys(options.backup.to), 'a');
});

test("an unref'd timer that keeps writing delays the exit by at most the ten-second upload timeout", async () => {
  // A pending put keeps the process alive, so the next one must not start before it has ended.
  const script = `const beat = () => setTimeout(() => store.put('beat', '').then(beat), 1).unref();
    await backedUp(); beat(); await store.put('a', '');
    process.on('beforeExit', () => (process.exitCode = 5));`;
  const { code, stderr } = await run(newPath(), { backup: { to: newPath() } }, script);
  assert.equal(code, 5, stderr);
});

test('a destination that fails does not keep the process alive', async () => {
  const to = newPath();
  writeFileSync(to, '');
  const script = `${WITHOUT_LIMIT} await store.put('a', '');`;
  const { code, stderr } = await run(await existingStore(), { backup: { to } }, script);
  assert.equal(code, 0);
  assert.match(stderr, WARNING);
});

test('a destination that hangs keeps the process alive only until ten seconds after the last write', async (t) => {
  const server = createServer((socket) => socket.on('error', () => {}).unref());
  t.after(() => server.close());
  const endpoint = `http://127.0.0.1:${await listen(server, 0)}`;
  const backup = { ...BUCKET, endpoint };
  // Node emits `beforeExit` again after each wait.
  const counting = `let rounds = 0;
    process.on('beforeExit', () => rounds++).on('exit', () => console.log(rounds));
    await store.put('a', '');`;
  const later = 'const { uptime } = process; process.uptime = () => uptime() + 10;';
  const [waited, late] = await Promise.all(
    [counting, counting + later].map(async (script) => run(await existingStore(), { backup }, script)),
  );
  assert.deepEqual([waited.code, late.code, late.stdout], [0, 0, '1\n']);
  for (const { stderr } of [waited, late]) assert.match(stderr, WARNING);
});

for (const [kind, optionsOf] of Object.entries(KINDS)) {
  test(`a ${kind} store stops waiting at exit for a bucket that has never responded, and warns about it`, async () => {
    await using gateway = await BucketGateway.start(() => new Promise(() => {}));
    const [directory, options] = [newPath(), await optionsOf()];
    await (await open(directory, options)).close();
    const backup = { ...BUCKET, endpoint: gateway.endpoint };
    const { code, stderr } = await run(directory, { ...options, backup }, `${WITHOUT_LIMIT} await store.put('a', '');`);
    assert.equal(code, 0);
    assert.match(stderr, /lacks the last changes: the bucket does not answer/);
    assert.doesNotMatch(stderr, /the continuous backup is failing/, 'the wait has ended before the uploads gave up');
  });
}

test('the warning about an incomplete backup advises close() after process.exit(), but not after an upload timeout', async () => {
  const bucket = memoryBucket();
  await using gateway = await BucketGateway.start((request) =>
    request.method === 'PUT' ? new Promise(() => {}) : bucket(request),
  );
  const backup = { ...BUCKET, endpoint: gateway.endpoint };
  const untilAnswered = `await new Promise((resolve) => process.stdin.resume().on('end', resolve));`;
  for (const [ending, why] of [
    ['', /last changes: the upload did not finish in time\./],
    ['process.exit();', /last changes: await close\(\) before an exit\./],
  ]) {
    const script = `${untilAnswered} await store.put('a', ''); ${ending}`;
    await using owner = startOwner(await existingStore(), { backup }, script);
    gateway.intercept = ({ method }) => void (method === 'PUT' && owner.child.stdin.end());
    await owner.ended;
    assert.match(owner.complaints, why);
  }
});

test("a client of a shared directory says at its exit that the owner's backup is failing", async () => {
  const [directory, options] = [await existingStore(), { shared: true, backup: { to: newPath() } }];
  writeFileSync(options.backup.to, '');
  await using owner = startOwner(directory, options, `console.log('ready'); process.stdin.resume();`);
  await owner.line(/ready/);
  const { stderr } = await run(directory, options, `${WITHOUT_LIMIT} await store.put('a', '');`);
  assert.match(stderr, /this process is exiting.* last changes: the backup is failing\./);
});

test('the exit warning for an unreachable bucket includes the connection error', async () => {
  const backup = { ...BUCKET, endpoint: `http://127.0.0.1:${await freePorts(1)}` };
  const { stderr } = await run(await existingStore(), { backup }, `${WITHOUT_LIMIT} await store.put('a', '');`);
  assert.match(stderr, /last changes: the bucket does not answer: the connection failed \(ECONNREFUSED\)/);
});

for (const [when, directoryOf, isSlow] of [
  ['before the store was created', newPath, (_, directory) => existsSync(join(directory, 'identity.json'))],
  ['the uploader', existingStore, (method) => method === 'PUT'],
]) {
  test(`an exit waits for a slow bucket that has answered ${when}`, async () => {
    const [bucket, directory] = [memoryBucket(), await directoryOf()];
    const slowed = Promise.withResolvers<void>();
    const recovered = slowed.promise.then(() => sleep(5_000));
    await using gateway = await BucketGateway.start(async (request) => {
      if (!isSlow(request.method, directory)) return bucket(request);
      slowed.resolve();
      return recovered.then(() => bucket(request));
    });
    const backup = { ...BUCKET, endpoint: gateway.endpoint };
    const script = `${WITHOUT_LIMIT} await store.put('a', ''); process.stdin.resume();`;
    await using owner = startOwner(directory, { backup }, script);
    await slowed.promise;
    owner.child.stdin.end();
    assert.equal(await owner.ended, 0);
    assert.doesNotMatch(owner.complaints, /backupFailing/);
    assert.equal(await restoredKeys(backup.to, { AWS_ENDPOINT_URL_S3: gateway.endpoint, ...BUCKET_KEYS }), 'a');
  });
}

test("Node's flags silence the warning at an exit, as they do any other", async () => {
  const script = `process.emitWarning('other', { type: 'Coterie', code: 'backupFailing' });
    await backedUp(); await store.put('a', ''); process.exit();`;
  for (const [flags, env, isPrinted] of [
    [['--disable-warning=backupFailing'], {}, false],
    [['--disable_warning', 'Coterie'], {}, false],
    [[], { NODE_OPTIONS: '--disable-warning=other  --disable-warning "backupFailing"' }, false],
    [['--no-warnings'], {}, false],
    [[], { NODE_NO_WARNINGS: '1' }, false],
    [['--warnings'], { NODE_OPTIONS: '--no-warnings' }, true],
    [['--disable-warning=backupLagging', '--title', 'Coterie'], { NODE_NO_WARNINGS: '0' }, true],
  ]) {
    const words = argumentsOf(newPath(), { backup: { to: newPath(), intervalMs: HOUR_MS } }, script);
    const { code, stderr } = await execute(process.execPath, [...flags, ...words], { env });
    const printed = [/Coterie: other/.test(stderr), WARNING.test(stderr)];
    assert.deepEqual([code, ...printed], [0, isPrinted, isPrinted], JSON.stringify([flags, env]));
  }
});

test('a client of a shared directory delays its exit until its write is uploaded, becoming the owner if needed', async () => {
  const [directory, to] = [newPath(), newPath()];
  const start = (name: string, intervalMs: number, script: string) =>
    new Subprocess(name).spawn(
      process.execPath,
      argumentsOf(directory, { shared: true, backup: { to, intervalMs } }, script),
    );
  await using owner = start('owner', HOUR_MS, `await backedUp(); console.log('ready'); setInterval(() => {}, 1_000);`);
  await owner.line(/ready/);
  const script = `${WITHOUT_LIMIT} await store.put('a', ''); process.once('beforeExit', () => console.log('ending'));`;
  await using client = start('client', 1_000, script);
  await client.line(/ending/);
  await owner.kill();
  assert.equal(await client.ended, 0);
  assert.equal(await restoredKeys(to), 'a');
});

test("an exiting client of a shared directory does not wait for the owner's long upload interval", async () => {
  const [directory, options] = [newPath(), { shared: true, backup: { to: newPath(), intervalMs: HOUR_MS } }];
  await using _owner = await open(directory, options);
  const { code, stderr } = await run(
    directory,
    options,
    `${WITHOUT_LIMIT} await backedUp(); await store.put('a', '');`,
  );
  assert.equal(code, 0);
  assert.doesNotMatch(stderr, /backupFailing/);
});

test('stores share their process exit listeners, and leak none', async () => {
  const count = () => process.listenerCount('beforeExit');
  const before = count();
  const stores = await Promise.all([1, 2].map(() => open(newPath(), { backup: { to: newPath() } })));
  assert.equal(count(), before + 1);
  await Promise.all(stores.map((store) => store.close()));
  assert.equal(count(), before);
});
