import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { address } from '../../../kernel/address.ts';
import { StoreResponse } from '../../api/command_pb.ts';
import { localClock } from '../kv/clock.ts';
import { NativeSession } from './native-session.ts';

const [HIGH, LOW] = [address('high'), address('low')];

/** Sends a large write while `first` leads, and then makes the member with the lower limit the leader. */
function sendLargeWrite(first) {
  let nowMs = 0;
  const timers = new Set();
  const after = (ms, call) => {
    const timer = { atMs: nowMs + ms, call };
    timers.add(timer);
    return () => timers.delete(timer);
  };
  const [receivers, outcomes] = [[], []];
  const links = {
    reachable: [HIGH, LOW],
    choice: {},
    isTooLargeFor: (to, bytes) => to === LOW && bytes > 1_000,
  };
  const clock = { ...localClock, now: () => nowMs, after };
  const session = new NativeSession(
    'opened',
    links,
    clock,
    { randomBytes },
    (outcome) => outcomes.push(outcome),
    assert.fail,
  );
  links.send = (to, [type, nonce]) => {
    if (type === 'execute') receivers.push(to);
    if (type === 'open')
      after(0, () => session.receive(to, ['other', { type: 'opened', nonce, session: 2 ** 52 }], 11));
  };
  const run = (ms) => {
    for (const endMs = nowMs + ms; nowMs < endMs; nowMs += 10)
      for (const timer of [...timers]) if (timer.atMs <= nowMs && timers.delete(timer)) timer.call();
  };
  session.receive(first, ['view', { leader: first, round: 1 }], 11);
  session.give({ type: 'call', id: 1, body: new Uint8Array(2_000), timeoutMs: 2_000 });
  run(100);
  session.receive(LOW, ['view', { leader: LOW, round: 2 }], 11);
  run(3_000);
  return { receivers, outcomes };
}

test('a write that is too large for the leader is refused without being sent', () => {
  const { receivers, outcomes } = sendLargeWrite(LOW);
  assert.deepEqual([receivers, StoreResponse.decode(outcomes[0].reply).code], [[], 'requestTooLarge']);
});

test('a write that is too large for a new leader has an unknown outcome if an earlier leader received it', () => {
  const { receivers, outcomes } = sendLargeWrite(HIGH);
  assert.deepEqual([new Set(receivers), outcomes], [new Set([HIGH]), [{ type: 'unknownOutcome', id: 1 }]]);
});
