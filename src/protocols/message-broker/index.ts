import { address } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount, requireNames } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Broker, Consumer, Publisher } from './message-broker.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'topic routing into durable queues, with at-least-once delivery across crashes',
  paper: 'AMQP Working Group, "Advanced Message Queuing Protocol"',
  year: 2006,
  cost: '2 messages to publish, and 2 for each matching queue',
  simplified: [
    'There is one topic exchange and one publisher. Each queue has one fixed binding and one consumer.',
    'Bindings support the wildcard `*` but not `#`.',
    'A queue has one unacknowledged message at a time, and its log is never truncated.',
    'Timeouts and retransmission replace connections and channels, and publisher confirms replace transactions.',
  ],
};

const BROKER = address('broker');

/** The binding pattern of each queue, by queue name. */
export type Bindings = Readonly<Record<string, string>>;

/** Builds a `broker`, a `publisher` that sends one message for each of `topics`, and a consumer for each queue. */
export function market(bindings: Bindings, topics: readonly string[], make: (bindings: Bindings) => AnyProcess): Nodes {
  const queues = Object.keys(bindings);
  requireCount('queues', queues.length, 1);
  requireNames('nodes', [BROKER, 'publisher', ...queues], 2);
  return {
    broker: () => make(bindings),
    publisher: () => new Publisher(BROKER, topics),
    ...Object.fromEntries(queues.map((queue) => [queue, () => new Consumer(BROKER, queue)])),
  };
}

const broker = (bindings: Bindings): AnyProcess => new Broker(bindings);

export const nodes: Nodes = market({ mailer: '*.new' }, ['orders.new', 'orders.paid', 'users.new'], broker);

export const check: Checked = { timely: true, budgets: { crashes: 1 }, quiescent: true };

const TOPICS = Array.from({ length: 4 }, () => ['orders.new', 'orders.paid', 'users.new']).flat();
const BINDINGS = { mailer: '*.new', archive: 'orders.*', billing: 'orders.paid' };

export const larger: Larger = {
  nodes: market(BINDINGS, TOPICS, broker),
  scenario: { swarm: { longestMs: 300 }, durationMs: 1_000 },
};
