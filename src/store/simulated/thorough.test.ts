// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { runInThisContext } from 'node:vm';
import { retry, serve, verdictsWith } from './points/points.fixture.ts';
import { temporaryProject } from './programs.fixture.ts';
import { simulate } from './simulate.ts';

const { trace } = temporaryProject();
const verdictOf = verdictsWith({ thorough: true, members: 0, trace });
const post = (host) => fetch(`http://${host}/`, { method: 'POST', signal: AbortSignal.timeout(2_000) });

/**
 * A sender that abandons a mail after `attempts` tries, two seconds apart. With `isOnce`, the mail must not be
 * duplicated.
 */
function mailing({ attempts = Number.POSITIVE_INFINITY, isOnce = false, host = 'mail' } = {}) {
  return async ({ run, healed, simulation }) => {
    let count = 0;
    const listen = async () => void createServer((_, response) => response.end(String(++count))).listen(80);
    await (host === 'mail' ? run('mail', listen) : listen());
    await run('sender', async () => {
      for (let left = attempts; left > 0; left -= 1) {
        const [response] = await Promise.all([post(host).catch(() => null), sleep(2_000)]);
        if (response?.ok) return;
      }
      assert.fail('the mail was given up');
    });
    await healed();
    assert.ok(!isOnce || count === 1, 'the mail was repeated');
    return simulation.seed;
  };
}

/** Returns the verdict, and the seed of each run. */
async function withSeeds(t, options, test) {
  const seeds = [];
  const verdict = await verdictOf(t, options, (cluster) => {
    seeds.push(cluster.simulation.seed);
    return test(cluster);
  });
  return { verdict, seeds };
}

describe('a thorough test', () => {
  it('thorough tries all kinds of fault point, then 50 seeds, and prints one verdict', async (t) => {
    const log = t.mock.method(console, 'log', () => {});
    assert.equal(await simulate({ thorough: true, members: 0 }, mailing()), 50);
    assert.deepEqual(
      log.mock.calls.map(({ arguments: [line] }) => line),
      [
        'simulate: survived a crash at all 2 points, a lost reply at the only point, a lost call at the only point, ' +
          'a pause at all 2 points, a late call at the only point, an unanswered call at the only point, ' +
          'a wrong clock at all 8 points, and an overtaken call at the only point; survived 50 seeds of random faults; ' +
          'not tried: faults of more than 120 seconds, error responses',
      ],
    );
  });

  it("the verdict says that other seeds' fault points were not tried, if several machines make calls", async (t) => {
    const verdict = await verdictOf(t, { seeds: 1, faultKinds: ['clocks'] }, async ({ run }) => {
      serve();
      for (const name of ['one', 'two']) await run(name, () => post('observer'));
    });
    assert.match(verdict, /not tried: .*, the fault points of other seeds, /);
  });

  it('thorough finds a bug that both fault points and ordinary random faults miss', async (t) => {
    const test = mailing({ attempts: 15 });
    await simulate({ members: 0 }, test);
    const report = await verdictOf(t, {}, test);
    assert.match(report, /the mail was given up\nfaults that matter .*faultPoints: false, seed: \d+}, …\)$/s);
  });
});

describe('the failure of a thorough test', () => {
  const failures = {
    'before any fault': async () => assert.fail('at once'),
    'at a fault point': mailing({ isOnce: true }),
    'with a wrong clock': async ({ run }) => {
      assert.ok(Math.abs((await run('one', async () => Date.now())) - Date.now()) < 5_000, 'the clocks differ');
    },
    'under random faults': mailing({ attempts: 15 }),
  };
  const others = [
    {},
    { seed: 3, seeds: 200, faultPoints: { pauses: false, runsMax: 50 }, hosts: { 'mail.example.com': 'mail' } },
    { faultKinds: ['partitions', 'clocks'], faults: [{ type: 'pause', nodes: ['programs'], atMs: 9_000, forMs: 10 }] },
  ];
  for (const [name, test] of Object.entries(failures)) {
    it(`a failure ${name} prints options that replay only that run`, async (t) => {
      for (const options of others) {
        const report = await verdictOf(t, { shrink: false, ...options }, test);
        const [, printed] = /\nto reproduce: simulate\((.*), …\)$/.exec(report) ?? assert.fail(report);
        const replay = runInThisContext(`(${printed})`);
        // A user either replaces the test's options, or adds to them.
        for (const given of [replay, { ...options, ...replay }]) {
          const { verdict, seeds } = await withSeeds(t, given, test);
          assert.equal(verdict.replace(/to reproduce.*/, ''), report.replace(/to reproduce.*/, ''));
          // One run checks that the failure repeats, and a fault point needs one that lists the calls.
          assert.deepEqual(seeds, Array(replay.faultPoints.only ? 3 : 2).fill(replay.seed));
        }
      }
    });
  }
});

describe('the verdict of a thorough test', () => {
  const options = { seeds: 1, faultKinds: ['partitions'] };

  it("the verdict names the programs that called the test's own machine, by any host name", async (t) => {
    for (const host of ['observer', 'mail.example.com']) {
      const verdict = await verdictOf(t, { ...options, hosts: { 'mail.example.com': 'observer' } }, mailing({ host }));
      assert.match(verdict, /; sender called the observer, which no random fault reaches: serve each fake on/);
    }
  });

  it("the verdict notices a call to the test's machine that is made only after a fault", async (t) => {
    const verdict = await verdictOf(t, options, async ({ run }) => {
      serve();
      await run('mail', async () => void serve());
      await run('sender', () => post('mail').catch(() => retry(() => post('observer'))));
    });
    assert.match(verdict, /; sender called the observer/);
  });

  it("a datagram to the test's machine counts as a call, but a reply does not", async (t) => {
    const verdict = await verdictOf(t, { seeds: 1, faultKinds: ['disks'] }, async ({ run }) => {
      const socket = createSocket('udp4').bind(53);
      await run('server', async () => {
        serve();
        const echo = createSocket('udp4').bind(53);
        echo.on('message', (bytes, { port, address }) => echo.send(bytes, port, address));
        await once(echo, 'listening');
      });
      socket.send('question', 53, 'server');
      await once(socket, 'message');
      await post('server');
      for (const name of ['two', 'one']) await run(name, async () => createSocket('udp4').send('log', 53, 'observer'));
      await sleep(1_000);
    });
    assert.match(verdict, /; one and two called the observer/);
  });

  it('the verdict warns if the test did not wait for the random faults to end', async (t) => {
    const hasty = ({ run }) => run('one', async () => {});
    const random = { seeds: 2, faultPoints: false };
    assert.match(
      await verdictOf(t, random, hasty),
      /; the test ended before the faults of 2 seeds were over, so await/,
    );
    assert.doesNotMatch(await verdictOf(t, { seeds: 2 }, mailing()), /ended before/);
  });

  it('the verdict explains why no crash or pause point was found', async (t) => {
    const serving = async ({ run }) => {
      await run('server', async () => void serve());
      await retry(() => post('server'));
    };
    const clause = /; found no crash or pause points: no program wrote to the store or sent a request between/;
    const verdict = await verdictOf(t, { seeds: 1 }, serving);
    assert.match(verdict, /^simulate: survived a wrong clock at all 4 points; found no /);
    assert.match(verdict, clause);
    assert.match(await verdictOf(t, { seeds: 1, faultsUntilMs: 0.001 }, mailing()), clause);
    for (const [more, test] of [
      [{}, mailing()],
      [{ faultPoints: false }, serving],
      [{ faultKinds: ['clocks'] }, serving],
      [{ thorough: false, faultPoints: { allFaults: true, wrongClocks: true } }, serving],
    ])
      assert.doesNotMatch(await verdictOf(t, { seeds: 1, ...more }, test), /found no/);
  });

  it('the verdict claims no long faults if faultKinds allows none', async (t) => {
    const verdict = await verdictOf(t, { seeds: 1, faultKinds: ['drops', 'delays'] }, mailing());
    assert.match(verdict, /not tried: .*, long faults, error responses$/);
  });

  it('the verdict of replaying one fault point says that everything else was skipped', async (t) => {
    const verdict = await verdictOf(t, { faultPoints: { only: 'lost call 1 of sender' } }, mailing());
    assert.match(verdict, /; not tried: the rest of the thorough test \(remove faultPoints.only\)$/);
  });

  it("without thorough, the verdict does not mention calls to the test's machine", async (t) => {
    const verdict = await verdictOf(t, { thorough: false, faultPoints: true }, mailing({ host: 'observer' }));
    assert.match(verdict, /^simulate: survived a crash/);
    assert.doesNotMatch(verdict, /observer|random/);
  });
});

describe('thorough with other options', () => {
  it('thorough tries the fault points of the first seed, and random faults for all seeds', async (t) => {
    for (const [options, random] of [
      [{ seeds: 3 }, [1, 2, 3]],
      [{ seed: 7 }, [7]],
      [{ seed: 7, seeds: 2, faultPoints: true }, [7, 8]],
    ]) {
      const { verdict, seeds } = await withSeeds(t, options, mailing());
      assert.deepEqual(seeds, [...Array(18).fill(random[0]), ...random]);
      assert.match(verdict, new RegExp(`; survived ${random.length} seeds? of random faults;`));
    }
  });

  it('faultPoints adjusts or skips the fault-point stage of thorough', async (t) => {
    const verdictWith = (faultPoints) => verdictOf(t, { seeds: 2, faultPoints }, mailing());
    assert.match(
      await verdictWith({ pauses: false, wrongClocks: false }),
      /a late call .*2 seeds of random faults; not tried: some fault points \(pauses, wrong clocks\), faults of/,
    );
    assert.match(await verdictWith({ runsMax: 3 }), /raise faultPoints.runsMax to try more; survived 2 seeds/);
    assert.match(await verdictWith(false), /^simulate: survived 2 seeds of random faults; not tried: fault points, /);
    assert.doesNotMatch(await verdictWith({ only: 'lost call 1 of sender' }), /random faults/);
  });

  it('faultKinds limits both the fault points and the random faults of thorough', async (t) => {
    const verdictWith = (faultKinds, more) => verdictOf(t, { seeds: 2, faultKinds, ...more }, mailing());
    assert.match(await verdictWith(['pauses']), /^simulate: survived a pause at all 2 points; survived 2 seeds/);
    assert.match(
      await verdictWith(['crashes', 'clocks']),
      /^simulate: survived a crash at all 2 points, and a wrong clock at all 8 points; .*, the random faults that faultKinds omits \(pauses, drops, [^)]*, disks\)/,
    );
    assert.match(await verdictWith(['disks']), /^simulate: survived 2 seeds .*; not tried: fault points, the random /);
    assert.match(await verdictWith(['disks'], { faultPoints: { overtakenCalls: true } }), /an overtaken call at/);
  });

  it('thorough adds explicit faults to every run, beside the random ones', async (t) => {
    const faults = [{ type: 'crash', nodes: ['idle'], atMs: 30_000, forMs: 200_000 }];
    const report = await verdictOf(t, { faults, shrink: false }, async (cluster) => {
      await cluster.run('idle', async () => {});
      await mailing({ attempts: 15 })(cluster);
      assert.ok(cluster.simulation.nowMs >= 230_000, 'the given fault is missing');
    });
    assert.match(report, /the mail was given up.*faultPoints: false/s);
  });

  it('thorough rejects a faultsUntilMs that leaves no time for faults, and accepts any above 0', async (t) => {
    const message = /^faultsUntilMs must be a finite number above 0: got .*faults: \[\]/;
    for (const thorough of [true, false])
      for (const faultsUntilMs of [0, -1, Number.NaN, Number.POSITIVE_INFINITY])
        await assert.rejects(simulate({ thorough, faultsUntilMs }, mailing()), { code: 'invalidArgument', message });
    for (const faultsUntilMs of [0.001, 0.5, 1, 10])
      assert.match(await verdictOf(t, { seeds: 5, faultsUntilMs }, mailing()), /; survived 5 seeds of random faults/);
  });

  it('thorough rejects a non-boolean value, and options that select no fault', async () => {
    for (const [options, message] of [
      [{ thorough: { seeds: 5 } }, /"thorough" of simulate\(\) must be true or false: got /],
      [{ thorough: true, faults: [] }, /^thorough injects faults, but faults: \[\] asks for none/],
      [{ thorough: true, faultKinds: [] }, /^thorough injects faults, but faultKinds: \[\] asks for none/],
    ])
      await assert.rejects(simulate(options, mailing()), { code: 'invalidArgument', message });
  });
});
