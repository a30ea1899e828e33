// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { keyValue, register } from '../../lab/histories/models.ts';
import { simulate } from './simulate.ts';

const CALM = { seed: 1, members: 0, faults: [] } as const;

test('the operations of clients of the store are linearizable under faults', async () => {
  await simulate({ seed: 3, faultsUntilMs: 2_000 }, async ({ connect, recordHistory }) => {
    const record = recordHistory(keyValue);
    const work = async (client: string): Promise<void> => {
      const store = connect(client);
      for (let round = 0; round < 5; round += 1) {
        const value = `${client} ${round}`;
        await record(client, { type: 'put', key: 'x', value }, () => store.put('x', value)).catch(() => undefined);
        const get = () => store.get('x').then((entry) => entry && Buffer.from(entry.value).toString());
        await record(client, { type: 'get', key: 'x' }, get).catch(() => undefined);
      }
    };
    await Promise.all(['alice', 'bob'].map(work));
  });
});

test('a stale read fails the run, even at the same virtual time as the write', async () => {
  const running = simulate(CALM, async ({ recordHistory }) => {
    const record = recordHistory(register);
    await record('alice', { type: 'write', value: 1 }, () => undefined);
    await record('alice', { type: 'read' }, () => null);
  });
  await assert.rejects(running, /not linearizable as a register.*client alice: read -> null/s);
});

test('an operation that throws or is cut off by a crash may take effect later', async () => {
  await simulate(CALM, async ({ recordHistory, run, simulation, store }) => {
    const record = recordHistory(register);
    await assert.rejects(
      record('alice', { type: 'write', value: 1 }, () => Promise.reject(new Error('timeout'))),
      /timeout/,
    );
    void run('bob', ({ clock }) => record('bob', { type: 'write', value: 2 }, () => clock.wait(100)));
    await store.clock.wait(50);
    simulation.crash('bob');
    await store.clock.wait(500);
    for (const value of [null, 2, 1]) await record('carol', { type: 'read' }, () => value);
  });
});

test('a misused history fails the run, even if the test ignores the error', async () => {
  const running = simulate(CALM, async ({ recordHistory }) => {
    await recordHistory(register)('alice', { type: 'read' }, () => () => 1).catch(() => undefined);
  });
  await assert.rejects(running, /must be plain data/);
});

test("a report shows the shrunk run's counterexample once, and the stale read at both client and server", async () => {
  const faults = [{ type: 'pause', nodes: ['cache'], atMs: 50, forMs: 300 }];
  const error = await simulate({ ...CALM, faults }, async ({ recordHistory, run }) => {
    const record = recordHistory(register);
    await run('cache', async () => {
      createServer(({ url }, response) => response.end(url === '/20' ? 'stale' : 'fresh')).listen(80);
    });
    await record('alice', { type: 'write', value: 'fresh' }, () => undefined);
    for (let count = 0; count < 40; count += 1) {
      await record('alice', { type: 'read' }, async () => (await fetch(`http://cache/${count}`)).text());
      await sleep(10);
    }
  }).catch((thrown) => thrown);
  const printed = inspect(error);
  assert.equal(printed.match(/longest linearizable prefix/g).length, 1, printed);
  const [, invokedAtMs] = /\[([\d.]+) to .*read -> "stale"/.exec(printed);
  const [, sentAtMs] = /([\d.]+) ms {2}to cache: GET \/20 → 200 stale/.exec(printed) ?? assert.fail(printed);
  assert.equal(Number(invokedAtMs).toFixed(1), sentAtMs);
  assert.match(printed, /that run fails after .*from observer: GET \/20 → 200 stale/s);
  assert.match(error.cause.message, /read -> "stale"/);
});
