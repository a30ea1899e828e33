// Slow: the quick run omits this file.
/** Tests contention, and recipes that join a transaction. The shared suites check what `transact` commits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever } from '../../../../../test/support/values.ts';
import { open } from '../../../../exports/coterie.ts';
import { calmCluster } from '../../calm.fixture.ts';
import { collectWarnings } from '../warnings.fixture.ts';

const times = (length, call) => Promise.all(Array.from({ length }, (_, index) => call(index)));
const schema = { '~standard': { version: 1, vendor: 'test', validate: async (value) => ({ value }) } };

/** Resolves with the number of runs that one increment took. */
async function countRuns(store, key, options = {}) {
  let runs = 0;
  await store.transact(async (tx) => {
    runs += 1;
    await tx.get('settings');
    await tx.increment(key);
  }, options);
  return runs;
}

/** Starts a transaction on `k` whose first run conflicts, and resolves once its second run calls `inTurn`. */
async function takeTurn(store, other, inTurn) {
  const started = Promise.withResolvers();
  let runs = 0;
  const ended = store.transact(async (tx) => {
    runs += 1;
    await tx.increment('k');
    if (runs === 1) await other.increment('k');
    if (runs !== 2) return;
    started.resolve();
    await inTurn();
  });
  await started.promise;
  return { ended };
}

test('contending transactions in one process need two runs each', () =>
  calmCluster(async ({ store }) => {
    assert.equal(Math.max(...(await times(20, () => countRuns(store, 'k')))), 2);
  }));

test('backoff needs no fake timer to be advanced', async (t) => {
  await using store = await open(':memory:');
  t.mock.timers.enable();
  await times(20, () => countRuns(store, 'k'));
  assert.equal((await store.get('k')).valueText, '20');
});

test('no caller starves while three clients keep sending transactions for one key', () =>
  calmCluster(async ({ connect }) => {
    const runs = [];
    const caller = async (store) => {
      for (let count = 0; count < 3; count += 1) runs.push(await countRuns(store, 'k'));
    };
    await times(3, async (index) => {
      const store = await connect(`client${index}`);
      await times(6, () => caller(store));
    });
    assert.ok(runs.reduce((sum, count) => sum + count) < 4 * runs.length && Math.max(...runs) <= 15, runs.join());
  }));

test('thirty clients contending for one key average under eight attempts per commit, and are fast again afterwards', (t) =>
  calmCluster(async ({ connect }) => {
    collectWarnings(t);
    const stores = await times(30, (index) => connect(`client${index}`));
    const runs = [];
    await times(stores.length, async (index) => {
      while (runs.length < 90) runs.push(await countRuns(stores[index], 'k'));
    });
    const mean = runs.reduce((sum, count) => sum + count) / runs.length;
    assert.ok(mean < 8, `${mean} runs for a commit`);

    const durationOf = async (store, key) => {
      const startMs = store.clock.now();
      await times(5, () => countRuns(store, key));
      return store.clock.now() - startMs;
    };
    for (const store of stores.slice(0, 3))
      assert.ok((await durationOf(store, 'k')) < 2 * (await durationOf(store, 'other')));
  }));

test('a hanging transaction delays only transactions on its keys, and a signal or close() ends their wait', () =>
  calmCluster(async ({ connect, store: other }) => {
    const store = await connect('client');
    await takeTurn(store, other, forever);
    const startMs = store.clock.now();
    assert.equal(await countRuns(store, 'unrelated'), 1);
    const abort = new AbortController();
    store.clock.after(100, () => abort.abort(new Error('enough')));
    await assert.rejects(countRuns(store, 'k', { signal: abort.signal }), /enough/);
    assert.ok(store.clock.now() - startMs < 400);
    assert.equal(await countRuns(store, 'k'), 2);

    await takeTurn(store, other, forever);
    const waiting = assert.rejects(countRuns(store, 'k'), { code: 'closed', message: /waited to run again/ });
    await store.clock.wait(100);
    await Promise.all([store.close(), waiting]);
  }));

test('the delay from several hanging transactions on one key does not add up', () =>
  calmCluster(async ({ connect, store: other }) => {
    const store = await connect('client');
    await takeTurn(store, other, forever);
    void times(5, () => {
      let runs = 0;
      return store.transact((tx) => (runs++ === 0 ? tx.increment('k') : forever()));
    });
    await store.clock.wait(50);
    const startMs = store.clock.now();
    await countRuns(store, 'k');
    assert.ok(store.clock.now() - startMs < 1_000);
  }));

/** Updates `stock/own` ten times a second, and resolves with the sorted durations. */
async function sell(store, count) {
  const durations = await times(count, async (index) => {
    await store.clock.wait(100 * index);
    const startMs = store.clock.now();
    await store.collection('stock/', schema).update('own', () => index);
    return store.clock.now() - startMs;
  });
  return durations.sort((a, b) => a - b);
}

for (const [title, count, bodyMs, keyOf] of [
  ['a slow transaction', 1, 200, () => 'report'],
  ['a very slow transaction', 1, 3_000, () => 'report'],
  ['a slow transaction that writes their key', 1, 200, () => 'stock/own'],
  ['slow transactions on one key', 5, 200, () => 'report'],
  ['slow transactions on several keys', 5, 200, (index) => `report/${index}`],
  ['a quick transaction that writes their key', 1, 0, () => 'stock/own'],
]) {
  test(`other transactions stay fast beside ${title}, whose conflicts cause one warning and stop on abort`, (t) =>
    calmCluster(async ({ connect, store: other }) => {
      const warnings = collectWarnings(t);
      const store = await connect('client');
      const abort = new AbortController();
      const report = async (tx, index) => {
        await Array.fromAsync(tx.range({ prefix: 'stock/' }));
        await Promise.all([tx.get(keyOf(index)), other.put('stock/other', '0'), store.clock.wait(bodyMs)]);
        tx.put(keyOf(index), '0');
      };
      const losing = times(count, (index) =>
        assert.rejects(
          store.transact((tx) => report(tx, index), { signal: abort.signal }),
          /enough/,
        ),
      );
      store.clock.after(bodyMs === 0 ? 3_000 : 30_000, () => abort.abort(new Error('enough')));
      const durations = await sell(store, 50);
      assert.ok(durations[40] < 50 && durations[49] < 600, durations.join());
      await losing;
      assert.deepEqual(
        warnings.map(({ code }) => code),
        ['transactionStarved'],
      );
    }));
}

test('a transaction does not wait behind five on its key that keep conflicting, and each such episode warns once', (t) =>
  calmCluster(async ({ connect, store: other }) => {
    const warnings = collectWarnings(t);
    const store = await connect('client');
    const report = async (tx) => {
      await Promise.all([tx.get('busy'), tx.increment('report')]);
      await Promise.all([other.put('busy', ''), store.clock.wait(400)]);
    };
    for (const round of [1, 2]) {
      const abort = new AbortController();
      const losing = times(5, () => assert.rejects(store.transact(report, { signal: abort.signal }), /enough/));
      await store.clock.wait(12_000);
      const startMs = store.clock.now();
      await store.transact((tx) => Promise.all([tx.increment('report'), store.clock.wait(200)]));
      assert.ok(store.clock.now() - startMs < 1_000);
      assert.equal(warnings.length, round);
      abort.abort(new Error('enough'));
      await losing;
    }
  }));

test("a slow transaction commits among its client's fast ones, even after losing to another client", () =>
  calmCluster(async ({ connect, store: other }) => {
    const store = await connect('client');
    const selling = sell(store, 110);
    const report = async (lostRuns, bodyMs = 200) => {
      let runs = 0;
      await store.transact(async (tx) => {
        await Array.fromAsync(tx.range({ prefix: 'stock/' }));
        if (runs++ < lostRuns) await other.put('stock/other', '0');
        await store.clock.wait(bodyMs);
        tx.put('report', '');
      });
      return runs;
    };
    assert.equal(await report(0, 1_500), 2);
    assert.equal(await Promise.race([report(2).then(() => 'committed'), selling]), 'committed');
    await selling;
  }));

test('a body that waits for a transaction on its own key does not deadlock', () =>
  calmCluster(async ({ store, connect }) => {
    const other = await connect('other');
    await (await takeTurn(store, other, () => store.outsideTransaction(() => countRuns(store, 'k')))).ended;
    const later = Promise.withResolvers();
    const { ended } = await takeTurn(store, other, () => later.promise);
    later.resolve(countRuns(store, 'k'));
    await ended;
    assert.equal((await store.get('k')).valueText, '6');
  }));

test("a recipe rejects another store's transaction, a finished transaction, and a non-transaction", async () => {
  await using store = await open(':memory:');
  await using other = await open(':memory:');
  const queue = store.queue('q');
  await assert.rejects(
    other.transact((tx) => queue.in(tx)),
    /queue "q" belongs to another store/,
  );
  assert.throws(() => queue.in(store.txn()), /takes the tx that/);
  let joined = null;
  const failing = store.transact((tx) => {
    joined = queue.in(tx);
    throw new Error('no');
  });
  await assert.rejects(failing, /no/);
  assert.throws(() => joined.add(1), /after its body returned/);
});

const readAll = (tx, keys) => Array.fromAsync(tx.range(keys));
for (const [cause, read, change, named] of [
  ['an update', (tx) => tx.get('hot'), (other) => other.put('hot', ''), /key "hot"/],
  [
    'an insert into a range',
    (tx) => readAll(tx, { prefix: 'r/' }),
    (other, run) => other.put(`r/new${run}`, ''),
    /key "r\/new\d+"/,
  ],
  [
    'a delete in a range',
    (tx) => readAll(tx, { from: 'r/' }),
    (other, run) => other.delete(`r/${run}`),
    /key "r\/\d+"/,
  ],
  ['a long key', (tx) => tx.get('k'.repeat(9_000)), (other) => other.put('k'.repeat(9_000), ''), /key "k{24}…k{24}"/],
  ['a key with a line break', (tx) => tx.get('a\nb'), (other) => other.put('a\nb', ''), /key "a\\x0ab"/],
]) {
  for (const prefix of ['', 'tenant/']) {
    test(`the starvation warning names the key that has changed: ${cause}, with the prefix "${prefix}"`, (t) =>
      calmCluster(async ({ connect, store: whole }) => {
        const warnings = collectWarnings(t);
        const [store, other] = [connect('client'), whole].map((each) => (prefix ? each.namespace(prefix) : each));
        await times(9, (index) => other.put(`r/${index}`, ''));
        let run = 0;
        await store.transact(async (tx) => {
          await times(200, (index) => tx.get(`before/${index}`));
          await read(tx);
          await tx.increment('after');
          run += 1;
          if (run <= 4) await Promise.all([change(other, run), store.clock.wait(2_000)]);
        });
        assert.equal(warnings.length, 1);
        assert.match(warnings[0].message, named);
        assert.equal(warnings[0].message.includes('in namespace "tenant/"'), prefix !== '');
      }));
  }
}
