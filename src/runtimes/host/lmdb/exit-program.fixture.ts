/**
 * Writes to a store until a flush is running, prints the number of acknowledged keys, and ends with code 1.
 * With the argument `count`, or after its worker thread has ended, it opens the store again and prints what it finds.
 */
import { once } from 'node:events';
import { writeSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { open, type Store } from '../../../exports/coterie.ts';
import { isAnyThreadInside, watchGates } from './exit.fixture.ts';

const KEYS_AT_ONCE = 100;
/**
 * Number of consecutive polls that must find a thread inside its exit gate, to be sure that its transaction has begun.
 */
const SIGHTINGS = 3;

const [settings = '', task] = process.argv.slice(2);
const { directory, port, store: kind, ending } = JSON.parse(settings);

function openStore(): Promise<Store> {
  if (kind === 'member') return open(directory, { name: 'a', cluster: { a: `127.0.0.1:${port}` } });
  return open(directory, { shared: kind === 'shared' });
}

async function writeUntilFlush(): Promise<void> {
  watchGates();
  const store = await openStore();
  let written = 0;
  const write = async (): Promise<never> => {
    for (; ; written += KEYS_AT_ONCE) {
      await store.transact((tx) => {
        for (let key = written; key < written + KEYS_AT_ONCE; key += 1) tx.put(`key/${key}`, new Uint8Array(1_000));
      });
    }
  };
  void write();
  for (let sightings = 0; sightings < SIGHTINGS; sightings = isAnyThreadInside() ? sightings + 1 : 0) await sleep(1);
  writeSync(1, `${written}\n`);
}

async function count(): Promise<void> {
  await using store = await openStore();
  writeSync(1, `found ${await store.count({ prefix: 'key/' })}\n`);
}

async function runWorker(): Promise<void> {
  const worker = new Worker(import.meta.filename, { argv: [settings] });
  await once(worker, ending === 'worker exits' ? 'exit' : 'message');
  if (ending === 'main thread of worker exits') process.exit(1);
  await worker.terminate();
  await count();
  process.exitCode = 1;
}

if (task === 'count') await count();
else if (isMainThread && ending.includes('worker')) await runWorker();
else {
  await writeUntilFlush();
  if (ending === 'exit' || ending === 'worker exits') process.exit(1);
  else if (ending === 'error') throw new Error('uncaught');
  else if (ending === 'rejection') void Promise.reject(new Error('unhandled'));
  else parentPort?.postMessage('flushing');
}
