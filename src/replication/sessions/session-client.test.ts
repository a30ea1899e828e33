import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, step } from '../../exports/kernel.ts';
import { DEFAULT_LIMITS } from '../options.ts';
import { SessionClient } from './session-client.ts';
import type { SessionClientMessage } from './session-messages.ts';

const REPLICA = address('a', 'replica');

test('a long-idle client opens a new session first, so a burst loses no call to session expiry', () => {
  const client = new SessionClient({ node: 'a', life: 1, replica: REPLICA, retryMs: 100 });
  const self = address('a', 'client');
  let nowMs = 0;
  /** Delivers a message to the client, and returns the messages that it sends. */
  const give = (message: SessionClientMessage): unknown[] => {
    const effects = step(client, { type: 'message', from: REPLICA, message }, { self, now: nowMs, choose: () => 0 });
    return effects.flatMap((effect) =>
      effect.type === 'send' && 'command' in effect.message ? effect.message.command : [],
    );
  };
  const call = (id: number) => give({ type: 'call', id, body: new Uint8Array(0), timeoutMs: 5_000 });
  const sessionsOf = (commands: unknown[]) => commands.map((command) => (command as { session?: number }).session);
  step(client, { type: 'start' }, { self, now: nowMs, choose: () => 0 });
  assert.deepEqual(sessionsOf(call(1)), [undefined], 'it opens one');
  assert.deepEqual(sessionsOf(give({ type: 'opened', nonce: '1-1', session: 7 })), [7]);
  give({ type: 'reply', session: 7, sequence: 1, reply: null });
  nowMs = DEFAULT_LIMITS.sessionTtlMs / 2;
  assert.deepEqual(sessionsOf(call(2)), [7]);
  give({ type: 'reply', session: 7, sequence: 2, reply: null });
  nowMs += DEFAULT_LIMITS.sessionTtlMs / 2 + 1;
  assert.deepEqual([...sessionsOf(call(3)), ...sessionsOf(call(4))], [undefined], 'both wait for another one');
  assert.deepEqual(sessionsOf(give({ type: 'opened', nonce: '1-2', session: 8 })), [8, 8]);
});

test('a native client tries the next replica after a refusal, timeout or disconnect, and prefers a reported leader', () => {
  const [a, b, c] = [address('a'), address('b'), address('c')];
  const client = new SessionClient({ node: 'client', life: 1, replica: [a, b, c], retryMs: 100 });
  const asked = (event: Parameters<typeof step>[1], now: number): string[] =>
    step(client, event, { self: address('client'), now, choose: () => 0 }).flatMap((effect) =>
      effect.type === 'send' ? effect.to : [],
    );
  const give = (from: typeof a, message: SessionClientMessage, now = 0) =>
    asked({ type: 'message', from, message }, now);
  const refusal = { type: 'refused', of: 1, session: 0, reason: 'noLeader', definite: true } as const;
  assert.deepEqual(give(a, { type: 'query', id: 1, query: null, consistency: 'linearizable', timeoutMs: 5_000 }), [a]);
  assert.deepEqual([give(a, refusal), give(b, refusal), give(c, refusal)], [[b], [c], []], 'it goes round once');
  assert.deepEqual(asked({ type: 'timer', timer: 'retry' }, 100), [a]);
  assert.deepEqual(give(a, { type: 'reachable', replicas: [b, c] }, 100), [b]);
  assert.deepEqual(give(b, { type: 'leaderFound', leader: c, round: 2 }, 100), [c]);
  assert.deepEqual(give(b, { type: 'leaderFound', leader: b, round: 1 }, 100), [], 'old news');
  assert.deepEqual(give(b, { type: 'leaderFound', leader: a, round: 3 }, 100), [b], 'who knows the leader forwards');
});

test('during an outage a client retries only a few calls, and the rest after the first reply', () => {
  const client = new SessionClient({ node: 'a', life: 1, replica: REPLICA, retryMs: 100 });
  const sent = (event: Parameters<typeof step>[1], now: number): number =>
    step(client, event, { self: address('a'), now, choose: () => 0 }).filter(({ type }) => type === 'send').length;
  const give = (message: SessionClientMessage, now = 0) => sent({ type: 'message', from: REPLICA, message }, now);
  for (let id = 1; id <= 100; id += 1) give({ type: 'call', id, body: new Uint8Array(0), timeoutMs: 5_000 });
  assert.equal(give({ type: 'opened', nonce: '1-1', session: 7 }), 100);
  assert.equal(sent({ type: 'timer', timer: 'retry' }, 100), 8);
  assert.equal(give({ type: 'reply', session: 7, sequence: 1, reply: null }, 150), 92);
});

for (const ending of ['time out', 'are cancelled']) {
  test(`a lost request to open a session is resent, even if all calls ${ending} before their first retry`, () => {
    const client = new SessionClient({ node: 'a', life: 1, replica: REPLICA, retryMs: 250 });
    const sent = (event: Parameters<typeof step>[1], now: number): number =>
      step(client, event, { self: address('a'), now, choose: () => 0 }).filter(({ type }) => type === 'send').length;
    const give = (message: SessionClientMessage, now: number) => sent({ type: 'message', from: REPLICA, message }, now);
    const sentAtMs = [];
    for (let nowMs = 0; nowMs <= 1_200; nowMs += 100) {
      if (ending === 'are cancelled') give({ type: 'cancel', id: nowMs - 100 }, nowMs);
      const timeoutMs = ending === 'time out' ? 200 : 5_000;
      const call = { type: 'call', id: nowMs, body: new Uint8Array(0), timeoutMs } as const;
      if (give(call, nowMs) + sent({ type: 'timer', timer: 'retry' }, nowMs) > 0) sentAtMs.push(nowMs);
    }
    assert.deepEqual(sentAtMs, [0, 500, 1_000]);
  });
}

// A shard forgets a request some time after its deadline, and would execute a later copy again.
test('a client that was paused beyond a deadline does not resend the call, even before its timer fires', () => {
  const client = new SessionClient({ node: 'a', life: 1, replica: REPLICA, retryMs: 100 });
  const run = (event, now) => step(client, event, { self: address('a'), now, choose: () => 0 });
  const sent = (message, now) =>
    run({ type: 'message', from: REPLICA, message }, now).filter(({ type }) => type === 'send').length;
  sent({ type: 'call', id: 1, body: new Uint8Array(0), timeoutMs: 5_000 }, 0);
  assert.equal(sent({ type: 'opened', nonce: '1-1', session: 7 }, 0), 1);
  assert.equal(sent({ type: 'leaderFound', leader: REPLICA, round: 2 }, 700_000), 0);
  assert.equal(sent({ type: 'reachable', replicas: [address('b')] }, 700_000), 0);
  assert.match(JSON.stringify(run({ type: 'timer', timer: 'retry' }, 700_000)), /unknownOutcome/);
});

/** A client that only reads. Each function returns the types of the effects, except for timers. */
function startReader() {
  const client = new SessionClient({ node: 'client', life: 1, replica: REPLICA, retryMs: 100 });
  const handle = (event: Parameters<typeof step>[1], now: number) =>
    step(client, event, { self: address('client'), now, choose: () => 0 })
      .map(({ type }) => type)
      .filter((type) => type === 'send' || type === 'output');
  const give = (message: SessionClientMessage, now: number) => handle({ type: 'message', from: REPLICA, message }, now);
  return {
    give,
    read: (id: number, now: number) =>
      give({ type: 'query', id, query: null, consistency: 'linearizable', timeoutMs: 5_000 }, now),
    retry: (now: number) => handle({ type: 'timer', timer: 'retry' }, now),
  };
}

test('a read refused as overloaded is retried while most of its timeout is left', () => {
  const { give, read, retry } = startReader();
  const refusal = { type: 'refused', of: 1, session: 0, reason: 'overloaded', definite: true } as const;
  read(1, 0);
  assert.deepEqual([give(refusal, 1), retry(100), give(refusal, 3_500)], [[], ['send'], ['output']]);
});

test('replies that were delayed by an election do not lengthen the retry timeout of later reads', () => {
  const { give, read, retry } = startReader();
  const ids = [1, 2, 3, 4];
  for (const id of ids) read(id, 0);
  give({ type: 'leaderFound', leader: REPLICA, round: 2 }, 1_500);
  for (const id of ids) assert.deepEqual(give({ type: 'readReply', id, reply: null }, 1_501), ['output']);
  read(5, 1_600);
  assert.deepEqual(retry(1_700), ['send']);
});

test('restartTimeouts resets the full timeout, but only for calls exempt from flow control', () => {
  const client = new SessionClient({ node: 'a', life: 1, replica: REPLICA, retryMs: 100 });
  const failedIds = (event: Parameters<typeof step>[1], now: number): unknown[] =>
    step(client, event, { self: address('a'), now, choose: () => 0 }).flatMap((effect) =>
      effect.type === 'output' ? (effect.output as { id: number }).id : [],
    );
  const give = (message: SessionClientMessage, now = 0) => failedIds({ type: 'message', from: REPLICA, message }, now);
  for (const [id, isExempt] of [false, true].entries()) {
    const call = { type: 'call', id, body: new Uint8Array(0), timeoutMs: 1_000, isExempt } as const;
    give(call);
  }
  give({ type: 'opened', nonce: '1-1', session: 7 });
  give({ type: 'restartTimeouts' }, 900);
  const failedAt = (nowMs: number) => failedIds({ type: 'timer', timer: 'retry' }, nowMs);
  assert.deepEqual([1_000, 1_899, 1_900].map(failedAt), [[0], [], [1]]);
});

test('an "overloaded" refusal of a cancelled write raises the measured reply time only if an earlier reply was slow too', () => {
  const client = new SessionClient({ node: 'client', life: 1, replica: REPLICA, retryMs: 100, isRouted: true });
  client.session = { type: 'open', session: 7 };
  const give = (message: SessionClientMessage, now: number) =>
    step(client, { type: 'message', from: REPLICA, message }, { self: address('client'), now, choose: () => 0 });
  give({ type: 'call', id: 1, body: new Uint8Array(0), timeoutMs: 3_000 }, 0);
  give({ type: 'cancel', id: 1 }, 1_000);
  const { window } = client.queue.lanes.write;
  const refusal = { type: 'refused', of: 1, session: 7, definite: false } as const;
  give({ ...refusal, reason: 'overloaded' }, 1_500);
  assert.equal(window.lastReply.ms, 0, 'the disks may have stalled');
  window.lastReply = { ms: window.givenUpMs, atMs: 1_500 };
  give({ ...refusal, reason: 'noLeader' }, 1_500);
  assert.equal(window.lastReply.ms, window.givenUpMs, 'a missing leader is no slow path');
  give({ ...refusal, reason: 'overloaded' }, 1_500);
  assert(window.lastReply.ms > window.givenUpMs);
});
