// Needs its own process: it listens to the warnings of the whole process.
import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { freePorts, listen } from '../../../../test/support/ports.ts';
import { sample } from '../../../../test/support/seeds.ts';
import { Subprocess } from '../../../../test/support/subprocess.ts';
import { pathsIn, temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually } from '../../../../test/support/until.ts';
import { runRecorded } from '../../../cli/recorded-terminal.fixture.ts';
import { open } from '../../../exports/coterie.ts';
import { simulate } from '../../../exports/testing.ts';
import { givenPath } from '../../../runtimes/host/given-path.ts';
import { listChains } from '../../backup/continuous/layout.ts';
import { DirectoryDestination } from '../../backup/destinations/directory.ts';
import { scrape } from '../../server/monitoring/scrape.fixture.ts';
import { Ownership } from '../shared/ownership.ts';

const newPath = pathsIn(temporaryDirectory());
const { signal } = new AbortController();
const HOUR_MS = 3_600_000;
const KEYS = { accessKeyId: 'hunter2-id', secretAccessKey: 'hunter2-secret' };

let warnings: { code: string; message: string }[] = [];
process.removeAllListeners('warning').on('warning', (warning) => warnings.push(warning as never));
beforeEach(() => {
  warnings = [];
});
const warningOf = (code: string) => eventually(() => warnings.find((warning) => warning.code === code)?.message, code);

/** Returns the revision that the destination's only chain has reached, once that chain has a full backup. */
async function revisionIn(to: string): Promise<number | undefined> {
  const [folder, ...others] = await listChains(new DirectoryDestination(givenPath(to)), signal);
  assert.deepEqual(others, []);
  if (!(await folder?.listManifests())?.length) return undefined;
  return (await (await folder.open()).readLastSegment()).position.revision;
}

const untilUploaded = (store, revision: number) =>
  eventually(async () => (await store.status()).backup?.revision >= revision);

async function clusterOf(...names: string[]): Promise<Record<string, string>> {
  const ports = await freePorts(names.length);
  return Object.fromEntries(names.map((name, index) => [name, `127.0.0.1:${ports[index]}`]));
}

for (const kind of sample(['plain', 'shared', 'cluster'], (each) => each !== 'shared')) {
  test(`a ${kind} store is backed up until it closes, and no empty store is created if its backup exists`, async () => {
    const [directory, to, [port]] = [newPath(), newPath(), await freePorts(1)];
    const options = {
      backup: { to, intervalMs: HOUR_MS },
      metrics: port,
      shared: kind === 'shared',
      ...(kind === 'cluster' && { name: 'a', cluster: await clusterOf('a') }),
    };
    await using store = await open(directory, options);
    await untilUploaded(store, 1);
    const { backup } = await store.status();
    assert.deepEqual([backup.to, backup.error], [to, null]);
    const gauges = await scrape(`127.0.0.1:${port}`);
    assert.equal(gauges.get('coterie_continuous_backup_failing'), 0);
    assert.equal(gauges.get('coterie_continuous_backup_last_full_timestamp_seconds'), backup.lastFullBackupAtMs / 1000);
    assert.match(await warningOf('backupOnSameDisk'), /a failure of that disk loses both/);
    await store.put('first', 'value');
    const { revision } = await store.put('last', 'value');
    await store.close();
    assert.equal(await revisionIn(to), revision);

    await rm(directory, { recursive: true });
    const refusal = {
      name: 'DirectoryError',
      code: 'directoryEmpty',
      message: /run 'coterie restore \S+ --data \S+ --take-over'/,
    };
    await assert.rejects(open(directory, options), refusal);
    assert.equal(existsSync(directory), false);
  });
}

test('an unreadable backup destination blocks a new store, but an existing store starts with a warning', async () => {
  const [directory, to] = [newPath(), newPath()];
  writeFileSync(to, '');
  await assert.rejects(open(directory, { backup: { to } }), { code: 'directoryEmpty', message: /not a directory/ });
  await (await open(directory)).close();
  await using store = await open(directory, { backup: { to } });
  assert.match(await warningOf('backupFailing'), /not a directory/);
  const { revision } = await store.put('key', 'value');
  await rm(to);
  await untilUploaded(store, revision);
});

test("an existing store starts if the destination holds another store's backup, and leaves that backup untouched", async () => {
  const [directory, to] = [newPath(), newPath()];
  await (await open(newPath(), { backup: { to } })).close();
  await (await open(directory)).close();
  await using store = await open(directory, { backup: { to } });
  await store.put('key', 'value');
  assert.match(await warningOf('backupFailing'), /it belongs to the store with the id/);
  await store.close();
  assert.equal(await revisionIn(to), 1);
});

test('all processes that open a new shared directory start and see the backup, and the next owner continues it', async () => {
  const [directory, to] = [newPath(), newPath()];
  const options = { shared: true, backup: { to, intervalMs: 20 } };
  await using first = await open(directory, options);
  await using second = await open(directory, options);
  await untilUploaded(second, (await second.put('key', 'before')).revision);
  await first.close();
  const { revision } = await second.put('key', 'after');
  await untilUploaded(second, revision);
  assert.equal(await revisionIn(to), revision);
  assert.deepEqual(
    warnings.map(({ code }) => code),
    ['backupOnSameDisk'],
  );
});

test('open() does not reject the backup of a shared store that was created during its check', async (t) => {
  const [directory, to] = [newPath(), newPath()];
  const options = { shared: true, backup: { to } };
  const { list } = DirectoryDestination.prototype;
  const [asked, created] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  t.mock.method(DirectoryDestination.prototype, 'list').mock.mockImplementationOnce(async function (...request) {
    asked.resolve();
    await created.promise;
    return list.apply(this, request);
  });
  const slow = open(directory, options);
  await asked.promise;
  await using first = await open(directory, options);
  await untilUploaded(first, 1);
  created.resolve();
  await (await slow).close();
});

test('open() warns if the owner of a shared directory runs no backup', async () => {
  const directory = newPath();
  await using _owner = await open(directory, { shared: true });
  await (await open(directory, { shared: true, backup: { to: newPath() } })).close();
  assert.match(await warningOf('backupFailing'), /has no "backup" option/);
});

for (const [who, othersWithOption] of [
  ['the new owner', 0],
  ['the new owner and each process with the option', 2],
] as const) {
  test(`after a process without the backup option becomes the owner, ${who} warns`, async (t) => {
    const directory = newPath();
    const options = { shared: true, backup: { to: newPath() } };
    await using owner = await open(directory, options);
    await using next = await open(directory, { shared: true });
    // Make the other processes lose the race for ownership of the directory.
    const { recover } = Ownership.prototype;
    const barred = new Set();
    const connected = t.mock.method(Ownership.prototype, 'onConnected');
    const others = await Promise.all(Array.from({ length: othersWithOption }, () => open(directory, options)));
    t.after(() => Promise.all(others.map((store) => store.close())));
    for (const call of connected.mock.calls) barred.add(call.this);
    t.mock.method(Ownership.prototype, 'recover', function (takesOver) {
      return recover.call(this, takesOver && !barred.has(this));
    });
    const count = () => warnings.filter(({ message }) => /has no "backup" option/.test(message)).length;
    assert.equal(count(), 0);
    await owner.close();
    await next.put('key', 'value');
    await eventually(() => count() === 1 + othersWithOption);
    const check = async (age: string) => (await runRecorded(['restore', options.backup.to, '--max-age', age])).code;
    assert.equal(await check('1h'), 0);
    t.mock.timers.enable({ apis: ['Date'], now: Date.now() + HOUR_MS });
    assert.equal(await check('1h'), 1);
  });
}

test('a change of owner does not warn once no process has the backup option', async () => {
  const directory = newPath();
  await (await open(directory, { shared: true, backup: { to: newPath() } })).close();
  await using owner = await open(directory, { shared: true });
  await using next = await open(directory, { shared: true });
  await owner.close();
  await next.put('key', 'value');
  assert.deepEqual(
    warnings.filter(({ code }) => code === 'backupFailing'),
    [],
  );
});

test('a restart does not reset the backup lag while the destination is down', async () => {
  const [directory, to] = [newPath(), newPath()];
  await (await open(directory)).close();
  writeFileSync(to, '');
  const record = join(directory, 'coterie-backup-state.json');
  const source = `
    const { open } = await import(${JSON.stringify(new URL('../../../exports/coterie.ts', import.meta.url))});
    await open(${JSON.stringify(directory)}, { backup: ${JSON.stringify({ to })} });
    setInterval(() => {}, 1_000);`;
  {
    await using _killed = new Subprocess('program').spawn(process.execPath, ['--input-type=module', '-e', source]);
    await eventually(() => existsSync(record) && /"behindSinceMs":\d/.test(readFileSync(record, 'utf8')));
  }
  const saved = JSON.parse(readFileSync(record, 'utf8'));
  writeFileSync(record, JSON.stringify({ ...saved, behindSinceMs: saved.behindSinceMs - HOUR_MS }));
  await using store = await open(directory, { backup: { to } });
  assert.ok((await store.status()).backup.lagMs >= HOUR_MS);
  await rm(to);
  await eventually(async () => (await store.status()).backup.lagMs === 0);
  await store.close();
  assert.deepEqual(JSON.parse(readFileSync(record, 'utf8')), { ...saved, revision: 1, behindSinceMs: null });
});

test('only the leader of a cluster uploads, and an empty instance can join although a backup exists', async (t) => {
  const [cluster, to] = [await clusterOf('a', 'b', 'c'), newPath()];
  // With the default timeout, a short stall would move the leadership before the test does.
  const options = { cluster, electionTimeoutMs: 10_000, backup: { to, intervalMs: 20 } };
  const start = (name: string) => open(newPath(), { name, ...options });
  const stores = new Map(await Promise.all(['a', 'b', 'c'].map(async (name) => [name, await start(name)] as const)));
  t.after(() => Promise.all([...stores.values()].map((store) => store.close())));
  const findUploader = () =>
    eventually(async () => {
      const statuses = await Promise.all([...stores.values()].map((store) => store.status()));
      const [only, ...others] = statuses.filter(({ backup }) => backup !== undefined);
      return others.length === 0 && only?.name === only?.leader && only?.name[0];
    });

  const leader = await findUploader();
  const { revision } = await stores.get(leader).put('key', 'before');
  await stores.get(leader).close();
  assert.equal(await revisionIn(to), revision);
  stores.set(leader, await start(leader));
  const next = stores.get(await findUploader());
  const after = await next.put('key', 'after');
  await eventually(async () => (await revisionIn(to)) === after.revision);
});

test('a hanging backup request does not keep a program from exiting', async (t) => {
  const directory = newPath();
  await (await open(directory)).close();
  await using program = new Subprocess('program');
  const server = createServer((socket) => {
    socket.on('error', () => {}).unref();
    program.child.stdin.end();
  });
  const backup = { to: 's3://shop', endpoint: `http://127.0.0.1:${await listen(server, 0)}`, ...KEYS };
  t.after(() => server.close());
  const source = `
    const { open } = await import(${JSON.stringify(new URL('../../../exports/coterie.ts', import.meta.url))});
    await open(${JSON.stringify(directory)}, { backup: ${JSON.stringify(backup)} });
    process.stdin.resume();`;
  program.spawn(process.execPath, ['--input-type=module', '-e', source], { stdio: 'pipe' });
  assert.equal(await program.ended, 0);
  assert.equal(program.complaints, ''); // requests that had timed out would have caused a warning
});

test('a simulation ignores the backup option', async () => {
  const to = newPath();
  await simulate({ seed: 1 }, (cluster) =>
    cluster.run('app', async () => (await open('data', { backup: { to } })).close()),
  );
  assert.equal(existsSync(to), false);
});

test('a wrong option is refused before anything is created, and no secret is shown', async () => {
  const [directory, to, link] = [newPath(), newPath(), newPath()];
  const parent = newPath();
  mkdirSync(parent);
  symlinkSync(parent, link);
  for (const [backup, expected, data = directory] of [
    ['s3://key:hunter2@shop', /backup must be false, or an object .*: got string/],
    [{ to: undefined }, /backup\.to must be a directory or .*: got undefined/],
    [{ to: 's3://key:hunter2@shop' }, /must not contain credentials/],
    [{ to: 's3://shop', secretAccessKey: ['hunter2'] }, /"secretAccessKey" of "backup" must be a string: got an array/],
    [{ to, keep: 7 }, /"keep" of "backup" must be a string/],
    [{ to: 's3://shop', endpoint: '' }, /backup\.endpoint must not be empty/],
    [{ to, keep: '7' }, /7 needs a unit/],
    [{ to, intervalMs: 0 }, /backup\.intervalMs must be a whole number/],
    [{ to: join(directory, 'backup') }, /must be outside the data directory/],
    [{ to: join(link, 'data') }, /must be outside the data directory/, join(parent, 'data')],
    [{ to }, /backup needs a directory/, ':memory:'],
  ] as const) {
    const isExpected = ({ code, message }) =>
      code === 'invalidArgument' && expected.test(message) && !message.includes('hunter2');
    await assert.rejects(open(data, { backup } as never), isExpected);
  }
  assert.deepEqual([existsSync(directory), existsSync(to)], [false, false]);
});
