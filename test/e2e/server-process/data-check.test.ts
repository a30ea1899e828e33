// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  closeSync,
  constants,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  openSync,
  readFileSync,
  utimesSync,
} from 'node:fs';
import { join } from 'node:path';
import { before, type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { open } from '../../../src/exports/coterie.ts';
import { dataPath } from '../../../src/runtimes/host/directory/data-path.ts';
import { lockDirectory } from '../../../src/runtimes/host/directory/directory.ts';
import { isBeingChecked, renewCheckMarker } from '../../../src/runtimes/host/lmdb/check-marker.ts';
import { LmdbEngine } from '../../../src/runtimes/host/lmdb/engine.ts';
import { largeRows, removeStamps } from '../../../src/runtimes/host/lmdb/large-file.fixture.ts';
import { isStorageOpen } from '../../../src/runtimes/host/lmdb/users.ts';
import { localClock } from '../../../src/store/client/kv/clock.ts';
import { collectWarnings } from '../../../src/store/client/kv/warnings.fixture.ts';
import { TAKEOVER_MS_MAX } from '../../../src/store/embedded/shared/owner-link.ts';
import { MAIN, ROOT } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithoutPosix } from '../../support/tools.ts';
import { eventually } from '../../support/until.ts';

const POSIX = { skip: skipWithoutPosix() };
const original = temporaryDirectory();

before(async () => {
  const store = await open(original, { name: 'a' });
  await store.put('key', 'value');
  await store.close();
  const engine = LmdbEngine.open(join(original, 'storage'));
  const storage = engine.storage('ballast');
  for (const [key, value] of largeRows()) storage.set(key, value);
  await storage.flush();
  await engine.close();
});

function uncheckedCopy(t: TestContext): string {
  const directory = temporaryDirectory(t);
  cpSync(original, directory, { recursive: true });
  removeStamps(directory);
  return directory;
}

/** Blocks the data check's thread when it opens its marker file, until the returned function is called. */
function holdCheck(t: TestContext, directory: string): () => void {
  const marker = join(directory, 'storage', 'checking');
  execFileSync('mkfifo', [marker]);
  return () => {
    const reader = openSync(marker, constants.O_RDONLY | constants.O_NONBLOCK);
    t.after(() => closeSync(reader));
  };
}

/**
 * Returns whether a thread is blocked on opening the named pipe. An earlier abort would end the check's thread at once.
 * Returns true if the kernel does not report what threads wait for.
 */
function isCheckHeld(): boolean {
  const waits = globSync('/proc/self/task/*/wchan').flatMap((path) => {
    try {
      return readFileSync(path, 'utf8');
    } catch {
      return []; // the thread has ended
    }
  });
  return waits.every((name) => name === '0') || waits.some((name) => /wait_for_partner|fifo_open|pipe_wait/.test(name));
}

function assertUntouched(directory: string): void {
  assert.equal(isStorageOpen(directory), false);
  for (const stamp of ['clean-close', 'last-flush']) assert.equal(existsSync(join(directory, 'storage', stamp)), false);
}

for (const shared of [false, true]) {
  test(`a program that only awaits open() with shared: ${shared} is notified of the data check, and does not exit during it`, async (t) => {
    const program = `
      const { open } = await import(${JSON.stringify(pathToFileURL(join(ROOT, 'src/exports/coterie.ts')))});
      const store = await open(process.argv[1], { name: 'a', shared: ${shared} });
      console.log((await store.get('key')).valueText);`;
    const words = ['--input-type=module', '-e', program, uncheckedCopy(t)];
    await using child = new Subprocess('program').spawn(process.execPath, words);
    assert.equal(await child.ended, 0, child.complaints);
    assert.equal(child.stdout.trim(), 'value');
    assert.match(child.complaints, /\[checkingData\] Coterie: checking the data file in ".*" \(\d+ MB\)/);
  });

  test(
    `an open() with shared: ${shared} that is aborted during the data check rejects, and opens nothing`,
    POSIX,
    async (t) => {
      const directory = uncheckedCopy(t);
      const warnings = collectWarnings(t);
      const release = holdCheck(t, directory);
      const abort = new AbortController();
      const reason = new Error('no longer needed');
      const opening = open(directory, { name: 'a', shared, signal: abort.signal }).then(assert.fail, (error) => error);
      await eventually(() => warnings.some(({ code }) => code === 'checkingData') && isCheckHeld());
      abort.abort(reason);
      await assert.rejects(open(directory, { name: 'a' }), { code: 'inUse' }).finally(release);
      assert.equal(await opening, reason);
      assertUntouched(directory);
    },
  );
}

const at = (port: number): string => `127.0.0.1:${port}`;

for (const [command, flagsOf] of Object.entries({
  serve: (directory, client) => ['--data', directory, '--client', at(client)],
  etcd: (directory, client, peer) => [
    ...['--name', 'a', '--data-dir', directory, '--listen-peer-urls', `http://${at(peer)}`],
    ...['--listen-client-urls', `http://${at(client)}`, '--advertise-client-urls', `http://${at(client)}`],
  ],
})) {
  test(`'coterie ${command}' logs the data check, and SIGTERM during it exits without starting`, POSIX, async (t) => {
    const directory = uncheckedCopy(t);
    const release = holdCheck(t, directory);
    const words = [MAIN, command, ...flagsOf(directory, ...(await freePorts(2)))];
    await using server = new Subprocess(command).spawn(process.execPath, words);
    await server.complaint(/checking the data file in /);
    server.signal('SIGTERM');
    release();
    assert.equal(await server.ended, 0, server.complaints);
    assertUntouched(directory);
  });
}

test("a shared open() waits for another process's data check for as long as that makes progress", async (t) => {
  const directory = temporaryDirectory(t);
  const storage = join(directory, 'storage');
  const warnings = collectWarnings(t);
  const lock = await lockDirectory(dataPath(directory), true);
  t.after(() => lock.release());
  mkdirSync(storage);
  let isProgressing = true;
  let readings = 0;
  // Advance the clock by three quarters of the timeout at each reading.
  t.mock.method(localClock, 'now', () => {
    if (isProgressing) renewCheckMarker(storage);
    readings += 1;
    return 0.75 * TAKEOVER_MS_MAX * readings;
  });
  let failure = null;
  const opening = open(directory, { shared: true }).then(assert.fail, (error) => {
    failure = error;
  });
  await eventually(() => failure !== null || readings > 8);
  assert.equal(failure, null);
  assert.match(warnings.find(({ code }) => code === 'checkingData').message, /^waiting for the check/);

  isProgressing = false;
  utimesSync(join(storage, 'checking'), 0, 0);
  assert.equal(isBeingChecked(directory), false);
  await opening;
  assert.match(failure.message, /does not serve it/);
});
