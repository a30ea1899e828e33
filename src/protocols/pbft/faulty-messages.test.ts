import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, hashHex, step } from '../../exports/kernel.ts';
import { Client } from './client.ts';
import { digestOf, sign, signRequest } from './messages.ts';
import { certificate, Network, newView, prePrepare, viewChange, vote, X, Y } from './network.fixture.ts';

const unsigned = ({ signature: _, ...message }) => message;
const checkpoint = (from, sequence, state) => sign(from, { type: 'checkpoint', sequence, digest: hashHex(state) });
const ownRequest = (number) => ({ client: address('a'), number, text: 'rum' });

/** Asserts that each message leaves the replica d as it is. */
function assertIgnored(network: Network, messages: Record<string, unknown>): void {
  const before = structuredClone({ ...network.replica('d') });
  for (const [flaw, message] of Object.entries(messages)) {
    assert.deepEqual(network.receive('d', 'a', message), [], flaw);
    assert.deepEqual({ ...network.replica('d') }, before, flaw);
  }
}

/** Lets the faulty primary a order a request at the three backups. */
function order(network: Network, sequence: number, request, backups = 'bcd'): void {
  const proposal = prePrepare(0, sequence, request);
  for (const name of backups) {
    for (const message of [proposal, vote('commit', 'a', proposal)]) network.receive(name, 'a', message);
  }
  network.deliver(({ to }) => backups.includes(to));
}

test('a message without a signature is ignored', () => {
  const proposal = prePrepare(0, 1, X);
  assertIgnored(new Network(), {
    prePrepare: unsigned(proposal),
    prepare: unsigned(vote('prepare', 'b', proposal)),
    commit: unsigned(vote('commit', 'b', proposal)),
    checkpoint: unsigned(checkpoint('b', 2, [])),
    viewChange: unsigned(viewChange(1, 'b')),
    newView: unsigned(newView(1)),
  });
});

test('views and sequence numbers are whole numbers', () => {
  assertIgnored(new Network(), {
    sequence: prePrepare(0, 1.5, X),
    vote: vote('commit', 'a', prePrepare(0, 1.5, X)),
    view: viewChange(0.5, 'a'),
  });
});

test('a signed message of another type is no part of a proof', () => {
  const proposal = prePrepare(0, 1, X);
  const proof = certificate(proposal);
  const votes = [...'abc'].map((from) => vote('commit', from, prePrepare(1, 1, X)));
  const mistyped = sign('b', { type: 'commit', view: 1, sequence: 1, request: X });
  assertIgnored(new Network(), {
    'a vote as a pre-prepare': viewChange(1, 'a', [{ ...proof, prePrepare: vote('prepare', 'a', proposal) }]),
    'votes as view changes': sign('b', { type: 'new-view', view: 1, viewChanges: votes, prePrepares: [] }),
    'a vote as a new pre-prepare': newView(1, [proof], { prePrepares: [mistyped] }),
  });
});

test('a request needs the signature of its client', () => {
  const network = new Network('abcd', { clients: [X.client, Y.client] });
  const forged = { ...signRequest(X), text: 'rum' };
  assertIgnored(network, {
    unsigned: { type: 'request', request: X },
    changed: { type: 'request', request: forged },
    unknown: { type: 'request', request: signRequest({ ...X, client: 'zed' }) },
    proposed: prePrepare(0, 1, forged),
    certified: viewChange(1, 'a', [certificate(prePrepare(0, 1, X))]),
  });
  order(network, 1, signRequest(X));
  assert.deepEqual(network.executedFirst(), ['ann 1 x']);
});

test("one replica's checkpoints for two sequence numbers are not two votes", () => {
  const network = new Network();
  for (const [index, request] of [X, Y].entries()) {
    const proposal = prePrepare(0, index + 1, request);
    const votes = [vote('prepare', 'b', proposal), vote('commit', 'a', proposal), vote('commit', 'b', proposal)];
    for (const message of [proposal, ...votes]) network.receive('d', 'a', message);
  }
  for (const sequence of [2, 4]) network.receive('d', 'a', checkpoint('a', sequence, [X, Y].map(digestOf)));
  assert.deepEqual([network.replica('d').executed.length, network.replica('d').lowWatermark], [2, 0]);
});

test('a replayed vote does not displace a vote for a later view', () => {
  const network = new Network();
  network.receive('d', 'c', vote('prepare', 'c', prePrepare(1, 1, X)));
  assertIgnored(network, { replayed: vote('prepare', 'c', prePrepare(0, 1, X)) });
});

test('a client counts only the replies of replicas', () => {
  const client = new Client([...'abcd'], ['tea']);
  for (const from of ['a', 'bob']) {
    const message = { type: 'reply', view: 0, number: 1, result: 'rum' };
    step(client, { type: 'message', from, message }, { self: address('ann'), now: 0, choose: () => 0 });
  }
  assert.deepEqual(client.results, []);
});

test('only the execution of the oldest waiting request restarts the view-change timer', () => {
  const network = new Network();
  for (const request of [X, Y]) network.receive('d', request.client, { type: 'request', request });
  for (const number of [1, 2, 3]) order(network, number, ownRequest(number));
  assert.deepEqual([network.replica('d').executed.length, network.timerStarts.get('d')], [3, 1]);
  order(network, 4, X);
  assert.equal(network.timerStarts.get('d'), 2);
});

test('a state transfer restarts the timer only if it contains the oldest waiting request', () => {
  const network = new Network();
  for (const request of [X, Y]) network.receive('d', request.client, { type: 'request', request });
  const state = ['a 1 rum', 'a 2 rum', digestOf(X), 'a 3 rum'];
  const starts = [state.slice(0, 2), state].map((each) => {
    const proof = [...'abc'].map((from) => checkpoint(from, each.length, each));
    network.receive('d', 'a', { type: 'stable-checkpoint', state: each, proof });
    return network.timerStarts.get('d');
  });
  assert.deepEqual(starts, [1, 2]);
});

test('a request that a faulty replica shows only to backups reaches the correct primary', () => {
  const network = new Network();
  for (const name of 'cd') network.receive(name, 'b', { type: 'request', request: X });
  for (const name of 'cd') network.fire(name, 'again');
  network.deliver(({ to }) => to !== 'b');
  assert.deepEqual(network.executedFirst(), ['ann 1 x']);
});
