import { type Address, Process } from '../../kernel/index.ts';

type Message =
  | { readonly type: 'update'; readonly version: number; readonly client: Address }
  | { readonly type: 'updated'; readonly version: number }
  | { readonly type: 'query' }
  | { readonly type: 'reply'; readonly version: number };

/**
 * "Chain Replication for Supporting High Throughput and Availability" (van Renesse and Schneider, 2004): an update enters at
 * the head, and each replica passes it on to its successor. What the tail has, all have: so the tail answers.
 */
export class Replica extends Process<Message, never, number> {
  /** @internal */
  version = 0;
  /** @internal */
  readonly successor: Address | null;

  constructor(successor: Address | null) {
    super();
    this.successor = successor;
  }

  override onRecord(version: number): void {
    this.version = version;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'query') this.send(from, { type: 'reply', version: this.version });
    if (message.type !== 'update') return;
    if (message.version > this.version) {
      this.version = message.version;
      this.persist(message.version);
    }
    if (this.successor !== null) this.send(this.successor, message);
    else this.send(message.client, { type: 'updated', version: message.version });
  }
}

/** Makes one update after the other. */
export class Writer extends Process<Message> {
  written = 0;
  readonly head: Address;
  readonly updates: number;

  constructor(head: Address, updates: number) {
    super();
    this.head = head;
    this.updates = updates;
  }

  override onStart(): void {
    this.update();
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'updated' || message.version !== this.written + 1) return;
    this.written = message.version;
    if (this.written < this.updates) this.update();
  }

  private update(): void {
    this.send(this.head, { type: 'update', version: this.written + 1, client: this.self });
  }
}

/** Reads so many times, one after the other. */
export class Reader extends Process<Message> {
  /** @internal */
  replies: number[] = [];
  /** @internal */
  readonly chain: readonly Address[];
  /** @internal */
  readonly queries: number;

  constructor(chain: readonly Address[], queries: number) {
    super();
    this.chain = chain;
    this.queries = queries;
  }

  override onStart(): void {
    this.query();
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'reply') return;
    this.replies.push(message.version);
    if (this.replies.length < this.queries) this.query();
  }

  private query(): void {
    const replica = this.replica();
    if (replica !== undefined) this.send(replica, { type: 'query' });
  }

  protected replica(): Address | undefined {
    return this.chain.at(-1);
  }
}
