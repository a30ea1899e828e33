/** The chain without a master that `chain-replication` was in 0.2. It replicates a version number. */
import { type Address, address, type NodeId } from '../../kernel/address.ts';
import { type AnyProcess, Process } from '../../kernel/process.ts';
import { chain as currentChain } from '../../protocols/chain-replication/index.ts';
import type { Nodes } from '../../protocols/entry.ts';

type Message =
  | { readonly type: 'update'; readonly version: number; readonly client: Address }
  | { readonly type: 'updated'; readonly version: number }
  | { readonly type: 'query' }
  | { readonly type: 'reply'; readonly version: number };

class Replica extends Process<Message, never, number> {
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

/** Sends `updates` updates to the head, one at a time. */
class Writer extends Process<Message> {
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

/** Creates a reader, which sends `queries` queries to the replicas of `chain`. */
export type Make = (chain: readonly Address[], queries: number) => AnyProcess;

/**
 * Returns a chain with one client that updates a key and another that queries it.
 * @param reader  deprecated. With a reader, the result is a chain without a master that replicates a version number.
 */
export function chain(
  names: readonly NodeId[],
  operations: readonly [updates: number, queries: number],
  reader?: Make,
): Nodes {
  if (reader === undefined) return currentChain(names, operations);
  const [updates, queries] = operations;
  const all = names.map((name) => address(name));
  return {
    ...Object.fromEntries(names.map((name, at) => [name, () => new Replica(all[at + 1] ?? null)])),
    writer: () => new Writer(address(names[0] ?? ''), updates),
    reader: () => reader(all, queries),
  };
}
