import { type Address, Process } from '../../kernel/index.ts';

interface Published {
  readonly number: number;
  readonly topic: string;
  readonly text: string;
}

type Message =
  | { readonly type: 'consume'; readonly queue: string }
  | ({ readonly type: 'publish' } & Published)
  | { readonly type: 'published'; readonly number: number }
  | ({ readonly type: 'deliver'; readonly queue: string } & Published)
  | { readonly type: 'done'; readonly queue: string; readonly number: number };

type BrokerRecord =
  | { readonly type: 'message'; readonly message: Published }
  | { readonly type: 'done'; readonly queue: string; readonly number: number };

const AGAIN_MS = 200;

/** Tells whether a topic is among those that a pattern names: `orders.*` are `orders.new` and `orders.paid`. */
export function isAmong(topic: string, topics: string): boolean {
  const [parts, wanted] = [topic.split('.'), topics.split('.')];
  return parts.length === wanted.length && wanted.every((part, place) => part === '*' || part === parts[place]);
}

/**
 * Keeps queues that outlive their broker, after the "Advanced Message Queuing Protocol" (2006): a message goes into
 * each queue that is bound to its topic, and stays there until a consumer says that it is done with it.
 */
export class Broker extends Process<Message, { readonly type: 'again'; readonly queue: string }, BrokerRecord> {
  queues: Map<string, readonly Published[]> = new Map();
  consumers: Map<string, Address> = new Map();
  last = 0;
  /** Each queue is bound to these topics. */
  readonly bindings: Readonly<Record<string, string>>;

  constructor(bindings: Readonly<Record<string, string>>) {
    super();
    this.bindings = bindings;
  }

  override onRecord(record: BrokerRecord): void {
    if (record.type === 'message') this.route(record.message);
    else this.drop(record.queue, record.number);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'consume') {
      this.consumers.set(message.queue, from);
      this.deliver(message.queue);
    }
    if (message.type === 'publish') this.publish(from, message);
    if (message.type === 'done' && this.first(message.queue)?.number === message.number) {
      this.settle(message.queue, message.number);
      this.deliver(message.queue);
    }
  }

  override onTimer({ queue }: { readonly type: 'again'; readonly queue: string }): void {
    this.deliver(queue);
  }

  /** Gives the consumer the first message of its queue, again and again until it is done with it. */
  protected deliver(queue: string): void {
    const to = this.consumers.get(queue);
    const message = this.first(queue);
    if (to === undefined || message === undefined) return;
    this.send(to, { type: 'deliver', queue, ...message });
    this.setTimer({ type: 'again', queue }, AGAIN_MS);
  }

  protected settle(queue: string, number: number): void {
    this.drop(queue, number);
    this.persist({ type: 'done', queue, number });
  }

  protected first(queue: string): Published | undefined {
    return this.queues.get(queue)?.[0];
  }

  private publish(from: Address, { number, topic, text }: Published): void {
    if (number > this.last) {
      const waiting = [...this.queues].flatMap(([queue, messages]) => (messages.length > 0 ? [queue] : []));
      this.route({ number, topic, text });
      this.persist({ type: 'message', message: { number, topic, text } });
      for (const queue of this.queues.keys()) if (!waiting.includes(queue)) this.deliver(queue);
    }
    this.send(from, { type: 'published', number });
  }

  private route(message: Published): void {
    this.last = message.number;
    for (const [queue, topics] of Object.entries(this.bindings)) {
      if (isAmong(message.topic, topics)) this.queues.set(queue, [...(this.queues.get(queue) ?? []), message]);
    }
  }

  private drop(queue: string, number: number): void {
    const messages = this.queues.get(queue) ?? [];
    this.queues.set(
      queue,
      messages.filter((message) => message.number !== number),
    );
  }
}

/** Works on one message after the other; what it did is on its disk before it says that it is done. */
export class Consumer extends Process<Message, 'consume', number> {
  done: Set<number> = new Set();
  readonly broker: Address;
  readonly queue: string;

  constructor(broker: Address, queue: string) {
    super();
    this.broker = broker;
    this.queue = queue;
  }

  override onRecord(number: number): void {
    this.done.add(number);
  }

  override onStart(): void {
    this.onTimer();
  }

  /** A broker that was down has forgotten who was there. */
  override onTimer(): void {
    this.send(this.broker, { type: 'consume', queue: this.queue });
    this.setTimer('consume', 5 * AGAIN_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'deliver') return;
    if (!this.done.has(message.number)) {
      this.done.add(message.number);
      this.persist(message.number);
    }
    this.send(from, { type: 'done', queue: message.queue, number: message.number });
  }
}

/** Publishes a message when the one before it is in its queues. */
export class Publisher extends Process<Message, 'publish', number> {
  published = 0;
  readonly broker: Address;
  readonly topics: readonly string[];

  constructor(broker: Address, topics: readonly string[]) {
    super();
    this.broker = broker;
    this.topics = topics;
  }

  override onRecord(number: number): void {
    this.published = number;
  }

  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    const topic = this.topics[this.published];
    if (topic === undefined) return;
    const number = this.published + 1;
    this.send(this.broker, { type: 'publish', number, topic, text: `message ${number}` });
    this.setTimer('publish', AGAIN_MS);
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'published' || message.number !== this.published + 1) return;
    this.published = message.number;
    this.persist(message.number);
    this.onTimer();
  }
}
