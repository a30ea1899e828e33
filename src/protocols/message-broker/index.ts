import { type AnyProcess, address, type Spec } from '../../kernel/index.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Broker, Consumer, isAmong, Publisher } from './message-broker.ts';

export const about: About = {
  what: 'messages wait in queues for those who want their topic, through any crash',
  paper: 'AMQP Working Group, "Advanced Message Queuing Protocol"',
  year: 2006,
  cost: '2 messages to publish, and 2 for each queue',
};

export const spec: Spec = {
  eventually: {
    allIsDone: (world) => {
      const [publisher] = world.all(Publisher);
      const [broker] = world.all(Broker);
      if (publisher === undefined || broker === undefined) return false;
      const { topics } = publisher[1];
      const { bindings } = broker[1];
      return Object.entries(bindings).every(([queue, wanted]) => {
        const consumer = world.all(Consumer).find(([, each]) => each.queue === queue);
        return topics.every((topic, place) => !isAmong(topic, wanted) || consumer?.[1].done.has(place + 1));
      });
    },
  },
};

const BROKER = address('broker');

export type Bindings = Readonly<Record<string, string>>;

/** Puts a consumer behind each queue. */
export function market(bindings: Bindings, topics: readonly string[], make: (bindings: Bindings) => AnyProcess): Nodes {
  const consumers = Object.keys(bindings).map((queue) => [queue, () => new Consumer(BROKER, queue)]);
  return {
    broker: () => make(bindings),
    publisher: () => new Publisher(BROKER, topics),
    ...Object.fromEntries(consumers),
  };
}

const broker = (bindings: Bindings): AnyProcess => new Broker(bindings);

export const nodes: Nodes = market({ mailer: 'orders.new' }, ['orders.new'], broker);

export const check: Checked = { timely: true, budgets: { crashes: 1 } };

const TOPICS = Array.from({ length: 30 }, (_, number) => ['orders.new', 'orders.paid', 'users.new'][number % 3] ?? '');
const BINDINGS = { mailer: '*.new', archive: 'orders.*', billing: 'orders.paid' };

export const larger: Larger = { nodes: market(BINDINGS, TOPICS, broker) };
