import type { Spec, World } from '../../kernel/spec.ts';
import { Broker, Consumer, Publisher } from './message-broker.ts';

interface QueueState {
  readonly queue: string;
  /** The numbers of all messages that match the queue's binding, whether published yet or not. */
  readonly expected: readonly number[];
  readonly queued: readonly number[];
  /** Null while the consumer is down. */
  readonly done: readonly number[] | null;
  readonly confirmed: number;
}

/** Returns no queues while the broker or the publisher is down. */
function queuesOf(world: World): QueueState[] {
  const [broker, publisher] = [world.all(Broker)[0]?.[1], world.all(Publisher)[0]?.[1]];
  if (broker === undefined || publisher === undefined) return [];
  const consumers = world.all(Consumer);
  return Object.entries(broker.bindings).map(([queue, pattern]) => ({
    queue,
    expected: expectedNumbers(publisher.topics, pattern),
    queued: (broker.queues.get(queue) ?? []).map(({ number }) => number),
    done: consumers.find(([, consumer]) => consumer.queue === queue)?.[1].done ?? null,
    confirmed: publisher.published,
  }));
}

/** In a binding, `*` stands for exactly one word of the topic. */
function matches(topic: string, pattern: string): boolean {
  const wanted = pattern.split('.');
  const masked = topic.split('.').map((word, index) => (wanted[index] === '*' ? '*' : word));
  return masked.join('.') === pattern;
}

/** Properties run after every step, and matching is the expensive part. */
const expectedByTopics = new WeakMap<readonly string[], Map<string, readonly number[]>>();

function expectedNumbers(topics: readonly string[], pattern: string): readonly number[] {
  const byPattern = expectedByTopics.get(topics) ?? new Map<string, readonly number[]>();
  const numbers = byPattern.get(pattern) ?? topics.flatMap((topic, at) => (matches(topic, pattern) ? [at + 1] : []));
  expectedByTopics.set(topics, byPattern.set(pattern, numbers));
  return numbers;
}

export const spec: Spec = {
  invariants: {
    /** A consumer processes exactly the messages that match its binding, once each and in the order published. */
    processedOnceInOrder: (world) => {
      const wrong = queuesOf(world).find(({ done, expected }) => done?.some((number, at) => number !== expected[at]));
      return wrong === undefined ? null : `${wrong.queue} has processed ${wrong.done?.join(', ')}`;
    },
    confirmedIsNotLost: (world) => {
      for (const { queue, expected, queued, done, confirmed } of queuesOf(world)) {
        if (done === null) continue;
        const lost = expected.find((each) => each <= confirmed && !queued.includes(each) && !done.includes(each));
        if (lost !== undefined) return `message ${lost} is confirmed, but ${queue} neither holds nor has processed it`;
      }
      return null;
    },
    enqueuedOnce: (world) => {
      for (const [, { queues }] of world.all(Broker)) {
        for (const [queue, messages] of queues) {
          if (new Set(messages.map(({ number }) => number)).size < messages.length) return `${queue} holds a duplicate`;
        }
      }
      return null;
    },
  },
  steps: {
    /** A delayed confirmation must not send the publisher back to an earlier message. */
    confirmsOnlyAdvance: (before, after) => {
      const [was, now] = [before, after].map((world) => world.all(Publisher)[0]?.[1].published);
      return was !== undefined && now !== undefined && now < was ? `the publisher goes from ${was} to ${now}` : null;
    },
  },
  goals: { redelivery: (world) => world.all(Consumer).some(([, { hasSeenRedelivery }]) => hasSeenRedelivery) },
  eventually: {
    allIsDone: (world) => {
      const queues = queuesOf(world);
      return queues.length > 0 && queues.every(({ expected, done }) => done?.length === expected.length);
    },
  },
};
