// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { lookup } from 'node:dns/promises';
import { readdirSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CALM, simulateTwice, temporaryProject, texts } from '../programs.fixture.ts';
import { simulate } from '../simulate.ts';

const { file, trace } = temporaryProject();
const idle = file(`setInterval(() => {}, 60_000); console.log('up');`);
const only = (kind, seeds = 12) => ({ members: 0, seeds, faultKinds: [kind], trace });

/** Returns the distinct lines that a program prints, with another machine named `peer` running. */
async function linesOf(options, source, peer = idle) {
  const lines = new Set();
  const path = file(source);
  await simulateTwice(options, async (cluster) => {
    await Promise.all([cluster.start('peer', peer), cluster.start('app', path)]);
    await Promise.all([cluster.healed(), sleep(2_000)]);
    for (const text of texts(cluster, 'app')) lines.add(text);
  });
  return [...lines].sort();
}

describe('the faults of a process', () => {
  it('a process that a fault has killed refuses connections', async () => {
    const server = file(
      `require('net').createServer((socket) => socket.on('error', () => {}).end()).listen(80);`,
      'server.cjs',
    );
    const client = `import { connect } from 'node:net';
      let wasUp = false;
      setInterval(() => connect(80, 'peer', () => { wasUp = true; }).on('error', ({ code }) => wasUp && console.log(code)), 900);`;
    assert.ok((await linesOf(only('crashes', 6), client, server)).includes('ECONNREFUSED'));
  });

  for (const reaction of ['process.exit(0)', 'process.exit(3)', 'throw new Error()', '/* nothing */']) {
    it(`an injected stop restarts a program that handles SIGTERM with ${reaction}, and does not settle exited`, async () => {
      const path = file(`import '${idle}'; process.on('SIGTERM', () => { console.log('term'); ${reaction} });`);
      let wasStopped = false;
      await simulate(only('crashes'), async (cluster) => {
        void (await cluster.start('app', path)).exited.finally(() => assert.fail('settled'));
        await cluster.healed();
        wasStopped ||= texts(cluster, 'app').includes('term');
        assert.equal(texts(cluster, 'app').at(-1), 'up');
      });
      assert.ok(wasStopped);
    });
  }

  it("an injected restart does not swallow the test's own kill()", async () => {
    const path = file(`import '${idle}'; process.on('SIGTERM', () => setTimeout(process.exit, 2_000));`);
    await simulate(only('crashes', 20), async (cluster) => {
      const app = await cluster.start('app', path);
      await sleep(3_000);
      app.kill();
      assert.equal(
        await Promise.race([app.exited.then(() => 'exited'), cluster.healed().then(() => sleep(5_000))]),
        'exited',
      );
    });
  });

  it('process faults have ended by faultsUntilMs, even if a pause overlaps a stop', async () => {
    const options = { members: 0, seeds: 40, faultKinds: ['crashes', 'pauses'], faultsUntilMs: 5_000, trace };
    await simulate(options, async ({ start, healed }) => {
      await start('app', idle);
      await healed();
      assert.ok(performance.now() < 5_200);
    });
  });

  it("start() and healed() wait for a program's initial thread-pool work", async () => {
    const path = file(`import { readFile } from 'node:fs/promises';
      readFile('${idle}').then(() => crypto.subtle.digest('SHA-1', Buffer.of(1))).then(() => import(${JSON.stringify(idle)}));`);
    await simulate({ members: 0, seeds: 12, trace }, async (cluster) => {
      await cluster.start('app', path);
      await cluster.healed();
      await cluster.start('late', path);
      assert.deepEqual(texts(cluster, 'late'), ['up']);
    });
  });

  it('start() does not wait forever for a thread pool that is never idle', () => {
    const path = file(
      `import { scrypt } from 'node:crypto'; (function hash() { scrypt('a', 'b', 8, { N: 2 }, hash); })();`,
    );
    return simulate({ ...only('delays', 1), withinMs: 9_000 }, ({ start }) => start('app', path));
  });

  it('the fault kind "crashes" causes slow starts, "delays" slow thread-pool work, and "drops" failing DNS lookups', async () => {
    const source = `import { lookup } from 'node:dns/promises'; import { readFile } from 'node:fs/promises';
      if (performance.now() > 0) console.log('slow start');
      for (const [name, work] of [['read', () => readFile('${idle}')], ['hash', () => crypto.subtle.digest('SHA-1', Buffer.of(1))]]) {
        const before = performance.now();
        await work();
        if (performance.now() > before) console.log('slow', name);
      }
      for (let i = 0; i < 20; i++) await Promise.all([lookup('localhost'), lookup('peer').catch(({ code }) => console.log(code))]);`;
    assert.deepEqual(await linesOf(only('crashes', 5), source), ['slow start']);
    assert.deepEqual(await linesOf(only('delays', 2), source), ['slow hash', 'slow read']);
    assert.deepEqual(await linesOf(only('drops', 5), source), ['EAI_AGAIN']);
    assert.deepEqual(await linesOf(CALM, source), []);
    const path = file(source);
    const setup = async ({ start }) => (await Promise.all([start('peer', idle), start('app', path)]))[1].exited;
    await simulate({ members: 0, seeds: 5, setup }, async (cluster) => {
      const before = performance.now();
      for (let count = 0; count < 20; count += 1) await Promise.all([stat(idle), lookup('peer')]);
      assert.deepEqual([performance.now(), texts(cluster, 'app')], [before, []]);
    });
  });

  it('thread-pool delays expose a race around a password hash, and the report names the cause', async () => {
    const path = file(`import { scrypt } from 'node:crypto';
      let owner;
      for (const ms of [1, 5]) setTimeout(() => owner || scrypt('a', 'b', 8, { N: 2 }, () => console.log((owner = ms))), ms);`);
    const run = simulate(only('delays'), async ({ start, output }) => {
      await (await start('app', path)).exited;
      assert.equal(output('app').length, 1);
    });
    await assert.rejects(run, /faults that matter \(1 of \d+\):\n {2}work on the thread pool of app takes time/);
  });

  it('no real file descriptor leaks when a program is killed during a read', async () => {
    const large = file('x'.repeat(600_000));
    const path = file(`import fs from 'node:fs';
      const read = () => fs.readFile('${large}', read);
      const stream = () => fs.createReadStream('${large}').on('close', stream).resume();
      read(), stream(), setTimeout(process.exit, 1);
      for (;;) await fs.promises.readFile('${large}');`);
    const before = readdirSync('/dev/fd').length;
    await simulate(only('delays', 5), async ({ start }) => (await start('app', path)).exited);
    assert.ok(readdirSync('/dev/fd').length <= before);
  });
});

describe('a wall-clock jump', () => {
  it('a clock jump moves Date, also after a restart, but not timers or the monotonic clock', async () => {
    const path = file(`const show = () => console.log(Date.now() - Date.UTC(2026, 0), Math.round(performance.now()));
      setTimeout(show, 1000);`);
    for (const byMs of [-5_000, 5_000]) {
      await simulate({ ...CALM, faults: [{ type: 'jumpClock', atMs: 500, nodes: ['app'], byMs }] }, async (cluster) => {
        await cluster.start('app', path, { restart: true });
        await sleep(3_100);
        assert.deepEqual(texts(cluster, 'app'), [`${1_000 + byMs} 1000`, `${3_000 + byMs} 1000`]);
      });
    }
  });

  it('the random faults include clock jumps', async () => {
    const source = `let last = 0; setInterval(() => { if (Date.now() < last) console.log('back'); last = Date.now(); }, 300);`;
    assert.deepEqual(await linesOf(only('clocks'), source), ['back']);
  });
});

describe('a program with restart: true', () => {
  it('a restarted program does not get a signal that was sent long before, while it was down', async () => {
    await simulate(CALM, async (cluster) => {
      const app = await cluster.start('app', idle, { restart: true });
      for (const waitMs of [100, 5_000]) {
        app.kill();
        await sleep(waitMs);
      }
      assert.equal(await Promise.race([app.exited, sleep(5_000, 'running')]), 'running');
    });
  });

  const wait = 'await new Promise((resolve) => setTimeout(resolve, 2000));';

  it('the run fails if a restarting program throws while loading at every start', async () => {
    for (const source of ['missing();', `${wait} missing();`, '(async () => missing())();']) {
      const path = file(source);
      for (const options of [{ restart: true }, { restart: true, port: 80 }]) {
        const run = simulate({ ...CALM, withinMs: 9_000, trace }, async ({ start }) => {
          await start('app', path, options);
          await sleep(3_500);
        });
        await assert.rejects(run, /"app" threw while loading, at every start: ReferenceError: missing/);
      }
    }
  });

  it("the run fails if a restarting program's main function always throws after a slow read", async () => {
    const path = file(`import { readFile } from 'node:fs/promises'; readFile('${idle}').then(() => missing());`);
    const run = simulate(only('delays', 1), ({ start }) => start('app', path, { restart: true }));
    await assert.rejects(run, /"app" threw while loading, at every start/);
  });

  it("the run passes if the test expects the program's load error", async () => {
    const path = file(`${wait} missing();`);
    await simulate(CALM, async ({ start }) => {
      await assert.rejects((await start('app', path, { restart: true })).exited, /missing/);
      await sleep(5_000);
    });
  });

  it("a crash loop fails the run even if the test kills the program's last start", async () => {
    const path = file(`${wait} missing();`);
    const run = simulate(CALM, async ({ start }) => {
      const app = await start('app', path, { restart: true });
      await sleep(3_500);
      app.kill();
      await app.exited;
    });
    await assert.rejects(run, /"app" threw while loading, at every start/);
  });

  it('a program is restarted every second, however long its dependency is unavailable', async () => {
    const path = file(`if (Date.now() < Date.UTC(2026, 0) + 60_000) missing();
      (await import('node:net')).createServer().listen(80);`);
    await simulate({ ...CALM, withinMs: 62_000 }, ({ start }) => start('app', path, { port: 80, restart: true }));
  });

  it('the run passes if a later start succeeds, even one whose top-level await never ends', async () => {
    for (const rest of ['', `for (;;) ${wait}`]) {
      const path = file(`if (process.pid === 1) missing(); ${rest}`);
      await simulate(CALM, ({ start }) => start('app', path, { restart: true }));
    }
  });

  for (const [name, source] of Object.entries({
    'ends its later starts with process.exit': 'if (process.pid === 1) missing(); process.exit(0);',
    'works for a long time before it throws': `while (Date.now() < Date.UTC(2026, 0) + 6000) ${wait} missing();`,
    'throws once, shortly before withinMs': `for (let i = 0; i < 3 || process.pid > 1; i++) ${wait} missing();`,
  })) {
    it(`the run passes if a restarting program ${name}`, () => {
      const [path, exitsAfterTest] = [file(source), file('setTimeout(process.exit, 8500, 1);')];
      return simulate({ ...CALM, withinMs: 9_000, trace }, ({ start }) =>
        Promise.all([start('app', path, { restart: true }), start('other', exitsAfterTest), sleep(8_000)]),
      );
    });
  }
});

describe("the test's own faults", () => {
  it('faults that the test injects itself appear in the report', async () => {
    const run = simulate({ ...CALM, trace }, async ({ start, simulation }) => {
      const app = await start('app', idle);
      simulation.pause('app', 10);
      await sleep(20);
      app.kill();
      assert.fail();
    });
    await assert.rejects(
      run,
      /the test made:\n {2}at 0.0 ms: pause\("app", 10\)\n {2}at 20.0 ms: kill "app" with SIGTERM/,
    );
  });

  it('a fault of an unknown type is rejected', async () => {
    const running = simulate({ seed: 1, faults: [{ type: 'kill', atMs: 0, nodes: ['a'] }] }, async () => {});
    await assert.rejects(running, { code: 'invalidArgument', message: /must be one of crash, .*: got 'kill'$/ });
  });

  it('faults may use the short forms of a scenario file', async () => {
    const run = (link) => {
      const faults = [{ type: 'partition', atMs: 10, forMs: 10, everyMs: 100, links: [link] }];
      return simulate({ seed: 1, faults, shrink: false, trace }, () => sleep(150).then(assert.fail));
    };
    await assert.rejects(run('a<->b'), /at 10 ms, for 10 ms: partition {a} \| {b}\n {2}at 110 ms/);
    await assert.rejects(run('a -> b'), /partition a -> b/);
    await assert.rejects(run('a b'), { code: 'invalidArgument' });
  });
});
