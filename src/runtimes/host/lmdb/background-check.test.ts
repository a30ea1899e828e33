// Slow: the quick run omits this file.
// Needs its own process: it observes all threads that start.
import assert from 'node:assert/strict';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { before, type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import { dropFromPageCache, measureDiskReads, skipWithoutColdReads } from '../../../../test/support/cold-reads.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../../test/support/tools.ts';
import { Process } from '../../../kernel/process.ts';
import { openHost } from '../test-host.fixture.ts';
import { LARGE_FILE_BYTES } from './background-check.ts';
import { LmdbEngine } from './engine.ts';
import { largeRows, removeStamps, replaceInFile } from './large-file.fixture.ts';
import { DataFileFault } from './tree-check.ts';
import { isStorageOpen } from './users.ts';

const VALUE = Uint8Array.of(1);
const original = temporaryDirectory();

class Idle extends Process<never> {
  override onMessage(): void {}
}

function start(directory: string, options = {}) {
  const definition = (context) => {
    context.storage('kv');
    return new Map([['kv', new Idle()]]);
  };
  return openHost(directory, { definition, onLog: () => {}, ...options });
}

before(async () => {
  await (await start(original)).close();
  const engine = LmdbEngine.open(join(original, 'storage'));
  const storage = engine.storage('kv');
  for (const [key, value] of largeRows()) storage.set(key, value);
  for (const key of ['row-15', 'row-25', 'row-35', 'row-45']) storage.set(key, VALUE);
  await storage.flush();
  await engine.close();
});

function uncheckedCopy(t: TestContext): { directory: string; file: string } {
  const directory = temporaryDirectory(t);
  cpSync(original, directory, { recursive: true });
  removeStamps(directory);
  return { directory, file: join(directory, 'storage', 'data.mdb') };
}

function onCheckThread(t: TestContext, listener: (thread: Worker) => void): void {
  const onWorker = (thread: Worker) => thread.threadName === 'LMDB check' && listener(thread);
  process.on('worker', onWorker);
  t.after(() => process.off('worker', onWorker));
}

function stateOf(directory: string) {
  return {
    isLocked: readdirSync(directory).some((name) => name.startsWith('claim-')),
    isOpen: isStorageOpen(directory),
    files: readdirSync(join(directory, 'storage')).sort(),
  };
}

const UNOPENED = { isOpen: false, files: ['data.mdb', 'lock.mdb'] };

test('a large file is not read on the event loop', { skip: skipWithoutColdReads() }, async (t) => {
  const { directory } = uncheckedCopy(t);
  // Small rows make the check read every page, whatever the system's readahead.
  const engine = LmdbEngine.open(join(directory, 'storage'));
  for (let row = 0; row < LARGE_FILE_BYTES / 500; row += 1) engine.storage('kv').set(`${row}`, new Uint8Array(1_000));
  await engine.storage('kv').flush();
  await engine.close();
  removeStamps(directory);
  dropFromPageCache(directory);
  const { total } = await measureDiskReads(async () => (await start(directory)).close());
  assert.ok(total.bytes < 2 * LARGE_FILE_BYTES, `read ${total.bytes} bytes`);
});

test('the integrity check is logged, repairs a key, and is not repeated after a clean close', async (t) => {
  const { directory, file } = uncheckedCopy(t);
  replaceInFile(file, 'row-35', 'row-05');
  const logged = [];
  const onLog = (_line, { event, bytes }) => event.match(/check/i) && logged.push([event, bytes]);
  const host = await start(directory, { onLog });
  assert.ok(readFileSync(file).includes('row-35'));
  assert.ok(existsSync(join(directory, 'storage', 'last-flush')), 'the start after a kill can skip the check');
  await host.close();
  await (await start(directory, { onLog })).close();
  assert.deepEqual(logged, [
    ['checkingData', statSync(file).size],
    ['dataChecked', undefined],
  ]);
});

test('the engine does not repeat the check that the thread has done', async (t) => {
  const { directory, file } = uncheckedCopy(t);
  const onLog = (_line, { event }) => event === 'dataChecked' && replaceInFile(file, 'row-35', 'row-05');
  await (await start(directory, { onLog })).close();
  assert.equal(readFileSync(file).includes('row-35'), false);
});

test('a small file is checked without a thread or a log line', async (t) => {
  const directory = temporaryDirectory(t);
  await (await start(directory)).close();
  removeStamps(directory);
  onCheckThread(t, () => assert.fail('a thread has started'));
  await (await start(directory, { onLog: (line, { event }) => assert.notEqual(event, 'checkingData', line) })).close();
});

for (const [problem, cause, prepare] of [
  ['damage', DataFileFault, (file: string) => replaceInFile(file, 'row-35', 'aaa-00')],
  ['an error of the system', Error, null],
] as const) {
  test(`the background check reports ${problem} like the check on the event loop`, {
    skip: skipWithoutPosix(),
  }, async (t) => {
    const { directory, file } = uncheckedCopy(t);
    prepare?.(file);
    const onLog = (_line, { event }) => {
      if (event !== 'checkingData' || prepare !== null) return;
      rmSync(file);
      mkdirSync(file);
    };
    const threaded = await start(directory, { onLog }).then(assert.fail, (error) => error);
    assert.deepEqual(stateOf(directory), { ...UNOPENED, isLocked: false });
    assert.throws(
      () => LmdbEngine.open(join(directory, 'storage')),
      (direct) => {
        assert.equal(direct.cause.constructor, cause);
        assert.deepEqual(threaded, direct);
        return true;
      },
    );
  });
}

for (const ending of ['finishes', 'is aborted']) {
  test(`the directory stays locked and LMDB closed until the thread of a check that ${ending} has exited`, async (t) => {
    const { directory } = uncheckedCopy(t);
    const abort = new AbortController();
    const reason = new Error('no longer needed');
    const atExit = [];
    onCheckThread(t, (thread) => {
      if (ending === 'is aborted') thread.once('online', () => abort.abort(reason));
      // Delay the thread's exit, so that a start that fails to wait for the thread has time to unlock.
      const terminate = thread.terminate.bind(thread);
      thread.terminate = () => setTimeout(300).then(terminate);
      thread.prependListener('exit', () => atExit.push(stateOf(directory)));
    });
    const starting = start(directory, { signal: abort.signal });
    if (ending === 'finishes') await (await starting).close();
    else await assert.rejects(starting, (error) => error === reason);
    assert.deepEqual(atExit, [{ ...UNOPENED, isLocked: true }]);
    if (ending === 'is aborted') assert.deepEqual(stateOf(directory), { ...UNOPENED, isLocked: false });
  });
}

test('a directory that is replaced before the thread runs is left alone', { skip: skipWithoutPosix() }, async (t) => {
  const [{ directory, file }, other] = [uncheckedCopy(t), uncheckedCopy(t)];
  replaceInFile(other.file, 'row-35', 'row-05');
  const onLog = (_line, { event }) => {
    if (event !== 'checkingData') return;
    rmSync(directory, { recursive: true });
    renameSync(other.directory, directory);
  };
  await assert.rejects(start(directory, { onLog }), { code: 'directoryLost' });
  assert.equal(readFileSync(file).includes('row-35'), false);
});

test('the engine checks the file itself if no thread can start', { skip: skipWithoutPosix() }, async (t) => {
  const { directory, file } = uncheckedCopy(t);
  replaceInFile(file, 'row-35', 'row-05');
  const [working, deleted] = [process.cwd(), temporaryDirectory(t)];
  t.after(() => process.chdir(working));
  process.chdir(deleted);
  rmSync(deleted, { recursive: true });
  const events = [];
  await (await start(directory, { onLog: (_line, { event }) => events.push(event) })).close();
  assert.ok(readFileSync(file).includes('row-35'));
  assert.equal(events.includes('dataChecked'), false);
});
