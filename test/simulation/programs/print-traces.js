/**
 * Prints a digest of the trace of each given seed, in the given order. With `--disturb`, real timers, file reads and a
 * real HTTP server keep the event loop busy meanwhile.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { simulate } from 'coterie/testing';
import { callCounter, SHORT } from './call-counter.js';

const { values, positionals } = parseArgs({ options: { disturb: { type: 'boolean' } }, allowPositionals: true });
let isDone = false;

async function disturb() {
  const server = createServer((_request, response) => response.end('real'));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const repeat = async (action) => {
    while (!isDone) await action();
  };
  await Promise.all([
    repeat(() => setTimeout(3 * Math.random())),
    repeat(() => readFile(import.meta.filename)),
    repeat(async () => (await fetch(`http://127.0.0.1:${server.address().port}`)).text()),
  ]);
  server.close();
}

const disturbance = values.disturb && disturb();
const directory = await mkdtemp(join(tmpdir(), 'coterie-traces-'));
const trace = join(directory, 'run.trace');
try {
  for (const seed of positionals) {
    await simulate({ ...SHORT, seed: Number(seed), trace }, callCounter);
    console.log(
      seed,
      createHash('sha256')
        .update(await readFile(trace))
        .digest('hex'),
    );
  }
} finally {
  isDone = true;
  await Promise.all([disturbance, rm(directory, { recursive: true })]);
}
