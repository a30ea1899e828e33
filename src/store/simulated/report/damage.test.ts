// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { open } from '../../embedded/open.ts';
import { serve, verdictsWith } from '../points/points.fixture.ts';

const reportOf = verdictsWith({ seed: 1, members: 1, faults: [], trace: join(temporaryDirectory(), 'run.trace') });

/** Makes more calls of every sort than a report shows. */
async function chatter(store) {
  for (let count = 0; count < 20; count += 1) {
    await store.put(`heartbeat/${count}`, String(count));
    await store.get(`heartbeat/${count}`);
    await fetch(`http://observer/poll/${count}`);
  }
}

describe('a report', () => {
  it('a report shows the last writes to the key that the test checked, however many calls followed', async (t) => {
    const report = await reportOf(t, {}, async ({ run, store }) => {
      serve();
      await run('app', async (own) => {
        for (let account = 0; account < 20; account += 1)
          await own.put(`accounts/${account}`, account === 7 ? 'bad' : 'ok');
        await chatter(own);
      });
      assert.ok((await store.get('accounts/7')).valueText === 'ok');
    });
    assert.match(report, /to store: put "accounts\/7" = bad → ok\n/);
    assert.ok(report.split('\n').length < 30, report);
  });

  it('a report shows the request that the error names, and the last request of a rare kind', async (t) => {
    const report = await reportOf(t, {}, async ({ run }) => {
      serve();
      await run('app', async (own) => {
        for (const path of ['charges/1', 'charges/2', 'charges/3']) await fetch(`http://observer/${path}`);
        await chatter(own);
      });
      assert.fail('"/charges/1" is wrong');
    });
    assert.match(report, /to observer: GET \/charges\/1 .*to observer: GET \/charges\/3 /s);
  });

  it('a report shows the lease that a paused holder lost, and the writes of both holders', async (t) => {
    const options = { faultPoints: { pauses: true }, faultKinds: [], faultsUntilMs: 100 };
    const report = await reportOf(t, options, async ({ run, healed }) => {
      serve();
      const seen = [];
      const append = (name) => async (own) => {
        const lock = await own.lock('lock');
        const list = (await own.get('list'))?.valueText ?? '';
        await own.put('list', list + name);
        seen.push(list);
        await lock.release();
        await sleep(100);
        await chatter(own);
      };
      await Promise.all([
        run('one', append('a')).catch(() => {}),
        sleep(200).then(() => run('two', append('b'))),
        healed(),
      ]);
      assert.notDeepEqual(seen, ['', '']);
    });
    assert.match(
      report,
      /\none:\n.* 100\d\d.\d ms {2}lost its lease on "lock\/\w+": not renewed for 10 seconds\n.*put "list" = a → ok\n/s,
    );
    assert.match(report, /\ntwo:\n.*put "list" = b → ok\n/s);
  });

  for (const [name, storeOf] of [
    ['connect()', async (own) => own],
    ['open()', () => open(':memory:')],
  ]) {
    it(`a report shows a key whose TTL expired with ${name}, but no lease that was renewed, closed or empty`, async (t) => {
      const report = await reportOf(t, {}, async ({ run }) => {
        await run('app', async (own) => {
          const store = await storeOf(own);
          await store.put('expired', '', { ttlMs: 1_000 });
          await store.put('renewed', '', { lease: await store.lease(2) });
          await (await store.lock('released', { ttlSeconds: 2 })).release();
          await store.put('deleted', '', { ttlMs: 5_000 });
          await store.delete('deleted');
          await store.put('alive', '', { ttlMs: 60_000 });
        });
        await sleep(20_000);
        assert.fail();
      });
      assert.deepEqual(report.match(/lost its lease.*|the TTL of.*/g), ['the TTL of "expired" passed']);
    });
  }

  it('a report shows the expiry of a lease that the program granted and renewed as a lost lease', async (t) => {
    const report = await reportOf(t, {}, async ({ run, simulation }) => {
      await run('app', async (store) => store.put('mine', '', { lease: await store.lease(2) }));
      await sleep(5_000);
      simulation.pause('app', 10_000);
      await sleep(5_000);
      assert.fail();
    });
    assert.match(report, /lost its lease on "mine": not renewed for 2 seconds/);
  });
});
