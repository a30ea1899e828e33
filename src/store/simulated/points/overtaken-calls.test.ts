// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { everyNth } from '../../../../test/support/seeds.ts';
import { temporaryProject } from '../programs.fixture.ts';
import { assertReplays, retry, serve, verdictsWith } from './points.fixture.ts';
import { CLIENTS_WITH_TIMEOUT, CLIENTS_WITHOUT_TIMEOUT } from './protocols.fixture.ts';

const { file, trace } = temporaryProject();
const verdictOf = verdictsWith({
  faultPoints: { lateCalls: true },
  faultKinds: [],
  members: 0,
  faultsUntilMs: 500,
  trace,
});
const ONLY_AT_THE_END = { faultPoints: { lateCalls: true, overtakenCalls: false } };
const SURVIVED = /^simulate: survived a late call at (all|the only).* an overtaken call at (all|the only)/;

/**
 * Runs transactions without a delay between their calls. An abort ends whichever transaction is open, unless the server
 * checks its id.
 */
function aborting({ listen, connect }, checksId, script = 'begin1 abort1 begin2 write2 commit2') {
  return async ({ run, healed }) => {
    const seen = new Set();
    let open = null;
    let isLost = false;
    listen((text) => {
      const [, verb, id] = /(\D+)(\d+)/.exec(text) ?? [];
      if (verb === 'abort' && (!checksId || open === id)) open = null;
      if (seen.has(text)) return;
      seen.add(text);
      if (verb === 'begin') open = id;
      if (verb === 'commit') isLost ||= open !== id;
    });
    await run('app', async () => {
      const send = connect();
      for (const text of script.split(' ')) await retry(() => send(text));
    });
    await healed();
    assert.ok(!isLost, 'a transaction is lost');
  };
}

describe('an overtaken request', () => {
  const clients = Object.entries({ ...CLIENTS_WITH_TIMEOUT, ...CLIENTS_WITHOUT_TIMEOUT });
  for (const [name, client] of everyNth(3, clients)) {
    it(`a delayed abort hits the next transaction with ${name}, unless the server checks its id`, async (t) => {
      assert.match(await verdictOf(t, {}, aborting(client, false)), /a transaction is lost\n.*only: "overtaken call/s);
      assert.match(await verdictOf(t, {}, aborting(client, true)), SURVIVED);
    });
  }

  const client = CLIENTS_WITHOUT_TIMEOUT.fetch;

  it("an overtaken request is reported between its receiver's calls, can be replayed, and can be turned off", async (t) => {
    const test = aborting(client, false);
    const report = await verdictOf(t, {}, test);
    assert.match(report, /\nobserver:\n.*POST \/ begin2 → 200\n[^\n]*from app: POST \/ abort1 → 200\n[^\n]*write2/s);
    assert.match(report, /only: "overtaken call 2 of app, by 2 calls"/);
    await assertReplays(report, (faultPoints) => verdictOf(t, { faultPoints }, test));
    assert.match(await verdictOf(t, ONLY_AT_THE_END, test), /^simulate: survived .*not tried: .*overtaken calls/);
  });

  it('a request delayed by two calls takes effect before the third, even if it needs a new connection and they reuse one', async (t) => {
    const keepingAlive = CLIENTS_WITHOUT_TIMEOUT['node:http and a timeout that ends nothing'];
    const test = aborting(keepingAlive, false, 'begin1 abort1 begin2 commit2');
    const faultPoints = { only: 'overtaken call 2 of app, by 2 calls' };
    assert.match(await verdictOf(t, { faultPoints }, test), /a transaction is lost/);
  });

  it('a delayed request is served once, after each later call in turn, and its caller gets no reply', async (t) => {
    const results = [];
    await verdictOf(t, {}, async ({ run, healed }) => {
      const paths = serve();
      const failures = [];
      const send = (path) => fetch(`http://observer/${path}`).catch(() => failures.push(path));
      await Promise.all([
        run('one', () => send('a')),
        run('two', () => sleep(600).then(() => send('b').then(() => send('c')))),
      ]);
      await healed();
      results.push(`${paths.join('')} ${failures}`);
    });
    assert.deepEqual(results, ['/a/b/c ', '/b/c/a a', '/b/a/c a', '/b/c/a a']);
  });

  it('a delayed datagram can arrive after a later datagram that gets no reply', async (t) => {
    const results = new Set();
    await verdictOf(t, {}, async ({ run, healed }) => {
      const seen = [];
      await once(createSocket('udp4', (data) => seen.push(data)).bind(53), 'listening');
      await run('app', async () => {
        const socket = createSocket('udp4');
        for (const text of 'abc') await sleep(10).then(() => socket.send(text, 53, 'observer'));
      });
      await healed();
      results.add(seen.join(''));
    });
    assert.deepEqual([...results], ['abc', 'bca', 'acb', 'bac']);
  });

  it('with only lateCalls set, at most 100 runs delay a request past later calls, however high runsMax is', async (t) => {
    const verdict = await verdictOf(
      t,
      { faultPoints: { lateCalls: true, runsMax: 1_000_000 } },
      async ({ run, healed }) => {
        serve();
        await run('app', async () => {
          for (let count = 0; count < 15; count += 1) await retry(() => fetch(`http://observer/${count}`));
        });
        await healed();
      },
    );
    assert.match(verdict, /late call at all 15 .* overtaken call at 100 of 120 points; set faultPoints.overtakenCalls/);
  });

  describe('with allFaults', () => {
    const commits = [1, 2, 3, 4].map((id) => `begin${id} write${id} commit${id}`);
    const script = [...commits.slice(0, 2), 'begin9 abort9', ...commits.slice(2)].join(' ');
    /** Returns the verdict, and the requests that each run has served. */
    const runsOf = async (t, faultPoints) => {
      const runs = [];
      const verdict = await verdictOf(t, { faultPoints }, async ({ run, healed }) => {
        const paths = serve();
        await run('app', async () => {
          for (const path of 'abcdef')
            await retry(() => fetch(`http://observer/${path}`, { signal: AbortSignal.timeout(99) }));
        });
        await healed();
        runs.push(paths.join(''));
      });
      return { verdict, runs };
    };

    it('runs that delay a request past later calls come last, and add at most 50% more runs unless overtakenCalls is set', async (t) => {
      const { runs: others } = await runsOf(t, { allFaults: true, overtakenCalls: false });
      const { runs, verdict } = await runsOf(t, { allFaults: true });
      assert.deepEqual([others.length, runs.length, runs.slice(0, others.length)], [31, 46, others]);
      assert.match(
        verdict,
        /a late call at all 6 .* an overtaken call at 15 of 21 points; set faultPoints.overtakenCalls/,
      );
      assert.match((await runsOf(t, { allFaults: true, overtakenCalls: true })).verdict, /overtaken call at all 21/);
    });

    it('overtaken calls and wrong clocks displace no other fault point within runsMax', async (t) => {
      const { runs: others } = await runsOf(t, { allFaults: true, overtakenCalls: false, runsMax: 9 });
      const { runs, verdict } = await runsOf(t, { allFaults: true, wrongClocks: true, runsMax: 9 });
      assert.deepEqual(runs, others);
      assert.match(verdict, /a wrong clock at 0 of 4 points, and an overtaken call at 0 of \d+ points; raise/);
    });

    it('allFaults finds the one harmful reordering among many calls', async (t) => {
      const verdict = await verdictOf(t, { faultPoints: { allFaults: true } }, aborting(client, false, script));
      assert.match(verdict, /a transaction is lost\n.*only: "overtaken call 8 of app/s);
    });

    it('a delayed unlock can hit the next lock of its account, even with other accounts in between', async (t) => {
      const verdict = await verdictOf(
        t,
        { faultPoints: { allFaults: true, pauses: false } },
        async ({ run, healed }) => {
          const paths = serve();
          await run('app', async () => {
            for (let turn = 0; turn < 6; turn += 1) {
              for (const verb of ['lock', 'pay', 'unlock'])
                await retry(() => fetch(`http://observer/${verb}/account${turn % 3}?turn=${turn}`));
            }
          });
          await healed();
          assert.doesNotMatch(paths.join(' '), /\/lock\/(\w+)\?\S+ \/unlock\/\1\?\S+ \/pay/, 'a payment has no lock');
        },
      );
      assert.match(verdict, /a payment has no lock\n.*only: "overtaken call 3 of app, by 8 calls"/s);
    });
  });
});

describe('an overtaken write', () => {
  /** Each instance adds its name to a list, under a hand-made lock. It does not repeat an unlock. */
  function appending(unlock) {
    return async ({ run, store, healed }) => {
      const append = (name, startMs) =>
        run(name, async (own) => {
          const lock = async (tx) => {
            assert.equal((await tx.get('lock'))?.valueText ?? name, name);
            tx.put('lock', name);
          };
          await sleep(startMs);
          await retry(() => own.transact(lock));
          const list = (await own.get('list'))?.valueText ?? '';
          await sleep(1_000);
          await retry(() => own.put('list', list + name));
          await unlock(own, name).catch(() => {});
        });
      await append('x', 0);
      await store.delete('lock'); // simulates the expiry of the lock's TTL
      await Promise.all([append('y', 0), append('z', 500), healed()]);
      assert.equal((await store.get('list')).valueText.length, 3, 'a name is lost');
    };
  }

  it("a delayed unlock releases the next holder's lock, unless it checks the owner", async (t) => {
    const options = { members: 1, faultsUntilMs: 1_100 };
    const blind = appending((store) => store.delete('lock'));
    assert.match(await verdictOf(t, { ...options, ...ONLY_AT_THE_END }, blind), /^simulate: survived/);
    const report = await verdictOf(t, options, blind);
    assert.match(report, /a name is lost\n.*its call arrived now: delete "lock".*only: "overtaken call 3 of x,/s);
    await assertReplays(report, (faultPoints) => verdictOf(t, { ...options, faultPoints }, blind));
    const checked = appending((store, name) =>
      store.transact(async (tx) => void ((await tx.get('lock'))?.valueText === name && tx.delete('lock'))),
    );
    assert.match(await verdictOf(t, options, checked), /^simulate: survived .* an overtaken call at [1-9]/);
  });

  for (const [opening, members] of [
    ["open('data')", 0],
    ['connect(process.env.ENDPOINTS)', 1],
  ]) {
    it(`a delayed write can arrive between two reads with ${opening}, but never after its client's next write`, async (t) => {
      const path = file(`import { connect, open } from 'coterie';
        const store = await ${opening};
        const read = async () => (await store.get('k'))?.valueText ?? '-';
        await store.put('k', '1').catch(() => {});
        const seen = [await read(), await read()];
        await store.put('k', '2').catch(() => store.put('k', '2'));
        console.log([...seen, await read(), await read()].join(''));
        await store.close();`);
      const results = new Set();
      await verdictOf(t, { members }, async ({ start, endpoints, output, healed }) => {
        await (await start('app', path, { env: { ENDPOINTS: endpoints } })).exited;
        await healed();
        results.add(output('app')[0].text);
      });
      assert.deepEqual([...results], ['1122', '--22', '-122']);
    });
  }
});
