import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipOf } from '../../../replication/membership/membership.ts';
import { awaitClusterFormat } from './cluster-format.ts';

/** Waits for format 12 at a member whose peer announces `peerFormat`. Returns the result and the time that it took. */
async function awaitFormat({ peerFormat, raisedAtMs = Number.POSITIVE_INFINITY, isLagging = false, timeoutMs }) {
  const membership = { ...membershipOf(['a', 'b']), format: 11 };
  let nowMs = 0;
  const context = {
    core: { learner: { membership } },
    node: { formatOf: (peer) => (peer === 'b' ? peerFormat : 0) },
    lifecycle: { isClosing: false },
    environment: {
      realNow: () => nowMs,
      async sleep(ms) {
        nowMs += ms;
        if (nowMs >= raisedAtMs) membership.format = 12;
      },
    },
  };
  const catchUpWithCore = async () => {
    if (isLagging) membership.format = 12;
  };
  return [await awaitClusterFormat(12, context, { catchUpWithCore }, { timeoutMs }), nowMs];
}

test('a call waits for an imminent format upgrade, even if a peer has yet to connect', async () => {
  for (const peerFormat of [12, 0]) assert.deepEqual(await awaitFormat({ peerFormat, raisedAtMs: 300 }), [true, 300]);
});

test('a call does not wait for a format that a connected member cannot read', async () => {
  assert.deepEqual(await awaitFormat({ peerFormat: 11 }), [false, 0]);
});

test('while a member is down, a call waits for the format for half its timeout, at most 5 s', async () => {
  assert.deepEqual(await awaitFormat({ peerFormat: 0, timeoutMs: 1_000 }), [false, 500]);
  assert.deepEqual(await awaitFormat({ peerFormat: 0, timeoutMs: 60_000 }), [false, 5_000]);
});

test('a lagging member catches up before it concludes that the cluster lacks a format', async () => {
  assert.deepEqual(await awaitFormat({ peerFormat: 12, isLagging: true, timeoutMs: 1_000 }), [true, 500]);
});
