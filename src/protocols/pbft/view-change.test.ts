import assert from 'node:assert/strict';
import { test } from 'node:test';
import { certificate, Network, newView, prePrepare, type Sent, viewChange, vote, X, Y } from './network.fixture.ts';

function viewOf({ message }: Sent): number | null {
  return 'view' in message ? message.view : null;
}

test('replicas agree although prepares of the old view arrive after the view change began', () => {
  const network = new Network();
  network.receive('b', 'bob', { type: 'request', request: Y });
  network.receive('a', 'ann', { type: 'request', request: X });
  network.deliver(({ message }) => message.type === 'pre-prepare');
  for (const name of 'bcd') network.fire(name, 'impatient');
  network.deliver((sent) => sent.message.type === 'prepare' && viewOf(sent) === 0);
  network.deliver((sent) => sent.to === 'a' && sent.message.type === 'commit');
  network.deliver((sent) => sent.to !== 'a' && viewOf(sent) === 1);
  assert.deepEqual(network.executedFirst(), ['bob 1 y']);
});

test('a replica that has left a view neither prepares nor commits in it', () => {
  const network = new Network();
  const proposal = prePrepare(0, 1, X);
  network.receive('d', 'a', proposal);
  network.fire('d', 'impatient');
  for (const type of ['prepare', 'commit'] as const) {
    for (const from of 'abc') assert.deepEqual(network.receive('d', from, vote(type, from, proposal)), []);
  }
  assert.equal(network.replica('d').prepared.size, 0);
});

test('votes that arrive before their view begins count once it has begun', () => {
  const network = new Network();
  for (const type of ['prepare', 'commit'] as const) {
    for (const from of 'abc') assert.deepEqual(network.receive('d', from, vote(type, from, prePrepare(1, 1, X))), []);
  }
  network.receive('d', 'b', newView(1, [certificate(prePrepare(0, 1, X))]));
  assert.deepEqual(network.executedFirst(), ['ann 1 x']);
});

test('a prepare from the primary is not a second vote', () => {
  const network = new Network();
  const proposal = prePrepare(0, 1, X);
  for (const message of [proposal, vote('prepare', 'a', proposal)]) network.receive('d', 'a', message);
  assert.equal(network.replica('d').prepared.size, 0);
});

test('a primary begins its view with one set of view-change messages only', () => {
  const network = new Network();
  const changes = [viewChange(1, 'a'), viewChange(1, 'c'), viewChange(1, 'd'), viewChange(2, 'a'), viewChange(1, 'b')];
  const sent = changes.flatMap((change) => network.receive('b', change.from, change));
  assert.equal(sent.filter(({ type }) => type === 'new-view').length, 3);
});

test('a backup rejects a new view that its view-change messages do not justify', () => {
  const proof = certificate(prePrepare(0, 1, X));
  const forged = proof.prepares.map((each) => ({ ...vote('prepare', 'a', proof.prePrepare), from: each.from }));
  const invalid = {
    'another view': newView(1, [], { viewChanges: [...'abc'].map((from) => viewChange(2, from)) }),
    'too few senders': newView(1, [], { viewChanges: [...'abb'].map((from) => viewChange(1, from)) }),
    'a dropped request': newView(1, [proof], { prePrepares: [] }),
    'a replaced request': newView(1, [proof], { prePrepares: [prePrepare(1, 1, Y)] }),
    'forged prepares': newView(1, [{ ...proof, prepares: forged }]),
    'too few prepares': newView(1, [{ ...proof, prepares: proof.prepares.slice(1) }]),
    'prepares for another request': newView(1, [{ ...proof, prePrepare: prePrepare(0, 1, Y) }]),
    'a pre-prepare from a backup': newView(1, [certificate(prePrepare(0, 1, X, 'd'))]),
    'a certificate from the new view': newView(1, [certificate(prePrepare(1, 1, X))]),
  };
  const network = new Network();
  for (const [flaw, message] of Object.entries(invalid)) {
    network.receive('d', 'b', message);
    assert.equal(network.replica('d').view, 0, flaw);
  }
  network.receive('d', 'b', newView(1, [proof]));
  assert.equal(network.replica('d').view, 1);
});

test('a new view keeps the request from the highest view, fills gaps, and executes a request once', () => {
  const network = new Network();
  const proposals = [prePrepare(0, 1, Y), prePrepare(1, 1, X), prePrepare(0, 1, Y), prePrepare(0, 3, X)];
  for (const name of 'abcd') network.receive(name, 'c', newView(2, proposals.map(certificate)));
  network.deliver(() => true);
  assert.deepEqual(network.replica('d').executed, ['ann 1 x', 'null', 'null']);
});

test('half of six replicas are no quorum', () => {
  const network = new Network('abcdef');
  network.receive('a', 'ann', { type: 'request', request: X });
  network.deliver(({ to }) => 'abc'.includes(to));
  assert.deepEqual(network.executedFirst(), []);
  network.deliver(({ to }) => 'abcd'.includes(to));
  assert.deepEqual(network.executedFirst(), ['ann 1 x']);
});

test('a replica that alone suspects the primary waits in the next view without a timeout', () => {
  const network = new Network();
  network.receive('d', 'ann', { type: 'request', request: X });
  network.fire('d', 'impatient');
  network.deliver(({ message }) => message.type === 'view-change');
  assert.deepEqual(
    [...network.replicas.values()].map(({ view }) => view),
    [0, 0, 0, 1],
  );
  assert.equal(network.replica('d').timers.has('impatient'), false);
});

test('a stable checkpoint truncates the log, survives a restart, and brings a lagging replica up to date', () => {
  const network = new Network();
  for (const request of [X, Y]) network.receive('a', request.client, { type: 'request', request });
  network.deliver(({ to }) => to !== 'd');
  network.inFlight.length = 0;
  network.restart('b');
  assert.deepEqual([network.replica('b').lowWatermark, network.replica('b').log.size], [2, 0]);
  network.receive('d', 'a', { ...network.replica('b').stable, state: ['rum', 'rum'] });
  assert.deepEqual(network.replica('d').executed, []);
  network.fire('d', 'again');
  network.deliver(() => true);
  assert.deepEqual(network.replica('d').executed, ['ann 1 x', 'bob 1 y']);
});

test('a restarted replica does not vote for a second request with the same sequence number', () => {
  const network = new Network();
  network.receive('c', 'a', prePrepare(0, 1, X));
  network.restart('c');
  assert.deepEqual(network.receive('c', 'a', prePrepare(0, 1, Y)), []);
});
