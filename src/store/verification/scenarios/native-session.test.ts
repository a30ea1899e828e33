import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, step } from '../../../exports/kernel.ts';
import { SimulatedNativeSession } from './native-session.ts';

const [A, B, C] = ['a', 'b', 'c'].map((name) => address(name));
const TIMEOUT_MS = 1_000;

/**
 * Returns a function that sends one read per second, to which only one member responds, and lists the members that each
 * read went to.
 */
function startClient() {
  const client = new SimulatedNativeSession({ node: 'client', life: 1, replica: [A, B, C], retryMs: 100 });
  const sentTo = (event, now) =>
    step(client, event, { self: address('client'), now, choose: () => 0 }).flatMap((effect) =>
      effect.type === 'send' ? effect.to : [],
    );
  let lastId = 0;
  const read = (member, replyMs, leader = member) => {
    const id = ++lastId;
    const query = { type: 'query', id, query: null, consistency: 'linearizable', timeoutMs: TIMEOUT_MS };
    const receivers = sentTo({ type: 'message', from: address('client'), message: query }, id * TIMEOUT_MS);
    for (let ms = 100; ms <= TIMEOUT_MS; ms += 100) {
      const now = id * TIMEOUT_MS + ms;
      if (ms >= replyMs && receivers.includes(member)) {
        sentTo({ type: 'message', from: leader, message: { type: 'readReply', id, reply: null } }, now);
        break;
      }
      receivers.push(...sentTo({ type: 'timer', timer: 'retry' }, now));
    }
    return receivers;
  };
  return (count, ...how) => Array.from({ length: count }, () => read(...how));
}

test('a simulated native client keeps using a slow member that responds, and moves on from members that do not', () => {
  const read = startClient();
  for (const replyMs of [100, 200, 400, 700]) read(1, A, replyMs);
  assert.deepEqual(read(10, A, 900).flat(), new Array(10).fill(A));
  assert.deepEqual(read(10, A, 900, B).flat(), new Array(10).fill(A), 'it forwards to the leader');
  assert.deepEqual([...new Set(read(10, C, 100).flat())], [A, B, C]);
});
