import assert from 'node:assert/strict';
import { test } from 'node:test';
import { notExecuted, OverloadedError } from '../../api/calls/errors.ts';
import { QUEUE_STREAMS_MAX } from '../../api/calls/native-messages.ts';
import { COMPLETION, HELLO, MAIL, PONG } from '../../api/calls/queue-wire.fixture.ts';
import { encodeToWorker, QUEUE_MESSAGE_BYTES_MAX } from '../../api/calls/queue-wire.ts';
import { MESSAGES } from '../../api/refusal.ts';
import { isFatal, isOutcomeUnknown } from '../../recipes/queue/worker/worker-errors.ts';
import { AnswerGoneError, ClosedError, RefusedError, UnknownOutcomeError } from '../kv/errors.ts';
import { isUnanswered } from '../kv/outage-errors.ts';
import { StoppedError } from '../kv/stopped.ts';
import { AVOID_MS } from './queue-placement.ts';
import { QueueStreams, STAY_MS } from './queue-streams.ts';

/** Creates a client of the members a, b and c on a manual clock. All members initially report b as the leader. */
function createClient(shared = {}) {
  const sent = [];
  const channels = new Map(['a', 'b', 'c'].map((to) => [to, { send: (message) => sent.push({ to, message }) }]));
  const links = { protocol: 'native', renewals: 0, renew: () => false, channelTo: (to) => channels.get(to) ?? null };
  const timers = new Set();
  const clock = {
    nowMs: 0,
    now: () => clock.nowMs,
    after(_, call) {
      timers.add(call);
      return () => timers.delete(call);
    },
  };
  const streams = new QueueStreams(links, clock);
  const view = (from, fields = {}) =>
    streams.onView(from, { leader: 'b', round: 1, isGrown: false, servesQueues: true, ...shared, ...fields });
  const pass = (ms) => {
    clock.nowMs += ms;
    for (const call of timers) if (timers.delete(call)) call();
  };
  const disconnect = (member) => {
    const channel = channels.get(member);
    channels.delete(member);
    streams.onClosed(channel);
    links.reachable = [...channels.keys()];
    streams.onLinksChanged();
  };
  const open = (hello = HELLO) => {
    const heard = [];
    const before = sent.length;
    const stream = streams.open(MAIL, hello, (message) => heard.push(message));
    const { to, message: [, id] = [] } = sent[before] ?? {};
    return stream && { ...stream, to, id, heard, receive: (message) => streams.receive(id, encodeToWorker(message)) };
  };
  for (const member of channels.keys()) view(member);
  return { links, sent, view, pass, disconnect, open };
}

const MOVED = [{ type: 'end', error: null }];

test("a worker's stream connects to the leader, moves to a newer leader, and ignores reports of the old one", () => {
  const { open, view, sent } = createClient();
  const first = open();
  assert.equal(first.to, 'b');
  view('c', { leader: 'c', round: 2 });
  assert.deepEqual([first.heard, sent.at(-1)], [MOVED, { to: 'b', message: ['closeQueue', first.id] }]);
  const second = open();
  view('b');
  first.receive({ type: 'ping' });
  assert.deepEqual([second.to, second.heard, first.heard], ['c', [], MOVED]);
});

test('a stream stays on a follower while the leader is unreachable or runs release 0.10', () => {
  for (const hide of [({ disconnect }) => disconnect('b'), ({ view }) => view('b', { servesQueues: undefined })]) {
    const client = createClient();
    hide(client);
    const stream = client.open();
    client.pass(AVOID_MS);
    client.view('a');
    assert.deepEqual([stream.to, stream.heard], ['a', []]);
  }
});

test('a stream leaves a leaderless member only if another member has a leader', () => {
  const { open, view } = createClient();
  const stream = open();
  for (const member of ['a', 'c', 'b']) view(member, { leader: null });
  assert.deepEqual(stream.heard, []);
  view('a', { leader: 'd', round: 2 });
  assert.deepEqual([stream.heard, open().to], [MOVED, 'a']);
});

test('a member is avoided for a while after a stream to it fails with an unknown outcome', () => {
  const { open, view, pass } = createClient();
  open().receive({ type: 'end', error: new UnknownOutcomeError() });
  const stream = open();
  pass(AVOID_MS - 1);
  view('b');
  assert.deepEqual([stream.to, stream.heard], ['a', []]);
  pass(1);
  view('b');
  assert.deepEqual([stream.heard, open().to], [MOVED, 'b']);
});

test('if streams fail at every member, the members are tried in turn', () => {
  const { open, pass } = createClient();
  const tried = Array.from({ length: 5 }, () => {
    const stream = open();
    stream.receive({ type: 'end', error: notExecuted('no leader') });
    pass(1);
    return stream.to;
  });
  assert.deepEqual(tried, ['b', 'a', 'c', 'b', 'a']);
});

test("in a sharded store a stream moves to its shard's leader, but not back and forth", () => {
  const { open, view, pass } = createClient({ isGrown: true });
  const first = open();
  first.receive({ type: 'shardLeader', member: 'c' });
  const second = open();
  second.receive({ type: 'shardLeader', member: 'a' });
  pass(STAY_MS - 1);
  view('b');
  assert.deepEqual([first.heard, second.to, second.heard], [MOVED, 'c', []]);
  pass(1);
  view('b');
  assert.deepEqual([second.heard, open().to], [MOVED, 'a']);
});

test('no stream opens to etcd or release 0.10, for an oversized hello, or beyond the stream limit', () => {
  const { open, links, sent } = createClient();
  assert.equal(open({ ...HELLO, running: [{ id: 'x'.repeat(QUEUE_MESSAGE_BYTES_MAX), aloneMs: 0 }] }), null);
  links.protocol = 'grpc';
  assert.deepEqual([open(), sent], [null, []]);
  links.protocol = 'native';
  const streams = Array.from({ length: QUEUE_STREAMS_MAX }, () => open());
  assert.equal(open(), null);
  streams[0].close();
  assert.notEqual(open(), null);
  const old = createClient({ servesQueues: undefined });
  assert.deepEqual([old.open(), old.sent], [null, []]);
});

test('a lost connection closes its streams, and new streams fail until it reconnects', () => {
  const { open, disconnect, pass } = createClient();
  const first = open();
  disconnect('a');
  assert.deepEqual(first.heard, []);
  for (const member of ['b', 'c']) disconnect(member);
  const second = open();
  assert.deepEqual(second.heard, []);
  pass(0);
  for (const { heard } of [first, second])
    assert.deepEqual(
      heard.map(({ type, error }) => [type, isUnanswered(error)]),
      [['end', true]],
    );
});

test('a message that is too large for a frame ends its stream, and no later message overtakes it', () => {
  const { open, sent, pass } = createClient();
  const stream = open();
  stream.send({ ...PONG, completions: [{ ...COMPLETION, outcome: 'x'.repeat(QUEUE_MESSAGE_BYTES_MAX) }] });
  stream.send(PONG);
  assert.deepEqual([sent.map(({ message }) => message[0]), stream.heard], [['openQueue', 'closeQueue'], []]);
  pass(0);
  assert.deepEqual(stream.heard, MOVED);
});

test("a dispatcher's errors reach the worker with their class and code, but a member's shutdown does not stop the worker", () => {
  const stream = createClient().open();
  const transmit = (error) => {
    stream.receive({ type: 'error', error });
    return stream.heard.at(-1).error;
  };
  const refusals = ['noSpace', 'requestTooLarge', 'permissionDenied', 'leaseNotFound'].map(
    (code) => new RefusedError(code, MESSAGES[code]),
  );
  const describe = (error) => [error.name, error.code, error.message];
  for (const error of [...refusals, new OverloadedError('busy'), new UnknownOutcomeError('late'), new Error('a bug')])
    assert.deepEqual(describe(transmit(error)), describe(error));
  assert(isOutcomeUnknown(transmit(new AnswerGoneError(5, 'compacted'))));
  for (const error of [new ClosedError('closed'), new StoppedError(new Error('disk'))].map(transmit))
    assert(isUnanswered(error) && !isFatal(error));
});

test('an auth error that a new login can fix is not passed to the worker', () => {
  const { open, links } = createClient();
  links.renew = (code) => code === 'noUser';
  const [stale, denied] = [open(), open()];
  stale.receive({ type: 'end', error: new RefusedError('noUser', '') });
  denied.receive({ type: 'end', error: new RefusedError('permissionDenied', '') });
  assert.deepEqual([stale.heard, isFatal(denied.heard[0].error)], [MOVED, true]);
});
