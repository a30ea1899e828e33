import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { runRecorded } from '../../../cli/recorded-terminal.fixture.ts';
import { open } from '../../../exports/coterie.ts';
import { MAX_KEY, Process } from '../../../exports/kernel.ts';
import { RpcServer } from '../../../exports/rpc.ts';
import { DirectoryLock } from '../../../runtimes/host/directory/lock.ts';
import { Host } from '../../../runtimes/host/host.ts';
import { LmdbStorage } from '../../../runtimes/host/lmdb/storage.ts';
import { EVERYTHING, put, range } from '../../machine/requests.ts';
import { startMember } from '../../server/index.ts';
import { LONG_TIMEOUT } from '../../server/served.fixture.ts';
import { migrateCluster, ownerAfterMigration } from '../index.ts';

/** Release 0.1 wrote these directories, and read `expected.json` from them: see scripts/make-format-2-fixtures.js. */
const ARCHIVE = join(import.meta.dirname, 'directories.fixture.tgz');
const EXPECTED = JSON.parse(execFileSync('tar', ['-xzOf', ARCHIVE, './expected.json'], { encoding: 'utf8' }));

async function unpack(t, name: string): Promise<string> {
  const folder = temporaryDirectory(t);
  execFileSync('tar', ['-xzf', ARCHIVE, '-C', folder, `./${name}`]);
  return join(folder, name);
}

/** Reads every key at every revision that is not compacted. */
async function dump(member) {
  const all = (revision: number) => member.call(range(EVERYTHING.key, { end: EVERYTHING.end, revision }), LONG_TIMEOUT);
  const { revision } = await all(0);
  const history = {};
  for (let at = revision; at > 0; at -= 1) {
    const { type, kvs } = await all(at);
    if (type === 'refused') break;
    const lines = kvs.map(({ key, value, createRevision, modRevision, version }) =>
      [Buffer.from(key).toString('hex'), hash('sha1', value).slice(0, 8), createRevision, modRevision, version].join(),
    );
    history[at] = lines.join(' ');
  }
  return { revision, history };
}

async function dumpAlone(directory: string, name = 'a') {
  const member = await startMember({ name, directory, cluster: null });
  return dump(member).finally(() => member.close());
}

for (const name of ['empty', 'log-only', 'sweeping', 'killed', 'torn', 'all-deleted', 'large']) {
  test(`a store of one member opens with its keys, revisions and history: ${name}`, async (t) => {
    assert.deepEqual(await dumpAlone(await unpack(t, name), name === 'log-only' ? 'orders' : 'a'), EXPECTED[name]);
  });
}

test('open() migrates, keeps the original files, and later writes survive a restart', async (t) => {
  const directory = await unpack(t, 'killed');
  const log = fs.readFileSync(join(directory, 'wal/0000000001.wal'));
  {
    await using store = await open(directory);
    assert.equal((await store.get('last')).valueText, 'the last write');
    assert.equal((await store.put('new', 'write')).revision, EXPECTED.killed.revision + 1);
  }
  assert.ok(log.equals(fs.readFileSync(join(directory, 'format-2/wal/0000000001.wal'))));
  assert.equal(JSON.parse(fs.readFileSync(join(directory, 'identity.json'), 'utf8')).format, 11);
  await using store = await open(directory);
  assert.equal((await store.get('new')).valueText, 'write');
});

/** Runs `work` while all renames from the `number`th on fail. Returns whether `work` reached that rename. */
async function crashingAtRename(t, number: number, work: () => Promise<unknown>): Promise<boolean> {
  const { renameSync } = fs;
  let renames = 0;
  const rename = (from, to) => {
    renames += 1;
    if (renames >= number) throw new Error('crash');
    renameSync(from, to);
  };
  const mocks = [
    t.mock.method(fs, 'renameSync', rename),
    t.mock.method(fs.promises, 'rename', async (from, to) => rename(from, to)),
  ];
  syncBuiltinESMExports();
  await work().catch((error) => assert.equal(error.message, 'crash'));
  for (const { mock } of mocks) mock.restore();
  syncBuiltinESMExports();
  return renames >= number;
}

test('a migration that is interrupted at any step is finished by the next start', async (t) => {
  let step = 1;
  for (; ; step += 1) {
    const directory = await unpack(t, 'killed');
    fs.mkdirSync(join(directory, 'migrating/storage'), { recursive: true });
    fs.writeFileSync(join(directory, 'migrating/storage/data.mdb'), 'left by an earlier attempt');
    if (!(await crashingAtRename(t, step, () => ownerAfterMigration(directory)))) break;
    assert.deepEqual(await dumpAlone(directory), EXPECTED.killed, `step ${step}`);
  }
  assert.ok(step > 6, `${step} steps`);
});

test('a full disk, a running process or a damaged log leaves the directory unchanged', async (t) => {
  const directory = await unpack(t, 'killed');
  const before = fs.readdirSync(directory);
  const flush = t.mock.method(LmdbStorage.prototype, 'flush', async () => {
    throw Object.assign(new Error('no space'), { code: 'ENOSPC' });
  });
  await assert.rejects(open(directory), { code: 'directoryUnusable', message: /free some space/ });
  flush.mock.restore();

  const lock = await DirectoryLock.take(directory);
  await assert.rejects(open(directory), { code: 'inUse' });
  await lock.release();

  const file = join(directory, 'wal/0000000001.wal');
  const log = fs.readFileSync(file);
  fs.writeFileSync(file, Buffer.from(log).fill(0xff, 4_200, 4_210));
  await assert.rejects(open(directory), { code: 'walCorrupt' });
  fs.writeFileSync(file, log);

  assert.deepEqual(fs.readdirSync(directory), before);
  assert.deepEqual(await dumpAlone(directory), EXPECTED.killed);
});

async function assertClusterHas(folder: string, expected): Promise<void> {
  const ports = await freePorts(3);
  const cluster = new Map([...'abc'].map((name, at) => [name, { host: '127.0.0.1', port: ports[at] }]));
  const members = await Promise.all(
    [...'abc'].map((name) => startMember({ name, directory: join(folder, name), cluster })),
  );
  try {
    for (const member of members) assert.deepEqual(await dump(member), expected, member.name);
    assert.equal(
      (await members[0].call(put(Uint8Array.of(1), Uint8Array.of(1)), LONG_TIMEOUT)).revision,
      expected.revision + 1,
    );
  } finally {
    await Promise.all(members.map((member) => member.close()));
  }
}

test('migrating members with different logs keeps every acknowledged write, even after an interruption', async (t) => {
  const folder = await unpack(t, 'diverged');
  const directories = [...'abc'].map((name) => join(folder, name));
  await assert.rejects(dumpAlone(directories[0]), {
    message: /coterie migrate \S+\/a DIRECTORY_OF_b DIRECTORY_OF_c$/,
  });
  await assert.rejects(migrateCluster([directories[1]]), { message: /at least 2 of the voters a, b, c \(got b\)/ });
  const oldCopy = await unpack(t, 'earlier-copy-of-a');
  await assert.rejects(migrateCluster([oldCopy, directories[1]]), { message: /is an old copy/ });
  assert.ok(await crashingAtRename(t, 7, () => migrateCluster(directories)));
  const { stdout, stderr } = await runRecorded(['migrate', ...directories]);
  assert.match(stdout, /^migrated a, b, c\./, stderr);
  await assertClusterHas(folder, EXPECTED.diverged);
});

test('a majority of the directories suffices to migrate, and the other member starts empty', async (t) => {
  const folder = await unpack(t, 'diverged');
  fs.rmSync(join(folder, 'c'), { recursive: true });
  assert.deepEqual((await migrateCluster([join(folder, 'a'), join(folder, 'b')])).absent, ['c']);
  await assertClusterHas(folder, EXPECTED.diverged);
});

test('a member left out of the migration is told to start empty, and that a rollback loses writes', async (t) => {
  const folder = await unpack(t, 'diverged');
  const [a, b, c] = [...'abc'].map((name) => join(folder, name));
  await migrateCluster([a, b]);
  await assert.rejects(dumpAlone(c, 'c'), { message: /migrated already, start this member on an empty directory/ });
  await assert.rejects(migrateCluster([c, a, b]), { message: /on an empty directory.*discards every write since/ });
});

test('a cluster shrunk to one member migrates automatically, but its removed members do not', async (t) => {
  const folder = await unpack(t, 'shrunk');
  await assert.rejects(dumpAlone(join(folder, 'c'), 'c'), { code: 'directoryFormat' });
  assert.deepEqual(await dumpAlone(join(folder, 'a')), EXPECTED.shrunk);
});

test('the directory of a request-reply server migrates when it is opened, and its incarnation goes up', async (t) => {
  const directory = join(await unpack(t, 'log-only'), 'request-reply');
  const server = await RpcServer.open({ directory, services: [], listen: { udp: { host: '127.0.0.1', port: 0 } } });
  await server.close();
  assert.equal(JSON.parse(fs.readFileSync(join(directory, 'identity.json'), 'utf8')).lineage.starts, 2);
});

test("the records and rows of a user's own processes are kept", async (t) => {
  const directory = await unpack(t, 'own-process');
  await migrateCluster([directory]);
  const records: unknown[] = [];
  class Notes extends Process {
    override onRecord(record: unknown): void {
      records.push(record);
    }
  }
  let rows: unknown;
  const definition = ({ storage }) => {
    rows = Array.from(storage('notes').entries('', MAX_KEY), ([key, value]) => [key, [...value]]);
    return new Map([['notes', new Notes()]]);
  };
  const options = { node: 'n', cluster: 'n', listen: null, peers: new Map(), onOutput() {}, onFatal: assert.ifError };
  await (await Host.open({ ...options, directory, definition })).close();
  assert.deepEqual(records, [{ note: 1 }, { note: 2 }]);
  assert.deepEqual(rows, [
    ['\0low', [1]],
    ['\xffhigh', [2]],
  ]);
});
