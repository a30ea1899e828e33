import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, processOf } from '../../../kernel/address.ts';
import { MEMORY_MS, SMALL_BYTES } from '../../../replication/flow-control/send-window.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { put, range, txn } from '../../machine/requests.ts';
import { ByHand, typeOf } from '../by-hand.fixture.ts';
import { ROUTER, replicaName } from '../map.ts';

const [LOW, HIGH] = [2, 3];
const set = (key) => put(bytes(key), bytes('v'));
const BOTH = txn([], [set('b'), set('x')]);
/** Far less than the recovery timeout. */
const SOON_MS = 100;

const holdCommits = (store) => store.holdAll(({ message }) => typeOf(message) === 'commit');

/** Waits briefly, and counts the writes in all send windows of a router. */
function countPlaces(store) {
  store.wait(SOON_MS);
  const { queues } = store.simulation.process(address('a', ROUTER)).backlog;
  return queues.values().reduce((count, { writeBytes }) => count + writeBytes / SMALL_BYTES, 0);
}

function releaseLate(store, prepares) {
  store.wait(store.simulation.process(address('a', ROUTER)).limits.recoveryTimeoutMs);
  prepares.release();
}

function callSlowly(store, request) {
  const prepares = store.hold(HIGH, 'prepare');
  const response = store.ask(request);
  releaseLate(store, prepares);
  assert.equal(response().type, 'txn');
}

test("a fast transaction stops counting against the router's in-flight limit at its response, before its commits arrive", () => {
  const store = new ByHand({});
  holdCommits(store);
  store.call(BOTH);
  assert.equal(countPlaces(store), 0);
});

test("a transaction with a slow prepare also stops counting against the router's in-flight limit at its response", () => {
  const store = new ByHand({});
  holdCommits(store);
  callSlowly(store, BOTH);
  assert.equal(countPlaces(store), 0);
});

test("a slow transaction whose caller has cancelled counts against the router's in-flight limit until it is decided", () => {
  const store = new ByHand({});
  const prepares = store.hold(HIGH, 'prepare');
  holdCommits(store);
  const id = store.begin({ type: 'request', request: BOTH, principal: TRUSTED }, 'a');
  store.wait(SOON_MS);
  store.simulation.deliver('a', ROUTER, { type: 'cancel', id });
  assert.equal(countPlaces(store), 1);
  releaseLate(store, prepares);
  assert.equal(countPlaces(store), 0);
});

test("a committed transaction counts against the router's in-flight limit until the reads for its response finish", () => {
  const store = new ByHand({});
  store.call(set('c'));
  const prepares = store.hold(HIGH, 'prepare');
  store.hold(HIGH, 'commit');
  const response = store.ask(txn([], [set('b'), set('x'), range(bytes('c'))]));
  const queries = store.holdAll(({ to, message }) => processOf(to) === replicaName(LOW) && message.type === 'consult');
  releaseLate(store, prepares);
  assert.equal(countPlaces(store), 1);
  queries.release();
  assert.equal(response().type, 'txn');
  assert.equal(countPlaces(store), 0);
});

test("a transaction does not count against the router's in-flight limit while it waits to retry after a lock conflict", () => {
  const store = new ByHand({});
  const commits = store.hold(LOW, 'commit');
  store.call(BOTH, 'b');
  store.call(set('z')); // makes the next transaction younger, so that it is refused
  const drops = store.hold(HIGH, 'drop', 'a');
  const response = store.ask(txn([], [set('b'), set('y')]));
  assert(drops.held.length > 0);
  assert.equal(countPlaces(store), 0);
  for (const hold of [drops, commits]) hold.release();
  assert.equal(response().type, 'txn');
  assert.equal(countPlaces(store), 0);
});

test("a transaction's commit that is delayed for over ten seconds does not lower the in-flight count of a later transaction", () => {
  const store = new ByHand({});
  const commits = store.hold(HIGH, 'commit', 'a');
  callSlowly(store, BOTH);
  store.wait(MEMORY_MS + 1_000);
  store.hold(LOW, 'prepare');
  store.ask(txn([], [set('c'), set('y')]));
  commits.release();
  assert.equal(countPlaces(store), 1);
});

test('the retry of an executed transaction leaves nothing counted as in flight, and its latency is not measured', () => {
  const store = new ByHand({});
  const requestId = { client: '7', sequence: 1, acknowledged: 0 };
  for (const node of ['b', 'a']) store.ask(BOTH, node, requestId)();
  assert.equal(countPlaces(store), 0);
  const { queues } = store.simulation.process(address('a', ROUTER)).backlog;
  assert.equal(queues.get(`${LOW},${HIGH}`).lanes.write.window.responseMs, null);
});
