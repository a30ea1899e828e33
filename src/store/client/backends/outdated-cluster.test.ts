import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { keepProcess } from '../../../runtimes/host/time.ts';
import { localClock } from '../kv/clock.ts';
import { NativeBackend } from './native.ts';

/** Has a client of members a and b check whether the cluster is too old. Member a responds first, with format 9. */
async function askAfterOldGreeting(timeoutMs = 60_000) {
  const listeners = new Map();
  const dial = (at: string, listener) => {
    listeners.set(at, listener);
    return { backlogBytes: 0, send() {}, ping() {}, close() {} };
  };
  const greet = (name: string, format: number): void => {
    const view = { clusterId: 1n, name, leader: 'b', round: 1, format, members: new Map() };
    listeners.get(`${name}:1`).onMessages([['view', view]]);
  };
  const transport = { dial, randomBytes, afterInBackground: () => () => {} };
  const grpc = { clock: localClock, login: null, state: {}, setAddresses() {}, async close() {} };
  const backend = new NativeBackend({ addresses: ['a:1', 'b:1'], discover: false, transport }, grpc, timeoutMs);
  const outdated = backend.findOutdated().finally(() => backend.close());
  greet('a', 9);
  await setImmediate();
  return { outdated, greet, listeners };
}

test('a cluster is not reported as too old if one member reports an old format version and another a recent one', async () => {
  const { outdated, greet } = await askAfterOldGreeting();
  greet('b', 11);
  assert.equal(await outdated, null);
});

test('a cluster is reported as too old once every member has reported an old format version or is unreachable', async () => {
  for (const end of [({ greet }) => greet('b', 9), ({ listeners }) => listeners.get('b:1').onClosed(false)]) {
    const asked = await askAfterOldGreeting();
    end(asked);
    assert.match(await Promise.race([asked.outdated, setImmediate('still waiting')]), /has not finished its upgrade/);
  }
});

test('a cluster is reported as too old at the timeout if one member is outdated and the other never responds', async (t) => {
  t.after(keepProcess());
  const { outdated } = await askAfterOldGreeting(50);
  assert.match(await outdated, /has not finished its upgrade/);
});
