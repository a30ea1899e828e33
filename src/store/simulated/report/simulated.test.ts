// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import type { Fault } from '../../../runtimes/sim/faults.ts';
import { simulate } from '../simulate.ts';
import type { SimulatedCluster } from '../types.ts';

const directory = temporaryDirectory();
const trace = join(directory, 'run.trace');

async function chargeOnce({ run }: SimulatedCluster): Promise<void> {
  let charges = 0;
  await run('bank', async () => {
    const server = createServer((_, response) => {
      charges += 1;
      setTimeout(() => response.end('paid'), 500);
    });
    await once(server.listen(80), 'listening');
  });
  await run('shop', async (store) => {
    if ((await store.get('paid')) !== null) return;
    await store.clock.wait(1_000);
    await fetch('http://bank/charges', { method: 'POST', body: '{"order":7}' });
    await store.put('paid', 'yes');
  });
  assert.equal(charges, 1);
}

test('a failed simulation reports the events that led to the failure, and gives the same trace each time', async () => {
  const faults: Fault[] = [
    { type: 'pause', nodes: ['shop'], atMs: 500, forMs: 10 },
    { type: 'crash', nodes: ['shop'], atMs: 1_450, forMs: 1 },
  ];
  const fail = async (): Promise<readonly [string, string]> => {
    const message = await simulate({ seed: 1, members: 1, faults, trace }, chargeOnce).then(String, String);
    return [message, await readFile(trace, 'utf8')];
  };
  const first = await fail();
  const [story] = first;
  assert.match(story, /faults that matter \(1 of 2\):\n {2}at 1450 ms, for 1 ms: shop crashed\n/);
  assert.match(story, /to bank: POST \/charges \{"order":7\} → no response \(200 OK did not arrive\)\n.* crashed\n/);
  assert.match(story, /to store: get "paid" → no keys\n.* → 200 paid\n.* to store: put "paid" = yes → ok\n/s);
  assert.deepEqual(await fail(), first);
});

test('a simulation that keeps state between runs is reported', async () => {
  let runs = 0;
  const running = simulate({ seed: 1, trace }, async ({ store }) => {
    runs += 1;
    await store.put('runs', `${runs}`);
    throw new Error('failed');
  });
  await assert.rejects(running, /does not repeat.*\n.*observer sent to .: put "runs" = 1\n.*put "runs" = 2\n/);
  assert.equal(runs, 2);
});

test('a failed fetch shows its cause', async () => {
  const running = simulate({ seed: 1, members: 0, faults: [], trace }, () => fetch('http://typo/'));
  await assert.rejects(running, /TypeError: fetch failed \(caused by Error: getaddrinfo ENOTFOUND typo\)/);
});

test('if a fault makes a program exit, the report suggests the restart option', async () => {
  const path = join(directory, 'impatient.mjs');
  await writeFile(path, 'setTimeout(() => process.exit(performance.now() > 500 ? 1 : 0), 100);');
  const faults: Fault[] = [{ type: 'pause', nodes: ['web'], atMs: 50, forMs: 1_000 }];
  const running = simulate({ seed: 1, members: 0, faults, trace, shrink: false }, async ({ start, store }) => {
    await start('web', path);
    await store.clock.wait(2_000);
  });
  await assert.rejects(running, /"web" exited with code 1.*restart: true/s);
});
