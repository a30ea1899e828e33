// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, open } from '../../../exports/coterie.ts';
import { CALM, simulateTwice, temporaryProject, texts } from '../programs.fixture.ts';
import { simulate } from '../simulate.ts';

const { directory, file, trace } = temporaryProject();
const CLUSTER = { a: 'one:2380', b: 'two:2380', c: 'three:2380' };
const INSTANCES = Object.entries({ one: 'a', two: 'b', three: 'c' });
const counter = file(`import { connect, open } from 'coterie';
  const [name, cluster] = [process.env.NAME, ${JSON.stringify(CLUSTER)}];
  const store = name === 'none' ? connect(Object.values(cluster)) : await open('data', { name, cluster });
  setInterval(() => store.increment('n').then(console.log, () => {}), 500);`);

describe('open() in a simulated program', () => {
  it("open() runs the README's example, and writes no real file", async () => {
    const readme = readFileSync(new URL('../../../../README.md', import.meta.url), 'utf8');
    const [, source, printed] = /```ts\n(.*?)```\s*```text\n(.*?)\n```/s.exec(readme);
    const path = file(source);
    await simulateTwice({ seed: 1, faults: [] }, async (cluster) => {
      await (await cluster.start('app', path, { cwd: directory })).exited;
      assert.equal(texts(cluster, 'app').join('\n'), printed);
      assert.equal(await cluster.store.get('stock/lamp'), null);
    });
    assert.ok(!existsSync(join(directory, '.data')));
  });

  it("each machine's data directories survive exits and crashes, but in-memory stores do not", async () => {
    const path = file(`import { open } from 'coterie';
      const stores = await Promise.all(['x', 'y', ':memory:'].map((directory) => open(directory)));
      console.log((await Promise.all(stores.map((store) => store.increment('n')))).join());
      setTimeout(() => {}, 1000);`);
    await simulateTwice(
      { ...CALM, faults: [{ type: 'crash', nodes: ['one'], atMs: 900, forMs: 1_000 }] },
      async (cluster) => {
        await Promise.all(['one', 'two'].map((name) => cluster.start(name, path, { restart: true })));
        await sleep(3_500);
        for (const name of ['one', 'two']) assert.deepEqual(texts(cluster, name), ['1,1,1', '2,2,1']);
      },
    );
  });

  it("an embedded store is subject to its machine's disk faults", () =>
    simulate(CALM, ({ run, simulation }) =>
      run('app', async () => {
        const store = await open('data');
        simulation.stallDisk('app', 2_000);
        await store.put('a', '1');
        assert.ok(performance.now() >= 2_000);
        simulation.fillDisk('app');
        await sleep(1_000);
        await assert.rejects(store.put('a', '2'), { code: 'noSpace' });
      }),
    ));

  it('each call to an embedded store is limited to timeoutMs', () =>
    simulate(CALM, ({ run, simulation }) =>
      run('app', async () => {
        const [hasty, patient] = await Promise.all(
          [500, 30_000].map((timeoutMs) => open(`${timeoutMs}`, { timeoutMs })),
        );
        await hasty.put('a', '0');
        const startMs = performance.now();
        simulation.stallDisk('app', 10_000);
        const written = patient.put('a', '1');
        await assert.rejects(hasty.put('a', '1'), { code: 'unknownOutcome' });
        assert.ok(performance.now() - startMs < 1_000);
        await written;
        assert.ok(performance.now() - startMs >= 10_000);
      }),
    ));

  it('open() reopens a closed directory, and rejects what it rejects in a real process', () =>
    simulate(CALM, async () => {
      const first = await open('data');
      await first.put('a', '1');
      await assert.rejects(open('./data'), { name: 'InUseError' });
      await first.close();
      await assert.rejects(open('data', { name: 'other' }), { code: 'directoryForeign' });
      await assert.rejects(open('more', { name: 'a', cluster: CLUSTER }), { code: 'addressUnavailable' });
      assert.equal((await (await open('data')).get('a')).valueText, '1');
    }));

  it('embedded instances form a cluster that serves clients, and loses no acknowledged write under faults', () =>
    simulateTwice(
      { members: 0, seeds: Number(process.env['SEEDS']) || 2, faultsUntilMs: 5_000, trace },
      async (cluster) => {
        const all = [...INSTANCES, ['client', 'none']];
        await Promise.all(all.map(([machine, NAME]) => cluster.start(machine, counter, { env: { NAME } })));
        await cluster.healed();
        const counts = (machine) => texts(cluster, machine).map(Number).filter(Boolean);
        while (all.some(([machine]) => counts(machine).length === 0)) await sleep(500);
        const seen = all.flatMap(([machine]) => counts(machine));
        assert.equal(new Set(seen).size, seen.length);
        assert.ok(Number((await connect(CLUSTER.b, { timeoutMs: 60_000 }).get('n')).valueText) >= Math.max(...seen));
      },
    ));

  it('embedded instances form a cluster on loopback, which needs a majority', () =>
    simulate(CALM, async () => {
      const cluster = { a: '127.0.0.1:1', b: '127.0.0.1:2', c: '127.0.0.1:3' };
      const [a, b, c] = await Promise.all(['a', 'b', 'c'].map((name) => open(name, { name, cluster })));
      await a.close();
      await connect(cluster.b).put('k', '1');
      assert.equal((await c.get('k')).valueText, '1');
      await b.close();
      await assert.rejects(c.put('k', '2'), { code: /unavailable|unknownOutcome/ });
    }));

  it('open() names the instances that it waits for, and rejects a change of members', async () => {
    const alone = simulate({ ...CALM, withinMs: 2_000, trace }, ({ start }) =>
      start('one', counter, { env: { NAME: 'a' }, port: 80 }),
    );
    await assert.rejects(alone, /waits for the instances at two:2380, three:2380/);
    const moved = simulate({ ...CALM, trace }, async () => {
      for (const path of ['x', 'y']) await (await open(path, { name: 'a', cluster: { a: 'observer:1' } })).close();
    });
    await assert.rejects(moved, /changes a cluster's members cannot be simulated/);
  });
});

describe('a failure of a program with an embedded store', () => {
  it("the failure report shows the embedded store's calls and watch events", async () => {
    const path = file(`import { open } from 'coterie';
      const store = await open(':memory:');
      const { revision } = await store.put('a', '1');
      for await (const _ of store.watch('a', { revision })) break;
      await store.get('a');
      await store.get('a', { revision: 99 }).catch(() => {});`);
    const run = simulate({ ...CALM, trace }, async ({ start }) => {
      await (await start('app', path)).exited;
      assert.fail();
    });
    const lines = [
      'to store: put "a" = 1 → ok',
      'to store: watch "a" → ok',
      'from store: watch event: put "a"',
      'to store: get "a" → 1',
      'to store: get "a" → failed: ',
    ];
    await assert.rejects(run, new RegExp(lines.join('.*'), 's'));
  });

  it("a random crash can hit between an embedded commit and the program's next step", async () => {
    const path = file(`import { open } from 'coterie';
      const store = await open('data');
      for (let n = 0; n < 20; n++) if ((await store.get('k' + n)) === null) console.log(await store.put('k' + n, '').then(() => n));`);
    const options = { members: 0, seeds: 20, faultKinds: ['crashes'], trace };
    const run = simulate(options, async (cluster) => {
      await (await cluster.start('app', path)).exited;
      assert.equal(texts(cluster, 'app').length, 20);
    });
    await assert.rejects(run, /faults that matter.*\n.*, right after app committed put "k\d+"/);
  });
});
