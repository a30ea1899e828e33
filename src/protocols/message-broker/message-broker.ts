/**
 * A topic exchange with durable queues, after the "Advanced Message Queuing Protocol" (2006).
 *   1. The broker logs a published message, routes it to every queue whose binding matches, and confirms it.
 *   2. It delivers the head of each queue to that queue's consumer, and redelivers it until it is acknowledged.
 *   3. The consumer logs its work before it acknowledges, and the broker then removes the message.
 * Delivery is at least once, whichever node crashes. The consumer discards redeliveries, so it processes a message once.
 */
import { type Address, address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { sortedByKey } from '../sorted-by-key.ts';
import { matches } from './topics.ts';

/** Each publisher numbers its messages in order, from 1. */
interface MessageId {
  readonly number: number;
  /** Set by the broker. Default: the node named `publisher`. */
  readonly publisher?: Address;
}

interface Published extends MessageId {
  /** The routing key. */
  readonly topic: string;
  readonly text: string;
}

type Message =
  | { readonly type: 'consume'; readonly queue: string }
  | ({ readonly type: 'publish' } & Published)
  | { readonly type: 'confirm'; readonly number: number }
  | ({ readonly type: 'deliver' } & Published)
  | ({ readonly type: 'ack'; readonly queue: string } & MessageId);

type BrokerRecord =
  { readonly type: 'message'; readonly message: Published } | { readonly type: 'ack'; readonly queue: string };

/** A plain number is a message of the default publisher. */
type ConsumerRecord = number | MessageId;

interface Redeliver {
  readonly type: 'redeliver';
  readonly queue: string;
}

const DEFAULT_PUBLISHER = address('publisher');
const RETRY_MS = 200;
const SUBSCRIBE_EVERY_MS = 1_000;

function idOf(publisher: Address, number: number): MessageId {
  return publisher === DEFAULT_PUBLISHER ? { number } : { number, publisher };
}

function publisherOf({ publisher = DEFAULT_PUBLISHER }: MessageId): Address {
  return publisher;
}

export class Broker extends Process<Message, Redeliver, BrokerRecord> {
  queues: Map<string, readonly Published[]> = new Map();
  consumers: Map<string, Address> = new Map();
  /** Number of the last message routed, by publisher. */
  last: Map<Address, number> = new Map();
  /** The binding pattern of each queue. */
  readonly bindings: Readonly<Record<string, string>>;

  constructor(bindings: Readonly<Record<string, string>>) {
    super();
    this.bindings = bindings;
  }

  override onRecord(record: BrokerRecord): void {
    if (record.type === 'message') this.route(record.message);
    else this.removeHead(record.queue);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'publish') this.onPublish(from, message);
    if (message.type === 'consume') {
      this.consumers = sortedByKey(this.consumers.set(message.queue, from));
      this.deliver(message.queue);
    }
    if (message.type === 'ack' && this.isAtHead(message.queue, message)) {
      this.settle(message.queue);
      this.deliver(message.queue);
    }
  }

  override onTimer({ queue }: Redeliver): void {
    this.deliver(queue);
  }

  protected deliver(queue: string): void {
    const consumer = this.consumers.get(queue);
    const message = this.head(queue);
    if (consumer === undefined || message === undefined) return;
    this.send(consumer, { type: 'deliver', ...message });
    this.setTimer({ type: 'redeliver', queue }, RETRY_MS);
  }

  protected settle(queue: string): void {
    this.removeHead(queue);
    this.persist({ type: 'ack', queue });
  }

  protected head(queue: string): Published | undefined {
    return this.queues.get(queue)?.[0];
  }

  private isAtHead(queue: string, id: MessageId): boolean {
    const head = this.head(queue);
    return head?.number === id.number && head.publisher === id.publisher;
  }

  private onPublish(from: Address, { number, topic, text }: Published): void {
    if (number > (this.last.get(from) ?? 0)) {
      const message = { ...idOf(from, number), topic, text };
      this.route(message);
      this.persist({ type: 'message', message });
      const wereEmpty = [...this.queues.keys()].filter((queue) => this.isAtHead(queue, message));
      for (const queue of wereEmpty) this.deliver(queue);
    }
    this.send(from, { type: 'confirm', number });
  }

  private route(message: Published): void {
    this.last.set(publisherOf(message), message.number);
    for (const [queue, pattern] of Object.entries(this.bindings)) {
      if (matches(message.topic, pattern)) this.queues.set(queue, [...(this.queues.get(queue) ?? []), message]);
    }
  }

  private removeHead(queue: string): void {
    this.queues.set(queue, this.queues.get(queue)?.slice(1) ?? []);
  }
}

export class Consumer extends Process<Message, 'subscribe', ConsumerRecord> {
  /** The numbers of the processed messages, in order, by publisher. */
  done: Map<Address, readonly number[]> = new Map();
  hasSeenRedelivery = false;
  readonly broker: Address;
  readonly queue: string;

  constructor(broker: Address, queue: string) {
    super();
    this.broker = broker;
    this.queue = queue;
  }

  override onRecord(record: ConsumerRecord): void {
    this.markDone(typeof record === 'number' ? { number: record } : record);
  }

  override onStart(): void {
    this.onTimer();
  }

  /** Subscribes periodically, because a broker that restarts has forgotten its consumers. */
  override onTimer(): void {
    this.send(this.broker, { type: 'consume', queue: this.queue });
    this.setTimer('subscribe', SUBSCRIBE_EVERY_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'deliver') return;
    const id = idOf(publisherOf(message), message.number);
    const isRedelivery = this.doneOf(publisherOf(id)).includes(id.number);
    this.hasSeenRedelivery ||= isRedelivery;
    if (!isRedelivery) {
      this.markDone(id);
      this.persist(id.publisher === undefined ? id.number : id);
    }
    this.send(from, { type: 'ack', queue: this.queue, ...id });
  }

  private doneOf(publisher: Address): readonly number[] {
    return this.done.get(publisher) ?? [];
  }

  private markDone(id: MessageId): void {
    this.done.set(publisherOf(id), [...this.doneOf(publisherOf(id)), id.number]);
  }
}

/** Publishes one message at a time. After a crash it starts over, and the broker discards the duplicates. */
export class Publisher extends Process<Message, 'publish'> {
  /** Number of confirmed messages. */
  published = 0;
  readonly broker: Address;
  readonly topics: readonly string[];

  constructor(broker: Address, topics: readonly string[]) {
    super();
    this.broker = broker;
    this.topics = topics;
  }

  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    const topic = this.topics[this.published];
    if (topic === undefined) return;
    const number = this.published + 1;
    this.send(this.broker, { type: 'publish', number, topic, text: `message ${number}` });
    this.setTimer('publish', RETRY_MS);
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'confirm' || message.number !== this.published + 1) return;
    this.published = message.number;
    this.onTimer();
  }
}
