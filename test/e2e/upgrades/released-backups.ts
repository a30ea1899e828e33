/**
 * Restores and continues the continuous backups that releases wrote, which `test/releases/write-continuous-backups.ts`
 * describes. `released-backups.test.ts` and its long form share these checks.
 *
 * The checks pass on any date: no uploader here has a retention period, and a restored store restarts each TTL.
 */
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { unpack, unpackRelease } from '../../releases/archives.ts';
import { describeKeys, type Expected, ROOT, verifyUsers } from '../../releases/contents.ts';
import type { RecordedBackup, RecordedMoment } from '../../releases/write-continuous-backups.ts';
import { execute } from '../../support/command.ts';
import { ROOT as CHECKOUT, MAIN } from '../../support/paths.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../../support/until.ts';
import { OPTIONS, readJson, serve, verifyFeatures, type Writer } from './released-data.ts';

type Kind = 'embedded' | 'sharded';

interface Fixture extends RecordedBackup {
  readonly data: string;
  readonly destination: string;
  readonly latest: RecordedMoment;
}

/**
 * Tolerance for TTL rounding, and for the safety margins by which a start undercounts the time that the store was
 * closed.
 */
const TTL_SLACK_SECONDS = 3;

async function unpackBackup(t: TestContext, { commit }: Writer, kind: Kind): Promise<Fixture> {
  const data = await unpack(t, commit, `continuous-${kind}`);
  const recorded: RecordedBackup = await readJson(data, 'recorded.json');
  return { ...recorded, data, destination: join(data, 'backup'), latest: recorded.moments.at(-1) };
}

async function run(...words: string[]) {
  const { code, stdout, stderr } = await runRecorded([...words, '--json']);
  assert.equal(code, 0, stderr);
  return JSON.parse(stdout);
}

/** Restores into `a` below a new directory. */
async function restore(t: TestContext, { destination }: Fixture, ...flags: string[]) {
  const data = temporaryDirectory(t);
  const { reached } = await run('restore', destination, '--data', join(data, 'a'), '--name', 'a', ...flags);
  return { data, reached };
}

async function keysIn(data: string): Promise<Expected['keys']> {
  await using store = await open(join(data, 'a'), { timeoutMs: PATIENCE_MS });
  return await describeKeys(store);
}

async function needsLogin(data: string): Promise<boolean> {
  await using served = await serveMember({ directory: join(data, 'a') });
  await using store = connect(served.address, OPTIONS);
  return await store.get('moment').then(
    () => false,
    (error) => error.code === 'noUser' || Promise.reject(error),
  );
}

function objectsIn(destination: string): Map<string, Buffer> {
  const files = globSync('chain-*/**', { cwd: destination, withFileTypes: true }).filter((entry) => entry.isFile());
  return new Map(files.map(({ parentPath, name }) => join(parentPath, name)).map((path) => [path, readFileSync(path)]));
}

export function testRestores(writer: Writer, kind: Kind): void {
  test(`the continuous backup that ${writer.version} wrote of its ${kind} store`, async (t) => {
    const fixture = await unpackBackup(t, writer, kind);

    await t.test('the released backup passes the check, which finds the same chains as that release', async () => {
      const { hasPassed, chains } = await run('restore', fixture.destination, '--check');
      assert.equal(hasPassed, true);
      // A chain's age, which releases from 0.9 on print, depends on the date.
      const recorded = fixture.chains.map(({ ageMs: _, ...chain }) => chain);
      assert.partialDeepStrictEqual(chains, recorded);
      assert.equal(chains.length, fixture.chains.length);
    });

    await t.test('the released backup restores to its latest point, with its users', async (t) => {
      const { data } = await restore(t, fixture);
      const cluster = await serve(t, 1, data);
      await using store = connect(cluster.endpoints, { ...OPTIONS, ...ROOT });
      assert.deepEqual(await describeKeys(store), fixture.latest.keys);
      // Only the fixture that a server wrote contains data for every feature.
      if (kind === 'sharded') await verifyFeatures(cluster, writer);
      else await verifyUsers((login) => connect(cluster.endpoints, { ...OPTIONS, ...login }));
    });

    for (const { name, chain, revision, time, hasUsers, keys } of fixture.moments) {
      for (const [how, at] of Object.entries({ revision, time })) {
        await t.test(`the released backup restores by ${how} to the point "${name}"`, async (t) => {
          const { data, reached } = await restore(t, fixture, '--at', `${at}`);
          assert.equal(reached.chain, chain);
          // Sharded stores skip revisions, so a restore by time may reach a later revision that has no changes.
          if (how === 'revision' || kind === 'embedded') assert.equal(reached.revision, revision);
          assert.deepEqual(await keysIn(data), keys);
          // A change to the users has no revision.
          if (how === 'time') assert.equal(await needsLogin(data), hasUsers);
        });
      }
    }
  });
}

/** For each kind of store: runs this version on the directory that the release left, puts a key, and backs that up. */
const CONTINUE: Readonly<Record<Kind, (t: TestContext, fixture: Fixture) => Promise<void>>> = {
  async embedded(_, { data, destination }) {
    const recordOf09 = join(data, 'a/backup.json');
    const readRecordOf09 = () => existsSync(recordOf09) && readFileSync(recordOf09, 'utf8');
    const before = readRecordOf09();
    await using store = await open(join(data, 'a'), { backup: { to: destination }, timeoutMs: PATIENCE_MS });
    await store.put('continued', 'yes');
    const { revision } = await store.put('continued', 'twice');
    await untilBackedUp(destination, revision);
    await store.close();
    assert.equal(readRecordOf09(), before);
  },
  async sharded(t, { data, destination }) {
    const { endpoints } = await serve(t, 1, data);
    await using store = connect(endpoints, { ...OPTIONS, ...ROOT });
    await store.put('continued', 'yes');
    const flags = ['--follow', `--endpoints=${endpoints}`, `--user=${ROOT.user}:${ROOT.password}`];
    await using uploader = new Subprocess('uploader');
    await uploader.spawn(process.execPath, [MAIN, 'backup', destination, ...flags]).line(/^following/);
    await untilBackedUp(destination, (await store.put('continued', 'twice')).revision);
    assert.equal(await uploader.stop(), 0, uploader.complaints);
  },
};

async function untilBackedUp(destination: string, revision: number): Promise<void> {
  await eventually(
    async () => (await run('restore', destination, '--list')).chains.at(-1).to?.revision >= revision,
    `the backup to reach revision ${revision}`,
  );
}

/** @param isRolledBack  whether the old release must also be able to restore the result */
export function testContinuation(writer: Writer, kind: Kind, { isRolledBack = false } = {}): void {
  const rollback = isRolledBack ? `, and ${writer.version} restores the result` : '';
  test(`the ${kind} store of ${writer.version} continues its backup's chain after the upgrade${rollback}`, async (t) => {
    const fixture = await unpackBackup(t, writer, kind);
    const { destination, latest } = fixture;
    const objects = objectsIn(destination);
    await CONTINUE[kind](t, fixture);

    const { chains } = await run('restore', destination, '--check');
    assert.equal(chains.length, latest.chain, 'no new chain may start');
    const now = objectsIn(destination);
    assert(now.size > objects.size);
    for (const [path, bytes] of objects) assert.deepEqual(now.get(path), bytes, path);
    assert.deepEqual(await keysIn((await restore(t, fixture, '--at', `${latest.revision}`)).data), latest.keys);

    // The TTLs of an embedded store have been running since the fixture was written.
    const isLasting = ({ key, lease }) => kind === 'sharded' || lease === '0' || key === 'century';
    const verifyLatest = async (data: string): Promise<void> => {
      const { true: added, false: others } = Object.groupBy(await keysIn(data), ({ key }) => `${key === 'continued'}`);
      assert.partialDeepStrictEqual(added, [{ version: 2 }]);
      assert.deepEqual(others.filter(isLasting), latest.keys.filter(isLasting));
    };
    await verifyLatest((await restore(t, fixture)).data);
    if (!isRolledBack) return;

    const [{ main }, data] = [await unpackRelease(writer.commit), temporaryDirectory(t)];
    for (const flags of [['--check'], ['--data', join(data, 'a')]]) {
      const { code, stderr } = await execute(process.execPath, [main, 'restore', destination, ...flags]);
      assert.equal(code, 0, stderr);
    }
    await verifyLatest(data);
  });
}

/** Source of a program that writes, prints its revision, and runs a continuous backup until it is stopped. */
const TAKE_TURN = `
  const [library, data, to, turn] = process.argv.slice(1);
  const store = await (await import(library)).open(data, { backup: { to }, timeoutMs: ${PATIENCE_MS} });
  const running = setInterval(() => {}, 1_000);
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => store.close().then(() => clearInterval(running)));
  await store.delete('last');
  await store.put('last', turn);
  console.log(String((await store.put('turn/' + turn, '')).revision));
`;

/**
 * Tests that a release and this version can alternate as the uploader of one chain. This version goes first, so it
 * writes the chain's start object and its full backup.
 */
export function testTakingTurns(writer: Writer): void {
  test(`${writer.version} and this version alternate as uploaders of one chain, and each restores all of it`, async (t) => {
    const release = await unpackRelease(writer.commit);
    const directory = temporaryDirectory(t);
    const [data, destination] = [join(directory, 'a'), join(directory, 'backup')];
    await (await release.open(data)).close(); // the release could not open a store that this version created
    for (const [turn, checkout] of [CHECKOUT, release.checkout, CHECKOUT, release.checkout].entries()) {
      const library = pathToFileURL(join(checkout, 'src/exports/coterie.ts')).href;
      const words = ['--input-type=module', '--eval', TAKE_TURN, library, data, destination, `${turn}`];
      await using program = new Subprocess(`turn ${turn}`);
      const revision = await program.spawn(process.execPath, words).line(/^\d+$/);
      await eventually(() => existsSync(join(destination, 'chain-000001/start')), 'the chain to start');
      await untilBackedUp(destination, Number(revision));
      assert.equal(await program.stop(), 0, program.complaints);
    }
    const expected = await keysIn(directory);
    assert.equal(expected.length, 5);
    for (const main of [release.main, MAIN]) {
      const restored = temporaryDirectory(t);
      const restoreWith = async (...flags: string[]) => {
        const { code, stdout, stderr } = await execute(process.execPath, [main, 'restore', destination, ...flags]);
        assert.deepEqual([code, stderr.includes('warning')], [0, false], stderr);
        return stdout;
      };
      const { chains } = JSON.parse(await restoreWith('--check', '--json'));
      assert.deepEqual([chains.length, chains[0].fullBackups.length], [1, 1]);
      await restoreWith('--data', join(restored, 'a'));
      assert.deepEqual(await keysIn(restored), expected);
    }
  });
}

export function testClosedTime(writer: Writer): void {
  test(`the time since ${writer.version} closed its embedded store counts towards TTLs`, async (t) => {
    const { data, latest, century } = await unpackBackup(t, writer, 'embedded');
    const id = BigInt(latest.keys.find(({ key }) => key === 'century').lease).toString(16);
    const startedMs = Date.now();
    const { ttlSeconds } = await run('lease', 'ttl', id, '--data', join(data, 'a'));
    const endedMs = Date.now();
    // If the system clock is before the fixture's date, no time counts towards the TTL.
    const leastMs = Math.max(0, startedMs - century.afterCloseMs);
    const mostMs = Math.max(startedMs, century.afterCloseMs) - century.beforeGrantMs + (endedMs - startedMs);
    const used = century.ttlSeconds - ttlSeconds;
    assert(
      used >= leastMs / 1_000 - TTL_SLACK_SECONDS && used <= mostMs / 1_000 + TTL_SLACK_SECONDS,
      `the lease has used ${used} s, and must have used ${leastMs} to ${mostMs} ms`,
    );
  });
}
