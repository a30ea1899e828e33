// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { Server } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { suspend } from '../../../../test/support/suspend.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipUnless } from '../../../../test/support/tools.ts';
import { LmdbEngine } from '../lmdb/engine.ts';
import { DirectoryLock } from './lock.ts';
import { type Claim, claimName, livenessOf } from './lock-claim.ts';
import { LOCK_HOLDER } from './lock-holder.fixture.ts';
import { probeSocket } from './lock-socket.ts';
import { type Location, locate, processStartId, UNKNOWN } from './lock-system.ts';

const HELD = { code: 'directoryHeld', message: /is in use by/ };
const CONTAINER = ['unshare', '--user', '--map-root-user', '--pid', '--net', '--fork', '--mount-proc', '--kill-child'];
const NO_CONTAINERS = skipUnless(
  spawnSync('unshare', [...CONTAINER.slice(1), 'true']).status === 0,
  'needs Linux with user and pid namespaces',
);

interface Holder {
  take(): Promise<string>;
  stop(): Promise<void>;
  kill(): Promise<void>;
  /**
   * Lets the holder exit naturally without releasing the lock. Node then deletes the socket, but the lock file stays.
   */
  end(): Promise<unknown>;
}

async function start(t: TestContext, directory: string, { version = 'new', prefix = ['env'] } = {}): Promise<Holder> {
  const [command = '', ...rest] = [...prefix, process.execPath, LOCK_HOLDER, directory, version];
  const child = spawn(command, rest, { stdio: ['pipe', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await closed;
  };
  t.after(kill);
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  await lines.next();
  const take = async (): Promise<string> => {
    child.stdin.write('\n');
    return (await lines.next()).value ?? assert.fail('the holder has ended');
  };
  const end = () => Promise.all([closed, child.stdin.end()]);
  return { take, kill, end, stop: () => suspend(child.pid) };
}

async function assertFree(directory: string): Promise<void> {
  await (await DirectoryLock.take(directory)).release();
  assert.deepEqual(await readdir(directory), []);
}

test('a holder in another pid namespace excludes a process with the same pid', { skip: NO_CONTAINERS }, async (t) => {
  const directory = temporaryDirectory(t);
  const container = (): Promise<Holder> => start(t, directory, { prefix: CONTAINER });
  const [first, second] = await Promise.all([container(), container()]);
  assert.equal(await first.take(), 'held');
  assert.match(await second.take(), /is in use by process 1 of another container or machine/);
  await first.kill();
  await takeOver(second);
});

/** Retries until `next` has the lock, because the old holder's output may close just before its locks are released. */
async function takeOver(next: Holder): Promise<void> {
  let outcome = await next.take();
  while (/is in use/.test(outcome)) outcome = await next.take();
  assert.equal(outcome, 'held');
}

async function removeFiles(directory: string, pattern: RegExp): Promise<void> {
  for (const name of await readdir(directory)) if (pattern.test(name)) await rm(join(directory, name));
}

test('a holder in another pid namespace keeps its directory although its lock files are deleted', {
  skip: NO_CONTAINERS,
}, async (t) => {
  const [directory, copy] = [temporaryDirectory(t), temporaryDirectory(t)];
  const container = (): Promise<Holder> => start(t, directory, { prefix: CONTAINER, version: 'storage' });
  const [first, second, third] = await Promise.all([container(), container(), container()]);
  assert.equal(await first.take(), 'held');
  await removeFiles(directory, /\.sock$/);
  assert.match(await second.take(), /is in use by process 1 of another container or machine/);
  await assert.rejects(DirectoryLock.take(directory), HELD);
  execFileSync('cp', ['-r', `${directory}/.`, copy]);
  await (await DirectoryLock.take(copy)).release();
  await first.kill();
  await takeOver(second);

  await removeFiles(directory, /^(lock|claim)-/);
  assert.match(await third.take(), /is in use by another process/);
  await assert.rejects(DirectoryLock.take(directory), HELD);
});

test('a directory opens after its holder in another pid namespace has ended, and after a restore from tar', {
  skip: NO_CONTAINERS,
}, async (t) => {
  const [directory, backups] = [temporaryDirectory(t), temporaryDirectory(t)];
  const holder = await start(t, directory, { prefix: CONTAINER, version: 'storage' });
  assert.equal(await holder.take(), 'held');
  const archive = join(backups, 'data.tar');
  execFileSync('tar', ['-cf', archive, '-C', directory, '.'], { stdio: 'ignore' });
  await holder.end();
  await (await DirectoryLock.take(directory)).release();
  await rm(join(directory, 'storage'), { recursive: true });
  execFileSync('tar', ['-xf', archive, '-C', directory]);
  await (await DirectoryLock.take(directory)).release();
});

test('a missing socket does not prove that a holder is dead if it has not opened its storage', {
  skip: NO_CONTAINERS,
}, async (t) => {
  const directory = temporaryDirectory(t);
  await LmdbEngine.open(join(directory, 'storage')).close();
  const holder = await start(t, directory, { prefix: CONTAINER });
  assert.equal(await holder.take(), 'held');
  await removeFiles(directory, /\.sock$/);
  await assert.rejects(DirectoryLock.take(directory), { message: /may be in use .* delete ".*claim-1-/ });
});

test('a storage counts as open until it is closed, also after it has moved to a compacted copy', async (t) => {
  const directory = temporaryDirectory(t);
  const engine = LmdbEngine.open(join(directory, 'storage'));
  await engine.reclaim();
  await assert.rejects(DirectoryLock.take(directory), HELD);
  await engine.close();
  await (await DirectoryLock.take(directory)).release();
});

test('after a crash exactly one of many simultaneous starts wins, also under a long path', async (t) => {
  const parent = temporaryDirectory(t);
  const directory = join(parent, 'é'.repeat(100), 'long'.repeat(50));
  await mkdir(directory, { recursive: true });
  let holders = await Promise.all(Array.from({ length: 5 }, () => start(t, directory)));
  while (holders.length > 0) {
    const outcomes = await Promise.all(holders.map((holder) => holder.take()));
    assert.equal(outcomes.filter((outcome) => outcome === 'held').length, 1, outcomes.join('\n'));
    assert.equal((await readdir(directory)).filter((name) => name.endsWith('.sock')).length, 1);
    await symlink(directory, join(parent, 'short'));
    await assert.rejects(DirectoryLock.take(join(parent, 'short')), HELD);
    await rm(join(parent, 'short'));
    await holders[outcomes.indexOf('held')]?.kill();
    holders = holders.filter((_, index) => outcomes[index] !== 'held');
  }
  await assertFree(directory);
});

test('a suspended holder keeps the lock despite repeated probes, and a copy of its directory is unlocked', async (t) => {
  const [directory, copy] = [temporaryDirectory(t), temporaryDirectory(t)];
  const holder = await start(t, directory);
  assert.equal(await holder.take(), 'held');
  await holder.stop();
  const socket = (await readdir(directory)).find((name) => name.endsWith('.sock')) ?? assert.fail();
  for (let probe = 0; probe < 600; probe += 1) await probeSocket({ path: directory, id: '' }, socket);
  await assert.rejects(DirectoryLock.take(directory), HELD);
  execFileSync('cp', ['-a', `${directory}/.`, copy]);
  await assertFree(copy);
  await rm(join(directory, socket));
  await assert.rejects(DirectoryLock.take(directory), HELD);
});

test('lock files restored from a backup do not lock, even if their process still runs', async (t) => {
  const [directory, backup] = [temporaryDirectory(t), temporaryDirectory(t)];
  const lock = await DirectoryLock.take(directory);
  execFileSync('cp', ['-a', `${directory}/.`, backup]);
  await lock.release();
  execFileSync('cp', ['-a', `${backup}/.`, directory]);
  await assertFree(directory);
});

test('a worker thread holds the lock until it ends', async (t) => {
  const directory = temporaryDirectory(t);
  const worker = new Worker(
    `const { parentPort, workerData } = require('node:worker_threads');
     parentPort.on('message', () => {});
     import(workerData.module).then((lock) => lock.DirectoryLock.take(workerData.directory)).then(() => parentPort.postMessage('held'));`,
    { eval: true, workerData: { directory, module: import.meta.resolve('./lock.ts') } },
  );
  t.after(() => worker.terminate());
  await once(worker, 'message');
  await assert.rejects(DirectoryLock.take(directory), HELD);
  await worker.terminate();
  await assertFree(directory);
});

test('an old release and this one exclude each other in either order', async (t) => {
  const directory = temporaryDirectory(t);
  const old = await start(t, directory, { version: 'old' });
  const lock = await DirectoryLock.take(directory);
  assert.match(await old.take(), /in use by process/);
  await lock.release();
  assert.equal(await old.take(), 'held');
  await assert.rejects(DirectoryLock.take(directory), { message: /is in use by process \d+: an old release/ });
  await old.kill();
  await assertFree(directory);
});

function claimAt(here: Location, changes: Partial<Claim>): Claim {
  return {
    ...here,
    pid: process.pid,
    start: processStartId(process.pid),
    token: '0',
    hasSocket: true,
    isWorker: false,
    ...changes,
  };
}

test('of many lockstep contenders after a crash, only one opens a lock socket', async (t) => {
  const listen = t.mock.method(Server.prototype, 'listen');
  for (const name of ['short', 'long'.repeat(50)]) {
    const directory = join(temporaryDirectory(t), name);
    await mkdir(directory);
    await writeFile(join(directory, claimName(claimAt(await locate(directory), { start: 'earlier' }))), 'crashed');
    listen.mock.resetCalls();
    const outcomes = await Promise.allSettled(Array.from({ length: 24 }, () => DirectoryLock.take(directory, true)));
    const locks = outcomes.flatMap(({ value }) => value ?? []);
    for (const lock of locks) await lock.release();
    assert.deepEqual({ holders: locks.length, announced: listen.mock.callCount() }, { holders: 1, announced: 1 });
    for (const { reason } of outcomes) if (reason) assert.equal(reason.code, 'directoryHeld');
  }
});

test('a contender backs off from a rival that appears after its scan, until the rival is gone', async (t) => {
  const directory = temporaryDirectory(t);
  const rival = join(directory, claimName(claimAt(await locate(directory), { hasSocket: false })));
  const { listen } = Server.prototype;
  let announcements = 0;
  t.mock.method(Server.prototype, 'listen', function (...args) {
    announcements += 1;
    if (announcements === 1) writeFileSync(rival, '');
    return listen.apply(this, args);
  });
  const filesAtBackoff = [];
  t.mock.method(Math, 'random', () => {
    filesAtBackoff.push(readdirSync(directory).length);
    if (filesAtBackoff.length === 5) rmSync(rival);
    return 0;
  });
  await (await DirectoryLock.take(directory)).release();
  assert.deepEqual(filesAtBackoff, [1, 1, 1, 1, 1]);
  assert.equal(announcements, 2);
});

test('a lock that cannot be checked is refused, and deleting the file that the error names clears it', async (t) => {
  const directory = temporaryDirectory(t);
  const remote = claimAt(await locate(directory), { boot: 'other', machine: 'other', isShared: true });
  const file = join(directory, claimName(remote));
  await writeFile(file, 'a member elsewhere');
  await assert.rejects(DirectoryLock.take(directory), ({ message }: Error) => message.includes(`delete "${file}"`));
  await rm(file);
  await assertFree(directory);
});

test('a holder counts as dead only with proof', () => {
  const local: Location = { boot: 'b', machine: 'm', pidNamespace: 'p', directoryId: 'd', isShared: false };
  const shared = { ...local, isShared: true };
  const inContainer = { pidNamespace: 'other', machine: UNKNOWN };
  const cases = [
    ['a reboot', local, { boot: 'old' }, 'refused', 'dead'],
    ['a reboot without a socket', local, { boot: 'old', ...inContainer }, null, 'dead'],
    ['a reboot of an NFS client', shared, { boot: 'old' }, 'refused', 'dead'],
    ['another NFS client', shared, { boot: 'other', machine: 'other' }, 'refused', 'unknown'],
    ['containers on two NFS clients', { ...shared, ...inContainer }, { boot: 'other' }, 'refused', 'unknown'],
    ['a crashed container on the same NFS mount', shared, inContainer, 'refused', 'dead'],
    ['a container on another NFS mount', shared, { ...inContainer, directoryId: 'other' }, 'refused', 'unknown'],
    ['a container without a socket', local, inContainer, null, 'unknown'],
    ['a container whose socket is gone', local, inContainer, 'missing', 'unknown'],
    ['a socket that may not be connected to', local, inContainer, 'unknown', 'unknown'],
    ['a live process without a socket', local, {}, null, 'alive'],
    ['a reused pid without a socket', local, { start: 'earlier' }, null, 'dead'],
    ['a copy without a socket', local, { directoryId: 'other' }, null, 'dead'],
  ] as const;
  for (const [what, here, changes, socket, expected] of cases) {
    assert.equal(livenessOf(claimAt(here, changes), here, socket), expected, what);
  }
});
