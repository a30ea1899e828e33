import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from '../../src/store/client/index.ts';
import { loadGlibc } from '../../src/store/server/memory/glibc.ts';
import { MAIN } from './cluster.ts';
import { freePorts } from './ports.ts';
import { until } from './until.ts';

const MIB = 2 ** 20;
const KEYS = 200;
const skip = loadGlibc() === null && 'needs glibc and the optional package koffi';

test('a server returns its memory after a load, and still has all data', { skip }, async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-memory-'));
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  const words = [MAIN, 'serve', '--data', directory, '--client', address];
  const server = spawn(process.execPath, words, { stdio: ['ignore', 'pipe', 'ignore'] });
  const exited = once(server, 'exit');
  t.after(async () => {
    server.kill('SIGKILL');
    await exited;
    await rm(directory, { recursive: true, force: true });
  });
  await Promise.race([once(server.stdout, 'data'), exited.then(() => assert.fail('the server did not start'))]);
  const residentMib = (): number =>
    Number(/^VmRSS:\s+(\d+)/m.exec(readFileSync(`/proc/${server.pid}/status`, 'latin1'))?.[1]) / 1024;
  const startMib = residentMib();

  await using store = await connect(address, { timeoutMs: 120_000 });
  const valueOfKey = (key: number): string => String(key).padEnd(MIB, '.');
  const readAll = async (): Promise<void> => {
    for (let key = 0; key < KEYS; key += 1) assert.ok((await store.get(`key/${key}`))?.valueText === valueOfKey(key));
  };
  for (let key = 0; key < KEYS; key += 1) await store.put(`key/${key}`, valueOfKey(key));
  await readAll();
  // The mapped data alone is 200 MiB, and the log that a member keeps is 64 MiB.
  await until(
    () => residentMib() < startMib + 80 || undefined,
    () => `the resident size to fall from ${residentMib()} MiB to near ${startMib} MiB`,
  );
  await readAll();
});
