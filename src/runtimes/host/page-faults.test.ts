// Slow: the quick run omits this file.
// Needs its own process: it replaces a function of node:fs.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { type TestContext, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { dropFromPageCache, measureDiskReads, skipWithoutColdReads } from '../../../test/support/cold-reads.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { eventually } from '../../../test/support/until.ts';
import { LmdbEngine } from './lmdb/engine.ts';
import { largeRows } from './lmdb/large-file.fixture.ts';
import { MemoryDisk } from './memory-disk.fixture.ts';
import { readThreadUsage } from './page-faults.ts';
import { Counter, openHost } from './test-host.fixture.ts';

const LINUX = { skip: skipWithoutColdReads() };
const BLOCK_MS = 3_600_000;

test('the faults of cold reads are counted for the thread that makes them, and for no other', LINUX, async (t) => {
  const directory = temporaryDirectory(t);
  const written = LmdbEngine.open(directory);
  for (const [key, value] of largeRows()) written.storage('kv').set(key, value);
  await written.storage('kv').flush();
  await written.close();
  dropFromPageCache(directory);
  const module = JSON.stringify(import.meta.resolve('./page-faults.ts'));
  const other = new Worker(
    `const { parentPort } = require('node:worker_threads');
     parentPort.on('message', async () => parentPort.postMessage((await import(${module})).readThreadUsage()));`,
    { eval: true },
  );
  t.after(() => other.terminate());
  const faultsOfOther = async (): Promise<number> => {
    other.postMessage(null);
    return (await once(other, 'message'))[0].majorFaults;
  };

  const otherBefore = await faultsOfOther();
  const before = readThreadUsage().majorFaults;
  const { total } = await measureDiskReads(async () => {
    const engine = LmdbEngine.open(directory);
    for (const [key] of [...largeRows()].reverse()) engine.storage('kv').get(key);
    await engine.close();
  });
  assert.ok(total.faults > 0);
  assert.ok(readThreadUsage().majorFaults - before >= total.faults);
  assert.ok((await faultsOfOther()) - otherBefore < total.faults);
});

/** Returns a function that fakes an event-loop stall with the given number of major page faults. */
function fakeBlocks(t: TestContext): (majorFaults: number) => void {
  const [now, read] = [performance.now.bind(performance), fs.readFileSync];
  const added = { ms: 0, majorFaults: 0 };
  t.mock.method(performance, 'now', () => now() + added.ms);
  const reading = t.mock.method(fs, 'readFileSync', (path, options) =>
    path === '/proc/thread-self/stat' ? `1 (a) b) R 0 0 0 0 0 0 0 0 ${added.majorFaults} 0 0 0` : read(path, options),
  );
  syncBuiltinESMExports();
  t.after(() => {
    reading.mock.restore();
    syncBuiltinESMExports();
  });
  return (majorFaults) => {
    added.ms += BLOCK_MS;
    added.majorFaults += majorFaults;
  };
}

for (const [cause, majorFaults] of [
  ['page faults', BLOCK_MS],
  ['something else', 0],
] as const) {
  test(`a log write delayed by ${cause} is ${majorFaults > 0 ? 'not ' : ''}reported as slow`, LINUX, async (t) => {
    const block = fakeBlocks(t);
    const logged = [];
    const disk = new MemoryDisk();
    let isDurable = false;
    const host = await openHost(temporaryDirectory(t), {
      definition: () => new Map([['counter', new Counter()]]),
      disk,
      onLog: (_line, fields) => logged.push(fields),
      onOutput: () => {
        isDurable = true;
      },
      onTick: () => true,
    });
    t.after(() => host.close());
    disk.beforeWrite = async () => {
      disk.beforeWrite = async () => {};
      block(majorFaults);
    };
    host.deliver('counter', { type: 'count' });
    const long = () => logged.filter(({ ms }) => ms > BLOCK_MS / 2).map(({ event }) => event);
    await eventually(() => isDurable && long().includes('eventLoopHeld'));
    assert.deepEqual(long().sort(), majorFaults > 0 ? ['eventLoopHeld', 'pageFaults'] : ['diskSlow', 'eventLoopHeld']);
  });
}
