import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { dataPath } from '../../../runtimes/host/directory/data-path.ts';
import { CALL_TIMEOUT_MS } from '../../client/backends/native.ts';
import { localClock } from '../../client/kv/clock.ts';
import { OwnerLink } from './owner-link.ts';

/**
 * Creates a link to a directory without an owner. The test triggers the link's checks, and completes its recoveries.
 */
function controlledLink(t) {
  let check = () => {};
  let onRecover = () => {};
  let stalls = 0;
  const { mock } = t.mock.method(globalThis, 'setInterval', (call) => {
    check = call;
    return { unref: () => undefined };
  });
  const ownership = { isOwner: false, recover: () => new Promise((resolve) => onRecover(resolve)) };
  const onStalled = () => {
    stalls += 1;
  };
  const link = new OwnerLink({ directory: dataPath(temporaryDirectory(t)), ownership, takesOver: true, onStalled });
  mock.restore();
  t.after(() => link.close());
  return {
    ownership,
    problem: () => link.problem,
    /** Resolves with the function that ends the recovery. */
    beginRecovery: () =>
      new Promise((resolve) => {
        onRecover = resolve;
        setImmediate(() => link.dial({ onMessages: () => {}, onClosed: () => {} })); // after the last recovery has ended
      }),
    stallsWithinTimeout: () => {
      const before = stalls;
      for (let elapsedMs = 0; elapsedMs <= CALL_TIMEOUT_MS; elapsedMs += 1_000) check();
      return stalls > before;
    },
  };
}

test('a process backs off while it waits for an owner, but still dials about once a second', async (t) => {
  const link = controlledLink(t);
  let nowMs = 0;
  t.mock.method(localClock, 'now', () => nowMs);
  const timers = t.mock.method(globalThis, 'setInterval', () => ({ unref: () => undefined }));
  for (nowMs of [0, 500, 2_000, 60_000])
    (await link.beginRecovery())({ isTakeover: true, error: new Error('starting') });
  assert.deepEqual(
    timers.mock.calls.map((call) => call.arguments[1]),
    [0, 100, 400, 1_000],
  );
});

test('contending for the directory lock counts as a stall only if the last attempt found that waiting cannot help', async (t) => {
  const link = controlledLink(t);
  let endRecovery = await link.beginRecovery();
  assert.equal(link.stallsWithinTimeout(), false);
  for (const isTakeover of [true, false, true]) {
    endRecovery({ isTakeover, error: new Error('no owner') });
    endRecovery = await link.beginRecovery();
    assert.equal(link.stallsWithinTimeout(), !isTakeover);
  }
});

test('a process that contends for the lock reports the current holder, and itself once it is the owner', async (t) => {
  const link = controlledLink(t);
  const holder = 'process 7 has locked the directory, but does not serve it';
  (await link.beginRecovery())({ isTakeover: true, error: new Error(holder) });
  await link.beginRecovery();
  assert.equal(link.stallsWithinTimeout(), false);
  assert.equal(link.problem(), holder);
  link.ownership.isOwner = true;
  assert.equal(link.stallsWithinTimeout(), false);
  assert.match(link.problem(), /this process .* is still taking over/);
});
