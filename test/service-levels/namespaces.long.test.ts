import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulateCheckouts } from '../../bench/scale/checkouts.ts';

const COMMANDS_MAX = 4;

test('a store with checkouts in 64 namespaces splits at namespace boundaries, so orders need no extra commands', async (t) => {
  const { bounds, commandsPerOrder } = await simulateCheckouts({
    nodes: 3,
    namespaces: 64,
    settings: { splitLoad: 250 },
    ordersPerSecond: 100,
    warmUpOrders: 700,
    orders: 300,
  });
  t.diagnostic(`${bounds.length + 1} shards, ${commandsPerOrder} commands`);
  assert(bounds.length >= 3, `the store has split only at ${bounds}`);
  for (const bound of bounds) assert.match(bound, /^shops\/\d+\/$/);
  assert(commandsPerOrder <= COMMANDS_MAX, `an order took ${commandsPerOrder} commands`);
});

test('a store with checkouts in a single namespace does not split', async () => {
  const { bounds, commandsPerOrder } = await simulateCheckouts({
    nodes: 3,
    namespaces: 1,
    settings: { splitLoad: 50 },
    ordersPerSecond: 30,
    warmUpOrders: 120,
    orders: 60,
  });
  assert.deepEqual(bounds, []);
  assert(commandsPerOrder <= COMMANDS_MAX, `an order took ${commandsPerOrder} commands`);
});
