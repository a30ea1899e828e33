// Slow: the quick run omits this file.
/** When `open()` starts and ends the thread that writes the log. That thread is shared, so each test has a process. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { execute } from '../../../test/support/command.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { open } from '../../exports/coterie.ts';

const urlOf = (path: string): string => JSON.stringify(import.meta.resolve(path));

/**
 * Runs statements in a child process that must exit by itself. There, `threads` lists the worker threads started so
 * far, except that of the periodic flush, which only a slow run reaches.
 */
async function run(directory: string, statements: string): Promise<void> {
  const program = `
    import assert from 'node:assert/strict';
    import { open } from ${urlOf('../../exports/coterie.ts')};
    import { eventually } from ${urlOf('../../../test/support/until.ts')};
    const directory = ${JSON.stringify(directory)};
    const threads = [];
    const hasEnded = ({ threadId }) => threadId === -1;
    process.on('worker', (thread) => thread.threadName !== 'LMDB writer' && threads.push(thread));
    ${statements}`;
  const { code, stderr } = await execute(process.execPath, ['--input-type=module', '--eval', program]);
  assert.deepEqual({ code, stderr }, { code: 0, stderr: '' });
}

test("the disk thread starts before the member's modules load, writes the log, and exits after close()", (t) =>
  run(
    temporaryDirectory(t),
    `const { registerHooks } = await import('node:module');
    let threadsAtLoad = null;
    registerHooks({
      resolve(specifier, context, next) {
        const resolved = next(specifier, context);
        if (resolved.url === ${urlOf('../server/index.ts')}) threadsAtLoad ??= threads.length;
        return resolved;
      },
    });
    const store = await open(directory);
    await store.put('key', 'value');
    assert.deepEqual({ threadsAtLoad, threads: threads.length }, { threadsAtLoad: 1, threads: 1 });
    await store.close();
    await eventually(() => threads.every(hasEnded));`,
  ));

test('a failed open() leaves no disk thread, and the next open() starts a new one', async (t) => {
  const directory = temporaryDirectory(t);
  await using _held = await open(`${directory}/held`);
  await run(
    directory,
    `await assert.rejects(open(directory + '/held'), { code: 'inUse' });
    await eventually(() => threads.every(hasEnded));
    const store = await open(directory + '/free');
    await store.put('key', 'value');
    assert.deepEqual(threads.map(hasEnded), [true, false]);`,
  );
});

test('a failed open() does not stop the disk thread of another open store', (t) =>
  run(
    temporaryDirectory(t),
    `const store = await open(directory);
    await assert.rejects(open(directory), { code: 'inUse' });
    const other = await open(directory + '/other');
    await Promise.all([store.put('key', 'value'), other.put('key', 'value')]);
    assert.deepEqual(threads.map(hasEnded), [false]);`,
  ));

test('a store in memory starts no thread, nor does a process that joins the owner of a shared directory', async (t) => {
  const directory = temporaryDirectory(t);
  await using _owner = await open(directory, { shared: true });
  await run(
    directory,
    `await (await open(':memory:')).put('key', 'value');
    await (await open(directory, { shared: true })).put('key', 'value');
    assert.equal(threads.length, 0);`,
  );
});
