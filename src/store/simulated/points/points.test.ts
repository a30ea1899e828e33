// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryProject } from '../programs.fixture.ts';
import { simulate } from '../simulate.ts';
import { serve, verdictsWith } from './points.fixture.ts';

const { file, trace } = temporaryProject();
const POINTS = { faultPoints: true, members: 0, faultsUntilMs: 2_000, trace };
const verdictOf = verdictsWith(POINTS);
const REST =
  'wrong clocks (add wrongClocks: true), error responses, partitions that cut off a running machine, clock steps, two faults in one run';
const KINDS = 'pauses, late calls, overtaken calls, unanswered calls (use faultPoints: { allFaults: true })';
const ADVICE = `not tried: lost calls, ${KINDS}, ${REST}`;

/** Writes a shop program. `handler` is on source line 5, and `rest` on line 6. */
function shop(handler, rest = '') {
  return file(`import { connect, open } from 'coterie'; import { createServer } from 'node:http';
    const store = process.env.ENDPOINTS ? connect(process.env.ENDPOINTS) : await open('data');
    const mail = (url) => fetch('http://observer' + url, { method: 'POST' }).catch(() => mail(url));
    createServer(({ url }, response) => handle(url).catch(() => { response.statusCode = 503; }).then(() => response.end())).listen(80);
    async function handle(url) { ${handler} }
    ${rest}`);
}

function orderOnce(path) {
  return async ({ start, endpoints, healed }) => {
    const mails = serve();
    await start('shop', path, { port: 80, env: { ENDPOINTS: endpoints } });
    const order = () => fetch('http://shop/1', { method: 'PUT', signal: AbortSignal.timeout(500) }).catch(() => null);
    while (!(await order())?.ok) await sleep(100);
    await healed();
    for (let left = 60; left > 0 && mails.length === 0; left -= 1) await sleep(1_000);
    assert.ok(mails.length > 0, 'the mail is lost');
  };
}

for (const [name, members] of [
  ['open()', 0],
  ['connect()', 1],
]) {
  describe(`fault points with ${name}`, () => {
    it('fault points find a lost mail, report the call and its source line, and replay it', async (t) => {
      const test = orderOnce(shop(`if (!(await store.get(url))) { await store.put(url, 'new'); await mail(url); }`));
      const report = await verdictOf(t, { members }, test);
      assert.match(
        report,
        /the mail is lost\nfaults:\n.*: shop crashed just after put "\/1" = new to the store \(\S+\.mjs:5:\d+.*\)\n/,
      );
      assert.match(report, /to store: put "\/1" = new → ok\n.* crashed\n.*to store: get "\/1" → new\n/s);
      const [, only] = /faultPoints: {only: "(.*?)"}/.exec(report);
      assert.equal(only, 'crash after call 1 of shop');
      assert.equal(await verdictOf(t, { members, faultPoints: { only } }, test), report);
    });

    it("a service that adds its job in the order's transaction survives all fault points", async (t) => {
      const path = shop(
        `await store.transact(async (tx) => { if (!(await tx.get(url))) { tx.put(url, 'new'); await mails.in(tx).add(url); } });`,
        `const mails = store.queue('mails'); mails.work(({ value }) => mail(value));`,
      );
      const verdict = await verdictOf(t, { members, faultPoints: { lostCalls: true } }, orderOnce(path));
      assert.match(
        verdict,
        /^simulate: survived a crash at all \d+ points, a lost reply at all \d+ points, and a lost call at all \d+ points; not tried: pauses, late calls, .*, failed reads of the store, /,
      );
    });

    it('a worker that only logs an error is caught, but only if lost calls are enabled', async (t) => {
      const test = orderOnce(
        shop(
          `await mails.add(url);`,
          `const mails = store.queue('mails'); mails.work(async () => { await fetch('http://observer/').catch(console.log); });`,
        ),
      );
      const options = { members, faultKinds: ['drops'] };
      assert.match(await verdictOf(t, options, test), /^simulate: survived .*allFaults: true/);
      const report = await verdictOf(t, { ...options, faultPoints: { lostCalls: true } }, test);
      assert.match(report, /the mail is lost\nfaults:\n.*: shop lost the call GET \/ to observer \(\S+:6:/);
      assert.match(report, /\nshop:\n.* ms {2}lost the call GET/s);
      const [, only] = /faultPoints: {lostCalls: true, only: "(lost call \d+ of shop)"}/.exec(report);
      const replay = await verdictOf(t, { ...options, faultPoints: { only } }, test);
      assert.equal(replay, report.replace('lostCalls: true, ', ''));
    });

    it("a recipe's write is reported with the program's source line", async (t) => {
      const path = shop(
        `if (!(await store.get(url))) await store.queue('mails').add(url).then(() => store.put(url, 'new'));`,
        `store.queue('mails').work(({ value }) => mail(value), { concurrency: 1 });`,
      );
      const test = async (cluster) => {
        await orderOnce(path)(cluster);
        assert.equal(cluster.simulation.statistics.crashes, 0);
      };
      const lines = new Set();
      for (const nth of [1, 2, 3, 4]) {
        const report = await verdictOf(t, { members, faultPoints: { only: `crash before call ${nth} of shop` } }, test);
        lines.add(/crashed just before .* \(\S+\.mjs:(\d+):/.exec(report)?.[1] ?? report);
      }
      assert.deepEqual([...lines].sort(), ['5', '6']);
    });

    it('a transaction is reported with the source line that began it, and then its callers', async (t) => {
      const path = shop(
        `await retry(() => save(url)); await mail(url);`,
        `function save(url) { return store.transact(async (tx) => tx.put(url, String(await tx.get(url)))); }
        async function retry(attempt) { return await attempt(); }`,
      );
      const report = await verdictOf(t, { members }, async (cluster) => {
        await orderOnce(path)(cluster);
        assert.equal(cluster.simulation.statistics.crashes, 0);
      });
      assert.match(report, /to the store \(\S+:6:\d+, from \S+:5:\d+, from \S+:7:\d+\)\n/);
    });

    it('fault points find a write that is repeated after an unknown outcome', async (t) => {
      const path = shop(
        `await store.increment('n').catch(() => store.increment('n')).then(console.log); await mail(url);`,
      );
      const report = await verdictOf(t, { members, faultKinds: ['drops'] }, async ({ start, endpoints, output }) => {
        serve();
        await start('shop', path, { port: 80, env: { ENDPOINTS: endpoints } });
        await fetch('http://shop/');
        assert.equal(output('shop')[0].text, '1');
      });
      assert.match(report, /faults:\n.*: shop lost the reply to increment "n" to the store \(\S+:5:/);
    });

    it('fault points find a response that is sent before its write has finished', async (t) => {
      const path = shop(`store.put(url, 'new').catch(() => {});`, `if (await store.get('/1')) await mail('/1');`);
      const report = await verdictOf(t, { members }, async ({ start, endpoints, healed, simulation }) => {
        const mails = serve();
        await start('shop', path, { port: 80, env: { ENDPOINTS: endpoints } });
        await fetch('http://shop/1');
        await healed();
        assert.equal(mails.length, simulation.statistics.crashes);
      });
      assert.match(report, /shop crashed just before put "\/1"/);
    });
  });
}

describe('the fault points of a write', () => {
  it('a write has fault points before it is sent, and before the program sees its result', async (t) => {
    const results = [];
    await verdictOf(t, { members: 1, faultKinds: ['crashes'] }, async ({ run }) => {
      const seen = [];
      await run('app', async (store) => {
        await store.get('n');
        await store.put('warm', 'the session is open');
        seen.push(await store.increment('n'));
      });
      results.push(seen.join());
    });
    // Only the crash after the increment repeats it.
    assert.deepEqual(results, ['1', '1', '1', '1', '2']);
  });
});

describe('the fault points of requests', () => {
  it('a request has fault points before it is sent, and after it has been served', async (t) => {
    const counts = [];
    const verdict = await verdictOf(t, {}, async ({ run }) => {
      const paths = serve();
      const outcome = await run('app', () =>
        fetch('http://observer/', { method: 'POST', body: 'text' }).then(
          ({ status }) => status,
          ({ cause }) => cause.code,
        ),
      );
      counts.push(`${paths.length} ${outcome}`);
    });
    assert.deepEqual(counts, ['1 200', '1 200', '2 200', '1 ECONNRESET']);
    assert.equal(verdict, `simulate: survived a crash at all 2 points, and a lost reply at the only point; ${ADVICE}`);
  });

  it('each request is reported with its own source line, even on a reused connection', async (t) => {
    const path = file(`import http from 'node:http';
      const get = (path, then) => http.get('http://observer' + path, (response) => response.resume().on('end', () => setTimeout(then, 10)));
      await (await fetch('http://observer/a')).text(); await new Promise((resolve) => setTimeout(resolve, 10));
      await (await fetch('http://observer/b')).text();
      get('/c', () =>
        http.get('http://observer/d', (response) => response.resume()));`);
    const named = [];
    for (const nth of [1, 2, 3, 4]) {
      const options = { faultPoints: { only: `crash after call ${nth} of app` } };
      const report = await verdictOf(t, options, async ({ start }) => {
        const paths = serve();
        await (await start('app', path)).exited;
        assert.equal(paths.length, 4);
      });
      named.push(/just after GET (\S+) to observer \(\S+:(\d+):\d/.exec(report)?.slice(1).join() ?? report);
    }
    assert.deepEqual(named, ['/a,3', '/b,4', '/c,2', '/d,6']);
  });

  it('a datagram that gets no reply is also a fault point', async (t) => {
    const report = await verdictOf(t, {}, async ({ run, healed }) => {
      let count = 0;
      const receiver = createSocket('udp4', () => (count += 1));
      await once(receiver.bind(53), 'listening');
      await run('app', async () => createSocket('udp4').send('hello', 53, 'observer'));
      await healed();
      assert.equal(count, 1);
    });
    assert.match(report, /app crashed just after udp hello to observer/);
  });
});

describe('the option faultPoints', () => {
  it("the setup, the test's own calls and calls after faultsUntilMs get no fault", async (t) => {
    const setup = ({ run }) => run('early', (store) => store.put('a', '1'));
    const verdict = await verdictOf(t, { members: 1, setup }, async ({ store, run, healed }) => {
      await store.put('b', '1');
      await healed();
      await run('late', (own) => own.put('c', '1'));
    });
    assert.match(
      verdict,
      /^simulate: found no fault points: .*; 1 call after faultsUntilMs got no fault; not tried: lost calls, /,
    );
  });

  it('the verdict reports calls and replies that got no fault because they came after faultsUntilMs', async (t) => {
    const options = { faultPoints: { lostCalls: true } };
    const lateCall = await verdictOf(t, options, async ({ run }) => {
      serve();
      await run('app', async () => {
        await fetch('http://observer/').catch(() => {});
        await sleep(2_000);
        await fetch('http://observer/');
      });
    });
    assert.equal(
      lateCall,
      `simulate: survived a crash at 2 points, a lost reply at 1 point, and a lost call at 1 point; 1 call after faultsUntilMs got no fault; not tried: ${KINDS}, ${REST}`,
    );
    const lateReply = await verdictOf(t, options, async ({ run }) => {
      createServer((_, response) => setTimeout(() => response.end(), 3_000)).listen(80);
      await run('app', () => fetch('http://observer/').catch(() => {}));
    });
    assert.match(lateReply, /a crash at 2 points, and a lost call at 1 point; the reply to 1 call came after/);
  });

  it('a fault is not counted as tried if the test ended before it started', async (t) => {
    const verdict = await verdictOf(t, { members: 1 }, async ({ run }) => {
      await run('app', async (store) => {
        await store.put('awaited', '1');
        store.put('forgotten', '1').catch(() => {});
      }).catch(() => {});
    });
    assert.equal(
      verdict,
      `simulate: survived a crash at 2 of 4 points, and a lost reply at 1 point; the test ended before 2 faults could start, so await healed(); ${ADVICE}`,
    );
  });

  it('a client that the test itself calls gets lost replies, but no crashes', async (t) => {
    const codes = [];
    const verdict = await verdictOf(t, { members: 1, seeds: 2 }, async ({ connect, store }) => {
      await connect('ann')
        .put('a', '1')
        .catch(({ code }) => codes.push(code));
      assert.ok(await store.get('a'));
    });
    assert.equal(verdict, `simulate: survived a lost reply at all 2 points; ${ADVICE}`);
    assert.deepEqual(codes, ['unknownOutcome', 'unknownOutcome']);
  });

  it('with runsMax, runs are spread over the source lines, and the verdict says how many were tried', async (t) => {
    const options = { faultKinds: ['crashes'], faultPoints: { runsMax: 4 } };
    const test =
      (chargesMax) =>
      async ({ run }) => {
        const paths = serve();
        await run('app', async () => {
          for (let count = 0; count < 20; count += 1) {
            await fetch(`http://observer/${'poll'.repeat(count)}`);
            if (count === 13) await fetch('http://observer/charge');
          }
        });
        assert.ok(paths.filter((path) => path === '/charge').length <= chargesMax);
      };
    assert.match(await verdictOf(t, options, test(1)), /app crashed just after GET \/charge/);
    assert.match(await verdictOf(t, options, test(2)), /survived a crash at 4 of 42 points; raise faultPoints.runsMax/);
  });

  it('explicit faults are injected in every run, and healed() waits for a late fault', async (t) => {
    const faults = [{ type: 'pause', nodes: ['app'], atMs: 100, forMs: 1_800 }];
    const verdict = await verdictOf(t, { faults }, async ({ run, healed, simulation }) => {
      serve();
      void run('app', () => sleep(200).then(() => fetch('http://observer/').catch(() => {})));
      await healed();
      assert.deepEqual([simulation.statistics.pauses, simulation.isUp('app')], [1, true]);
    });
    assert.match(verdict, /survived a crash at all 2 points/);
  });

  it('the report says if a test fails without any fault point, or is not deterministic', async (t) => {
    assert.match(await verdictOf(t, {}, async () => assert.fail()), /fails before any fault point is tried/);
    let runs = 0;
    const report = await verdictOf(t, {}, async ({ run }) => {
      serve();
      runs += 1;
      if (runs === 1) await run('app', () => fetch('http://observer/'));
    });
    assert.match(report, /does not repeat: .* did not come to GET \/ to observer/);
  });

  it('allFaults tries every kind of fault, except one that is turned off', async (t) => {
    const test = async ({ run, healed }) => {
      serve();
      await Promise.all([run('app', () => fetch('http://observer/').catch(() => {})), healed()]);
    };
    const losses =
      'simulate: survived a crash at all 2 points, a lost reply at the only point, a lost call at the only point';
    const slow = 'a late call at the only point, and an unanswered call at the only point';
    assert.equal(
      await verdictOf(t, { faultPoints: { allFaults: true } }, test),
      `${losses}, a pause at all 2 points, ${slow}; not tried: ${REST.replace('error', 'pauses of more than 45 seconds, error')}`,
    );
    const verdict = await verdictOf(t, { faultPoints: { allFaults: true, pauses: false } }, test);
    assert.equal(verdict, `${losses}, ${slow}; not tried: pauses, ${REST}`);
  });

  it('the verdict advises more seeds for several machines, and five seeds let each of two instances win an election', async (t) => {
    const winners = new Set();
    const test = async ({ run }) => {
      const campaign = (name) => run(name, (store) => store.elect('leader').then(() => name));
      winners.add(await Promise.race(['one', 'two'].map(campaign)));
    };
    const options = { members: 3, faultPoints: { runsMax: 1, wrongClocks: true }, faultKinds: [] };
    assert.match(await verdictOf(t, options, test), /not tried: .*other seeds \(use seeds: 5 /);
    assert.equal(winners.size, 1);
    // Each seed picks a random winner, so one set of five seeds in sixteen has a single winner.
    assert.doesNotMatch(await verdictOf(t, { ...options, seed: 6, seeds: 5 }, test), /seeds/);
    assert.equal(winners.size, 2);
  });

  it('invalid or unsupported faultPoints options are rejected', async () => {
    for (const options of [
      { faultPoints: 5 },
      { faultPoints: { runsMax: 0 } },
      { faultPoints: { only: 3 } },
      { faultPoints: { lostCalls: 'yes' } },
      { faultPoints: { allFaults: 1 } },
      { faultPoints: { wrongClocks: 5_000 } },
      { faultPoints: { overtakenCalls: true, lateCalls: false } },
      { faultPoints: { only: 'clock of nobody 900 ms ahead' } },
      { faultPoints: { only: 'overtaken call 1 of nobody, by 1 call' } },
      { faultPoints: { allFaults: true, pauses: null } },
      { faultPoints: { only: 'crash after call 1 of nobody' } },
      { faultKinds: ['pauses'] },
    ]) {
      await assert.rejects(
        simulate({ ...POINTS, ...options }, async () => {}),
        { code: 'invalidArgument' },
      );
    }
  });
});
