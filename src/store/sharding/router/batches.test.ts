import assert from 'node:assert/strict';
import { test } from 'node:test';
import { processOf } from '../../../exports/kernel.ts';
import { membershipOf } from '../../../exports/protocols.ts';
import { FORMAT } from '../../../kernel/version.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { put, range, txn } from '../../machine/requests.ts';
import { ByHand, commandsIn } from '../by-hand.fixture.ts';
import { NODES } from '../cluster.fixture.ts';
import { ROUTER } from '../map.ts';

const LEFT = 2;
const set = (key, value = '') => put(bytes(key), bytes(value));
const many = (count, make) => Array.from({ length: count }, (_, index) => make(index));

/** Creates a store. `messages` collects the commands of each message that reaches a group. */
function storeOf(options = {}) {
  const store = new ByHand({ initial: { ...membershipOf(NODES), format: FORMAT }, ...options });
  store.call(txn([], [set('b'), set('y')]));
  store.wait(20);
  const messages = [];
  store.holdAll(({ to, message }) => {
    if (processOf(to).startsWith('group/') && commandsIn(message).length > 0) messages.push(commandsIn(message));
    return false;
  });
  const begin = (request, timeoutMs) => store.begin({ type: 'request', request, principal: TRUSTED }, 'a', timeoutMs);
  const callAll = (requests) => requests.map((request) => begin(request)).map((id) => store.reply(id));
  const versionOf = (key) => store.call(range(bytes(key))).kvs[0]?.version ?? 0;
  return { store, messages, begin, callAll, versionOf };
}

test('concurrent puts take one message per shard, and each gets its own revision', () => {
  const { store, messages, callAll } = storeOf();
  const keys = many(100, (n) => `${n % 2 === 0 ? 'a' : 'x'}${n}`);
  const revisions = callAll(keys.map((key) => set(key))).map(({ revision }) => revision);
  assert.deepEqual(
    messages.map(({ length }) => length),
    [50, 50],
  );
  assert.equal(new Set(revisions).size, 100);
  assert.deepEqual(
    keys.map((key) => store.call(range(bytes(key))).kvs[0].modRevision),
    revisions,
  );
});

test('concurrent transactions take a total of three messages per shard', () => {
  const { store, messages, callAll } = storeOf();
  callAll(many(50, (n) => txn([], [set(`a${n}`), set(`x${n}`)])));
  store.wait(100);
  assert.equal(messages.length, 6);
  assert.equal(messages.flat().length, 300);
});

test('a command batch is limited by the number and the total size of its commands', () => {
  const { messages, callAll } = storeOf();
  callAll(many(300, (n) => set(`a${n}`)));
  callAll(many(3, (n) => set(`a${n}`, 'v'.repeat(100_000))));
  assert.deepEqual(
    messages.map(({ length }) => length).sort((a, b) => a - b),
    [1, 2, 45, 255],
  );
});

test('each response in a batch has the keys as they were at its own revision', () => {
  const { callAll } = storeOf({ limits: { keysPerStep: 1 } });
  const responses = callAll(many(4, (n) => txn([], [set('a', `${n}`), set(`c${n}`), range(bytes('a'))])));
  assert.deepEqual(
    responses.map(({ responses: [, , read] }) => read.kvs[0].value),
    many(4, (n) => bytes(`${n}`)),
  );
});

test('a batch whose reply is lost is resent as one message, and executed once', () => {
  const { store, messages, begin, versionOf } = storeOf();
  const replies = store.holdAll(({ to, message }) => processOf(to) === ROUTER && message.type === 'reply');
  const ids = many(10, () => begin(set('a')));
  store.until(() => replies.held.length > 0);
  replies.lose();
  for (const id of ids) store.reply(id);
  assert.deepEqual(
    messages.map(({ length }) => length),
    [10, 10],
  );
  assert.equal(versionOf('a'), 10);
});

test('a command that has timed out is left out when its batch is resent', () => {
  const { store, begin, versionOf } = storeOf();
  const writes = store.hold(LEFT, 'write');
  const [impatient, patient] = [begin(set('a'), 60), begin(set('c'))];
  assert.equal(store.outcome(impatient).type, 'unknownOutcome');
  writes.lose();
  store.reply(patient);
  assert.deepEqual([versionOf('a'), versionOf('c')], [0, 1]);
});

test('a command that is cancelled before its batch is sent is never sent', () => {
  const { store, messages, begin } = storeOf();
  store.simulation.deliver('a', ROUTER, { type: 'cancel', id: begin(set('a')) });
  store.wait(1_000);
  assert.deepEqual(messages, []);
});

test("a batch is executed once if its group's leader is cut off after receiving it", () => {
  const { store, messages, begin, versionOf } = storeOf();
  const ids = many(10, () => begin(set('a')));
  store.until(() => messages.length > 0);
  store.isolate(LEFT, store.leaderOf(LEFT));
  const local = store.holdAll(({ message }) => message.type === 'numbered');
  store.wait(1_000);
  local.release();
  for (const id of ids) store.reply(id);
  assert.equal(versionOf('a'), 10);
});
