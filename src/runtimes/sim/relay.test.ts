import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Address, address, type NodeId, Process } from '../../exports/kernel.ts';
import { linksBetween } from './faults.ts';
import type { SimulationOptions } from './options.ts';
import { Simulation } from './simulation.ts';

type Message = { readonly type: 'start'; readonly to: NodeId } | { readonly type: 'note'; readonly number: number };

/** Sends a numbered note every 50 ms, and never replies. */
class Sender extends Process<Message, NodeId> {
  readonly received: number[] = [];
  sent = 0;

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'start') this.onTimer(message.to);
    else this.received.push(message.number);
  }

  override onTimer(to: NodeId): void {
    this.sent += 1;
    this.send(address(to), { type: 'note', number: this.sent });
    this.setTimer(to, 50);
  }
}

function cluster(nodes: string, flows: readonly string[], options: Partial<SimulationOptions> = {}) {
  const definition = Object.assign(() => new Sender(), { relays: true });
  const simulation = new Simulation({
    seed: 1,
    nodes: new Map([...nodes].map((node) => [node, definition])),
    ...options,
  });
  for (const [from = '', to = ''] of flows) simulation.deliver(from, '', { type: 'start', to });
  const received = (node: NodeId) => (simulation.process(address(node)) as Sender).received;
  /** Runs for a time, and returns the number of notes that the node has received meanwhile. */
  const run = (ms: number, node = 'b'): number => {
    const before = received(node).length;
    simulation.run({ untilMs: simulation.nowMs + ms });
    return received(node).length - before;
  };
  simulation.run({ untilMs: 1_000 });
  return { simulation, received, run };
}

test('messages go around a cut link within 1.5 s, once each, and return to the link when it heals', () => {
  const { simulation, received, run } = cluster('abc', ['ab', 'ba']);
  simulation.partition([['a', 'b']]);
  run(1_500);
  assert.equal(run(60_000), 1_200);
  simulation.heal();
  run(1_000);
  const { relayed } = simulation.relayStatistics;
  assert.equal(run(5_000), 100);
  assert.equal(simulation.relayStatistics.relayed, relayed);
  assert.equal(new Set(received('b')).size, received('b').length);
});

test('another relay takes over from one that crashes', () => {
  for (const relay of 'cd') {
    const { simulation, run } = cluster('abcd', ['ab']);
    simulation.partition(linksBetween(['a'], ['b']));
    run(2_000);
    simulation.crash(relay);
    run(1_500);
    assert.equal(run(1_000), 20);
  }
});

test('a route extends the route of a neighbour', () => {
  const { simulation, run } = cluster('abcd', ['ab', 'cb']);
  simulation.partition([...linksBetween(['a'], ['b', 'd']), ...linksBetween(['c'], ['b'])]); // leaves a - c - d - b
  run(3_000);
  assert.equal(run(1_000), 40);
});

test('a healthy link costs at most five probes a second, and an unused link none', () => {
  assert.equal(cluster('abc', []).simulation.relayStatistics.probes, 0);
  const { simulation, run } = cluster('abc', ['ab']);
  run(9_000);
  assert(simulation.relayStatistics.probes <= 50, `${simulation.relayStatistics.probes} probes`);
  assert.equal(simulation.relayStatistics.relayed, 0);
});

test('nothing is relayed to a node that is down, and it is found when it restarts behind a cut', () => {
  const { simulation, run } = cluster('abcdefgh', ['ab']);
  simulation.crash('b');
  simulation.partition(linksBetween(['a'], ['b']));
  simulation.run({ untilMs: 10_000 });
  const { probes } = simulation.relayStatistics;
  simulation.run({ untilMs: 20_000 });
  assert(simulation.relayStatistics.probes - probes <= 77 && simulation.relayStatistics.relayed === 0);
  simulation.restart('b');
  run(1_200);
  assert.equal(run(1_000), 20);
});

test('random loss is rarely mistaken for a cut', () => {
  const { simulation, run } = cluster('abc', ['ab'], { network: { loss: 0.2 } });
  const received = run(200_000);
  assert(simulation.relayStatistics.relayed < received / 50, `${simulation.relayStatistics.relayed} of ${received}`);
});
