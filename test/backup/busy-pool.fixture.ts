/**
 * Blocks every thread of Node's thread pool, then writes, and waits until each write is backed up. Arguments: a
 * directory, the options of `open()` in JSON, and a FIFO that has no writer.
 */
import { randomBytes } from 'node:crypto';
import { open as openFile, stat } from 'node:fs';
import { open } from '../../src/exports/coterie.ts';
import { eventually } from '../support/until.ts';

const [directory = '', options = '', fifo = ''] = process.argv.slice(2);
const store = await open(directory, JSON.parse(options));

async function backUp(value: Uint8Array): Promise<void> {
  const { revision } = await store.put('key', value);
  await eventually(async () => ((await store.status()).backup?.revision ?? 0) >= revision);
}

await backUp(Uint8Array.of(1));
for (let thread = 0; thread < Number(process.env.UV_THREADPOOL_SIZE); thread += 1) openFile(fifo, 'r', () => {});
stat(fifo, () => console.log('the pool is not blocked'));
for (const bytes of [1, 500_000]) await backUp(randomBytes(bytes));
console.log('uploaded');
