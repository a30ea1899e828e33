// Needs its own process: it installs signal handlers.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { processTerminal } from './terminal.ts';

test('repeated calls of interrupted() add only one listener per signal', (t) => {
  const events = ['SIGINT', 'SIGTERM', 'SIGHUP', 'disconnect'];
  const listeners = () => events.map((event) => process.listenerCount(event));
  const before = listeners();
  t.after(() => {
    for (const event of events) process.removeAllListeners(event);
  });
  for (let search = 0; search < 12; search += 1) void processTerminal.interrupted();
  assert.deepEqual(
    listeners(),
    before.map((count) => count + 1),
  );
});
