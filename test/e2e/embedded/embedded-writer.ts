/**
 * Child process of embedded.test.ts. Opens the store in a directory, and puts numbered keys concurrently until it is
 * killed. Prints the number of each acknowledged put on its own line.
 */
import { open } from '../../../src/exports/coterie.ts';

const [directory = '', writers = '8'] = process.argv.slice(2);
const store = await open(directory);
const life = Date.now();
process.stdout.write('open\n');
let next = 0;
await Promise.all(Array.from({ length: Number(writers) }, write));

async function write(): Promise<void> {
  for (;;) {
    const key = `${life}/${next}`;
    next += 1;
    await store.put(key, key);
    process.stdout.write(`${key}\n`);
  }
}
