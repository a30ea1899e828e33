import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random, step } from '../../exports/kernel.ts';
import { Simulation } from '../../exports/sim.ts';
import { violatedWith } from '../assumptions.suite.ts';
import { checked, showsItself } from '../entry.suite.ts';
import { violatedInSim } from '../simulated.fixture.ts';
import { nodeNames } from '../sizing.ts';
import { larger, nodes, overlay, picture } from './index.ts';
import * as mistake from './mistake.ts';
import { Peer } from './peer.ts';
import { checkedOverlay } from './size.ts';

showsItself('unstructured-overlay', {
  states: 2_757,
  mistake: { violates: 'floodDoesNotMultiply', steps: 6 },
  breaksUnder: null,
});

const OPTIONS = { viewSize: 10, shuffleLength: 1, items: [], searches: [], shuffleCount: 0, delayMsMax: 1 };

/**
 * Runs one search on a fixed graph, in rounds. Returns the number of queries at each hop, and whether there was a hit.
 * @param contactsOf  returns the neighbours of a peer
 */
function search(contactsOf, { origin = '0', holders = [], random = new Random(1), Kind = Peer, ...wanted }) {
  const peers = new Map();
  const sent = (self, event) => {
    const items = holders.includes(self) ? ['x'] : [];
    const searches = self === origin ? [{ item: 'x', ...wanted }] : [];
    if (!peers.has(self)) peers.set(self, new Kind({ ...OPTIONS, contacts: contactsOf(self), items, searches }, 1));
    const effects = step(peers.get(self), event, { self, now: 0, choose: (count) => random.integer(count) });
    return effects.filter(({ type }) => type === 'send').map(({ to, message }) => ({ from: self, to, message }));
  };
  const queriesByHop = [];
  for (let inFlight = sent(origin, { type: 'start' }); inFlight.length > 0;) {
    const queries = inFlight.filter(({ message }) => message.type !== 'hit');
    if (queries.length > 0) queriesByHop.push(queries.length);
    inFlight = inFlight.flatMap(({ from, to, message }) => sent(to, { type: 'message', from, message }));
  }
  return { queriesByHop, isFound: peers.get(origin).results[0] !== null };
}

const numbers = (count) => Array.from({ length: count }, (_, index) => String(index));
const sum = (values) => values.reduce((total, value) => total + value, 0);
const completeGraph = (count) => (peer) => numbers(count).filter((other) => other !== peer);

// Van Steen and Tanenbaum, "Distributed Systems", on unstructured peer-to-peer systems. Their example is d = 10, k = 4.
test('hop k of a flood reaches d(d - 1)^(k - 1) peers, if each has d neighbours and no paths meet', () => {
  const tree = (peer) =>
    peer === '0'
      ? numbers(10).map((child) => peer + child)
      : [peer.slice(0, -1), ...numbers(9).map((child) => peer + child)];
  assert.deepEqual(search(tree, { method: 'flood', ttl: 4 }).queriesByHop, [10, 90, 810, 7290]);
});

test('a flood over m two-way links costs 2m - (n - 1) messages, and grows exponentially with the mistake', () => {
  const cost = (ttl, Kind) => sum(search(completeGraph(6), { method: 'flood', ttl, Kind }).queriesByHop);
  assert.deepEqual([cost(2, Peer), cost(5, Peer)], [2 * 15 - 5, 2 * 15 - 5]);
  assert.equal(cost(5, mistake.nodes.a({ life: 1 }).constructor), 5 + 20 + 80 + 320 + 1280);
});

function simulate(peers, untilMs, options = {}) {
  const simulation = new Simulation({ seed: 1, nodes: new Map(Object.entries(peers)), ...options });
  simulation.run({ untilMs });
  return simulation;
}

const NAMES = nodeNames(100);
/** About 25 shuffles per peer, starting from a ring. */
const SHUFFLED = simulate(overlay(NAMES), 19_000);
const shuffledView = (peer) => SHUFFLED.process(peer).view.neighbours;

// The same section of van Steen and Tanenbaum derives S ≈ N/r, which assumes that every probe is a uniform sample.
test('a random walk probes about n/r peers to find one of r replicas', () => {
  const random = new Random(7);
  for (const replicaCount of [5, 20]) {
    const probes = Array.from({ length: 300 }, () => {
      const chosen = new Set();
      while (chosen.size <= replicaCount) chosen.add(random.pick(NAMES));
      const [origin, ...holders] = chosen;
      const { queriesByHop, isFound } = search(shuffledView, { method: 'walk', ttl: 10_000, origin, holders, random });
      assert.ok(isFound);
      return queriesByHop.length;
    });
    const ratio = sum(probes) / probes.length / (NAMES.length / replicaCount);
    assert.ok(ratio > 0.85 && ratio < 1.3, `${ratio} times n/r, for r = ${replicaCount}`);
  }
});

test('shuffles turn a ring into a graph that a flood crosses in a few hops, and every peer stays known', () => {
  const initialView = (peer) => SHUFFLED.process(peer).view.options.contacts;
  const isFound = (view, holder) => search(view, { method: 'flood', ttl: 4, origin: 'a', holders: [holder] }).isFound;
  const others = NAMES.slice(1).filter((_, index) => index % 10 === 0);
  assert.equal(others.filter((holder) => isFound(initialView, holder)).length, 4);
  assert.ok(others.every((holder) => isFound(shuffledView, holder)));
  assert.equal(new Set(NAMES.flatMap(shuffledView)).size, NAMES.length);
});

test('a flood can miss a peer within its TTL, if a copy that took a longer path arrives first', async () => {
  const { violations, goals } = await checked('unstructured-overlay/checks/slow-shortcut');
  assert.deepEqual(violations, []);
  assert.ok(goals.aSearchGivesUp);
});

test('searches succeed at round trips of 500 ms, and at slower ones with a higher delayMsMax', () => {
  const resultAt = (delayMs, options) => {
    const network = { latency: { minMs: delayMs, meanMs: delayMs, maxMs: delayMs } };
    const peers = checkedOverlay(7, { shuffleCounts: {}, ...options });
    return simulate(peers, 60_000, { network }).process('a').results[0];
  };
  const found = { type: 'found', holder: 'g', hops: 3 };
  assert.deepEqual(
    [resultAt(250), resultAt(2_000), resultAt(2_000, { delayMsMax: 2_000 })],
    [found, { type: 'given up' }, found],
  );
});

test('a peer that withholds a hit fails the check', async () => {
  class Withholding extends Peer {
    send(to, message) {
      if (message.type !== 'hit' || to !== 'a') super.send(to, message);
    }
  }
  const changed = checkedOverlay(5, { make: (...given) => new Withholding(...given) });
  assert.equal(await violatedWith('unstructured-overlay/checks/no-faults', { nodes: changed }), 'floodFindsWhatItMust');
});

test('a flood that fails because of a fault is no violation', async () => {
  for (const budgets of [{ drops: 1 }, { crashes: 1 }, { partitions: 1 }]) {
    const peers = checkedOverlay(4, { shuffleCounts: {}, contacts: { a: ['b'], b: ['d'] } });
    assert.equal(await violatedWith('unstructured-overlay', { nodes: peers, budgets }), null);
  }
});

test('a peer that never gives up fails both check and sim', async () => {
  const patient = (peers) => ({
    ...peers,
    b: (boot) => Object.setPrototypeOf(peers.b(boot), Patient.prototype),
  });
  class Patient extends Peer {
    endSearch(index, result) {
      if (result.type === 'found') super.endSearch(index, result);
    }
  }
  assert.equal(await violatedWith('unstructured-overlay', { nodes: patient(nodes) }), 'everySearchEnds');
  const scenario = { ...larger.scenario, healsWithinMs: 10_000 };
  assert.equal(violatedInSim({ ...larger, scenario, nodes: patient(larger.nodes) }, 1), 'everySearchEnds');
});

test('the picture has every peer, and marks a flood that was forwarded twice', () => {
  const errorsOf = ({ captions }) => captions.filter(({ color }) => color === 'red').map(({ text }) => text);
  const correct = picture(simulate(checkedOverlay(12), 100));
  for (const name of nodeNames(12)) assert.ok(correct.shapes.some(({ text }) => text === name));
  assert.deepEqual(errorsOf(correct), []);
  assert.match(errorsOf(picture(simulate(mistake.nodes, 100))).join(), /has forwarded the flood of a more than once/);
});

test("the entry's own specification catches the mistake too", async () => {
  assert.equal(await violatedWith('unstructured-overlay', { nodes: mistake.nodes }), 'floodIsForwardedOnce');
});

test('an impossible overlay is rejected', () => {
  assert.throws(() => overlay(['a']), /number of peers/);
  const rejects = (pattern, options) => assert.throws(() => overlay([...'abc'], options), pattern);
  rejects(/entries in a view/, { viewSize: 0 });
  rejects(/at most viewSize, which is 2: got 3/, { shuffleLength: 3 });
  rejects(/only peers of the overlay: got 'd'/, { items: { d: ['x'] } });
  rejects(/contacts of a must be at most 2 other peers/, { contacts: { a: ['a'] } });
  rejects(/hops in a TTL/, { searches: { a: [{ item: 'x', method: 'walk', ttl: 0 }] } });
  rejects(/'flood' or 'walk': got 'random'/, { searches: { a: [{ item: 'x', method: 'random', ttl: 1 }] } });
  rejects(/before a search/, { searches: { a: [{ item: 'x', method: 'walk', ttl: 1, afterMs: -1 }] } });
});
