// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { sample } from '../../../../test/support/seeds.ts';
import { temporaryProject } from '../programs.fixture.ts';
import { assertReplays, retry, verdictsWith } from './points.fixture.ts';

const { file, trace } = temporaryProject();
const verdictOf = verdictsWith({
  faultPoints: { pauses: true },
  faultKinds: [],
  members: 1,
  faultsUntilMs: 100,
  trace,
});

/** Ways to hold a lock or the like. Each calls `work` with the held object. */
const HOLDERS = {
  'a lock': (store, work) => store.lock('lock', work),
  'a lock of 100 seconds in a namespace': async (store, work) => {
    await using lock = await store.namespace('app/').lock('lock', { ttlSeconds: 100 });
    await work(lock);
  },
  'a lock of 2 seconds': async (store, work) => {
    await using lock = await store.lock('lock', { ttlSeconds: 2 });
    await work(lock);
  },
  'an election': async (store, work) => {
    await using term = await store.elect('leader');
    await work(term);
  },
  'a semaphore': async (store, work) => {
    await using permit = await store.semaphore('one', 1).acquire();
    await work(permit);
  },
};

/** Two machines append their names to a list. The second starts when the faults are over. */
function appending(hold, isFenced, prefix) {
  return async ({ run, store, healed }) => {
    const append = (name) => (own) =>
      retry(() =>
        hold(own, async (held) => {
          const view = prefix ? own.namespace(prefix) : own;
          const list = (await view.get('list'))?.valueText ?? '';
          held.signal.throwIfAborted();
          await view.transact((tx) => void tx.put('list', list + name), isFenced ? { if: held.holds } : {});
        }),
      );
    await Promise.all([run('one', append('a')), sleep(200).then(() => run('two', append('b'))), healed()]);
    assert.match((await store.get(`${prefix}list`)).valueText, /ab|ba/, 'a write was lost');
  };
}

describe('a pause at a fault point', () => {
  for (const [name, hold] of sample(Object.entries(HOLDERS), ([name]) => name.includes('namespace'))) {
    it(`a pause exposes an unfenced write under ${name}, and a fenced write passes`, async (t) => {
      const prefix = name.includes('namespace') ? 'app/' : '';
      const options = { withinMs: 10_000 }; // less than the pause
      const report = await verdictOf(t, options, appending(hold, false, prefix));
      assert.match(
        report,
        /a write was lost\n[\s\S]*faults:\n.*, for \d+ ms: one paused just before txn \[put "\S*list" = a\]/,
      );
      assert.match(await verdictOf(t, options, appending(hold, true, prefix)), /^simulate: survived a pause at /);
    });
  }

  it('a pause exposes a job that outlives its lease', async (t) => {
    const test =
      (finish) =>
      async ({ run, store, healed }) => {
        const work = async (own) =>
          void own.queue('q').work((job) => finish(own, job), { ttlSeconds: 40, onError: () => {} });
        await store.queue('q').add('job');
        await run('one', work);
        await sleep(200);
        await run('two', work);
        await healed();
        await sleep(2_000);
        assert.equal((await store.get('n')).valueText, '1', 'the job counts twice');
      };
    const options = { faultPoints: { pauses: true } };
    const wrong = test((store) => store.increment('n'));
    const report = await verdictOf(t, options, wrong);
    assert.match(report, /counts twice\n[\s\S]*faults:\n.*, for 55000 ms: one paused just /);
    await assertReplays(report, (faultPoints) => verdictOf(t, { faultPoints }, wrong));
    const right = test((_, job) => job.transact((tx) => tx.increment('n')));
    assert.match(await verdictOf(t, options, right), /^simulate: survived a pause at /);
  });

  it('a pause exposes a request without a fencing token, even if the server has closed its connection', async (t) => {
    const test =
      (checksToken) =>
      async ({ run, healed }) => {
        const tokens = [0];
        createServer(({ url }, response) => {
          const token = Number(url.slice(1));
          if (token > 0 && (!checksToken || token >= tokens.at(-1))) tokens.push(token);
          response.end();
        }).listen(80);
        const send = (path) => fetch(`http://observer/${path}`).then((response) => response.text());
        const write = (store) =>
          retry(() =>
            store.lock('lock', async ({ token, signal }) => {
              await send('warm');
              await sleep(5);
              signal.throwIfAborted();
              await send(token);
            }),
          );
        await Promise.all([run('one', write), sleep(200).then(() => run('two', write)), healed()]);
        assert.deepEqual(
          tokens,
          tokens.toSorted((a, b) => a - b),
          'an old holder has written',
        );
      };
    assert.match(await verdictOf(t, {}, test(false)), /an old holder has written.*one paused just before GET \/\d/s);
    assert.match(await verdictOf(t, {}, test(true)), /^simulate: survived a pause at /);
  });

  it('a pause is injected before a call is sent, or before its caller sees the reply', async (t) => {
    const results = [];
    await verdictOf(t, { members: 0 }, async ({ run }) => {
      const startMs = Date.now();
      const seconds = [];
      const note = () => seconds.push(Math.round((Date.now() - startMs) / 1_000));
      createServer((_, response) => response.end(String(note()))).listen(80);
      const server = createSocket('udp4', (_, { port, address }) => server.send(String(note()), port, address));
      await once(server.bind(53), 'listening');
      await run('app', async () => {
        await fetch('http://observer/').then(note);
        const socket = createSocket('udp4');
        socket.send('question', 53, 'observer');
        await once(socket, 'message').then(note);
      });
      results.push(seconds.join());
    });
    assert.deepEqual(results, ['0,0,0,0', '45,45,45,45', '0,45,45,45', '0,0,45,45', '0,0,0,45']);
  });

  it("a pause preserves the order of an embedded store's calls, and does not expire data with a TTL", async (t) => {
    const path = file(`import { open } from 'coterie'; import assert from 'node:assert/strict';
      const store = await open('data');
      await store.put('session', '', { ttlMs: 60_000 });
      await Promise.allSettled([store.put('k', '1'), store.put('k', '2')]);
      assert.equal((await store.get('k')).valueText, '2');
      assert.ok(await store.get('session'));
      await store.close();`);
    const verdict = await verdictOf(t, { members: 0 }, async ({ start }) => (await start('app', path)).exited);
    assert.match(verdict, /^simulate: survived a pause at all 6 points/);
  });

  it('the verdict names keys whose TTL outlasts the pause, except those of recipes or held leases', async (t) => {
    const verdict = await verdictOf(t, { faultPoints: { pauses: true, runsMax: 1 } }, ({ run }) =>
      run('app', async (store) => {
        await store.put('short', '', { ttlMs: 30_000 });
        await store.transact((tx) => void tx.put('locks/cron/nightly', '', { ttlMs: 60_000 }));
        await store.put('tenant/limiter/logins/ada', '', { ttlMs: 60_000 });
        await store.lock('held', { ttlSeconds: 100 });
      }),
    );
    assert.match(
      verdict,
      /pauses of more than 115 seconds, the expiry of "locks\/cron\/nightly" \(the TTL outlasted the pause: use a shorter TTL in the test\)/,
    );
  });

  it('the verdict says that no injected pause outlasts a lease of more than an hour, if the program has one', async (t) => {
    const verdict = await verdictOf(t, { faultPoints: { pauses: true, runsMax: 1 } }, ({ run }) =>
      run('app', (store) => store.lease(86_400).then((lease) => store.put('k', '', { lease }))),
    );
    assert.match(verdict, /; no pause outlasts a lease of more than 3600 seconds;/);
  });
});
