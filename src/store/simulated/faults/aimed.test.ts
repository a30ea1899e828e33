// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { retry, serve } from '../points/points.fixture.ts';
import { simulateTwice, temporaryProject } from '../programs.fixture.ts';
import { runReplaced } from '../simulate.ts';

const { file } = temporaryProject();
const LONG = { thorough: true, faultPoints: false, members: 0 };
const caller = file(`process.on('SIGTERM', () => {});
  setInterval(() => fetch('http://fake/', { signal: AbortSignal.timeout(1_000) }).catch(() => {}), 1_000);`);

async function calling({ run, start }) {
  await Promise.all([run('fake', async () => void serve()), start('caller', caller)]);
}

/** Runs several seeds, and returns the send-triggered faults that started, each with the result of its run. */
async function aimedFaults(options, seedCount, test) {
  const faults = [];
  for (let seed = 1; seed <= seedCount; seed += 1) {
    const { record, result } = await runReplaced({ ...options, seed }, test, null);
    assert.equal(record.failure, null);
    for (const { fault } of record.events) if (fault?.afterMessage) faults.push({ ...fault, result });
  }
  return faults;
}

/** Returns the machines from which a machine's partitions cut it off in both directions. */
function cutsOf(machine, faults) {
  const cuts = faults.filter(({ afterMessage, links }) => afterMessage.from === machine && links !== undefined);
  const peers = cuts.map(({ links }) => links.flatMap(([from, to]) => (from === machine ? to : [])).sort());
  return [...new Set(peers.map(String))].filter(Boolean);
}

describe('long faults', () => {
  it('long faults start by faultsUntilMs, outlast it, end before healed(), and do not count against withinMs', async () => {
    const faults = await aimedFaults({ ...LONG, faultsUntilMs: 10_000, withinMs: 30_000 }, 50, async (cluster) => {
      await calling(cluster);
      await cluster.healed();
      return cluster.simulation.nowMs;
    });
    for (const { atMs, graceMs = 0, forMs, result } of faults)
      assert.ok(atMs < 10_000 && atMs + graceMs + forMs <= result, `${atMs} + ${graceMs} + ${forMs} > ${result}`);
    const long = faults.filter(({ forMs }) => forMs > 30_000);
    assert.deepEqual([...new Set(long.map(({ type }) => type))].sort(), ['crash', 'partition', 'pause']);
    assert.deepEqual([...new Set(long.map(({ afterMessage }) => afterMessage.from))].sort(), ['caller', 'fake']);
  });

  it('long faults give a program its grace period to exit, even past faultsUntilMs', async () => {
    const faults = await aimedFaults(
      { ...LONG, faultKinds: ['crashes'], faultsUntilMs: 5_000 },
      40,
      async (cluster) => {
        await calling(cluster);
        await sleep(5_000);
      },
    );
    assert.ok(faults.some(({ forMs, graceMs }) => forMs > 5_000 && graceMs > 0));
  });

  it('long faults are reproducible from their seed', () =>
    simulateTwice({ ...LONG, seeds: 5 }, (cluster) => calling(cluster).then(cluster.healed)));

  it('long partitions can cut a function or a client off from only the store', async () => {
    const writing = async ({ run, connect }) => {
      const write = async (store) => {
        for (let left = 5; left > 0; left -= 1) await retry(() => store.put('key', 'value'));
      };
      await Promise.all([run('function', write), write(connect('client'))]);
    };
    const cutsWith = async (options) => {
      const faults = await aimedFaults({ ...LONG, members: 1, ...options }, 8, writing);
      return ['function', 'client'].flatMap((machine) => cutsOf(machine, faults));
    };
    assert.deepEqual(await cutsWith({ faultKinds: ['partitions'] }), ['a', 'a']);
    assert.deepEqual(await cutsWith({ faultKinds: ['pauses'] }), []);
  });

  it("long partitions can cut an embedded cluster's instance off from only the other instances", async () => {
    const instance = file(`import { open } from 'coterie'; import { hostname } from 'node:os';
      const store = await open('./data', { name: hostname(), cluster: { one: 'one:2380', two: 'two:2380' } });
      setInterval(() => store.put('key', 'value').catch(() => {}), 200);`);
    const faults = await aimedFaults({ ...LONG, faultKinds: ['partitions'] }, 20, async ({ run, start }) => {
      await run('fake', async () => {});
      await Promise.all(['one', 'two'].map((name) => start(name, instance, { restart: true })));
      await sleep(5_000);
    });
    assert.deepEqual([cutsOf('one', faults), cutsOf('two', faults)], [['two'], ['one']]);
  });
});
