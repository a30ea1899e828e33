/**
 * Pins the exact costs of the workloads of `npm run bench -- cost`. The clock is frozen, so no background task adds to
 * them.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { coterieDatabase } from '../../bench/embedded/coterie-database.ts';
import { Workloads } from '../../bench/embedded/workloads.ts';
import { EmbeddedBackend } from '../../src/store/embedded/member/embedded.ts';
import { BackedStore } from '../../src/store/facade/backed-store.ts';

const ENTRIES = 1_000;
const END_KEY = 'end';
const realSetImmediate = setImmediate;

/**
 * Total cost of all `calls` of each workload. A row is a key that is put or deleted. Lower a budget when the cost
 * falls.
 */
const BUDGETS = [
  { name: 'get', calls: 1, requests: 1, rows: 0, parses: 1 },
  { name: 'lookup', calls: 1, requests: 2, rows: 0, parses: 1 },
  { name: 'page', calls: 1, requests: 1, rows: 0, parses: 50 },
  { name: 'index-page', calls: 1, requests: 3, rows: 0, parses: 51 },
  { name: 'unverified-count', calls: 1, requests: 1, rows: 0, parses: 0 },
  { name: 'scan', calls: 1, requests: 3, rows: 0, parses: ENTRIES },
  { name: 'load', calls: 1, requests: 5, rows: 750, parses: 250 },
  { name: 'put', calls: 1, requests: 2, rows: 3, parses: 1 },
  { name: 'puts', calls: 48, requests: 96, rows: 144, parses: 48 },
  { name: 'job', calls: 1, requests: 3, rows: 10, parses: 2 },
  { name: 'job', calls: 48, requests: 51, rows: 339, parses: 96 },
  { name: 'checkout', calls: 1, requests: 6, rows: 17, parses: 8 },
  { name: 'checkout', calls: 48, requests: 242, rows: 816, parses: 384 },
];

test('each operation of an embedded store costs exactly its budget of requests, rows written and JSON parses', async (t) => {
  t.mock.timers.enable({ now: Date.UTC(2030, 0) });
  const backend = await EmbeddedBackend.start(null, 'a');
  await using store = new BackedStore(backend);
  const workloads = new Workloads(coterieDatabase(store), ENTRIES, 0);
  await workloads.addProducts();
  await workloads.addOrders();
  const runAndSettle = async (name, calls) => {
    await workloads.run(name, calls);
    await new Promise((resolve) => realSetImmediate(resolve));
  };

  const costs = [];
  for (const { name, calls } of BUDGETS) {
    await runAndSettle(name, calls);
    const { revision } = await store.put(END_KEY, '');
    const spies = [t.mock.method(backend, 'call').mock, t.mock.method(JSON, 'parse').mock];
    await runAndSettle(name, calls);
    const [requests, parses] = spies.map((spy) => spy.callCount());
    for (const spy of spies) spy.restore();
    costs.push({ name, calls, requests, rows: await countRowsAfter(store, revision), parses });
  }
  await workloads.audit();
  assert.deepEqual(costs, BUDGETS);
});

async function countRowsAfter(store, revision) {
  await store.put(END_KEY, '');
  let rows = 0;
  for await (const { keyText } of store.watch({ prefix: '' }, { revision: revision + 1 })) {
    if (keyText === END_KEY) break;
    rows += 1;
  }
  return rows;
}
