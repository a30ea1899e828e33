import { address, type NodeId } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount, requireNames } from '../bounds.ts';
import { type About, ALL_BUT_CRASHES, type Checked, type Larger, type Nodes } from '../entry.ts';
import { Receiver, Router, Sender } from './congestion-control.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'senders share a bottleneck by slow start, additive increase and multiplicative decrease',
  paper: 'Jacobson, "Congestion Avoidance and Control"',
  year: 1988,
  cost: 'no extra messages',
  simplified: [
    'The retransmission timeout is fixed: there is no round-trip time estimator and no exponential backoff.',
    'Each packet has its own acknowledgement and timer, and is retransmitted regardless of the window.',
    'The receiver advertises no window, and a sender that restarts begins its transfer again.',
    'The rules for the window are checked. Throughput and fairness between senders are not.',
  ],
};

export type Make = (router: Sender['router'], receiver: Sender['receiver']) => AnyProcess;

/** Builds senders that reach one `receiver` through a `router` whose queue holds `room` packets. */
export function link(room: number, senders: readonly NodeId[], make: Make): Nodes {
  requireCount("packets that the router's queue holds", room, 1);
  requireCount('senders', senders.length, 1);
  requireNames('nodes', ['router', 'receiver', ...senders], 2);
  return {
    router: () => new Router(room),
    receiver: () => new Receiver(),
    ...Object.fromEntries(senders.map((name) => [name, () => make(address('router'), address('receiver'))])),
  };
}

export const nodes: Nodes = link(1, ['a', 'b'], (...given) => new Sender(...given, 2));

export const check: Checked = {
  quiescent: true,
  timely: true,
  budgets: { timers: 7, crashes: 1 },
  crashing: ['router'],
};

export const larger: Larger = {
  nodes: link(5, ['a', 'b', 'c'], (...given) => new Sender(...given, 40)),
  // On lossy links the window stays at one packet, and each loss costs a timeout.
  scenario: { swarm: { longestMs: 500 }, durationMs: 1_000, healsWithinMs: 600_000 },
};

export const faults: readonly string[] = ['crashes', ...ALL_BUT_CRASHES];
