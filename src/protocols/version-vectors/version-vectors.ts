/**
 * Version vectors, from "Detection of Mutual Inconsistency in Distributed Systems" (Parker and others, 1983), with a dot
 * for each write, from "Dotted Version Vectors" (Preguiça and others, 2010).
 *   1. A read returns all siblings and the replica's version vector, which is the causal context of the next write.
 *   2. A write replaces the siblings that its context covers. Concurrent siblings remain: they are in conflict.
 *   3. Replicas exchange their state periodically, and apply the same rule to each other's siblings.
 * Every replica accepts writes during a partition, and the conflicts are detected when it heals.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';

/** A set of writes: for each replica, the number of writes that it accepted. */
export type Vector = ReadonlyMap<Address, number>;

/** A value and its dot: the replica that accepted the write, and the write's number at that replica. */
export interface Sibling {
  readonly value: string;
  readonly replica: Address;
  readonly number: number;
}

interface Write {
  /** Each client writes a value of its own, so the value also identifies the request. */
  readonly value: string;
  readonly context: Vector;
  /** The values that the client read. Only the specification uses them. */
  readonly read: readonly string[];
}

interface State {
  readonly siblings: readonly Sibling[];
  readonly known: Vector;
}

type Message =
  | { readonly type: 'read' | 'written' }
  | ({ readonly type: 'write' } & Write)
  | ({ readonly type: 'values' | 'sync' } & State);

const ANTI_ENTROPY_MS = 200;

export class Replica extends Process<Message, 'sync', State & Pick<Write, 'value' | 'read'>> {
  /** @internal */
  siblings: readonly Sibling[] = [];
  /** The version vector. It covers the siblings and every write that they replaced. @internal */
  known: Vector = new Map();
  /** The values written here, each with the values that its client had read. @internal */
  accepted: Map<string, readonly string[]> = new Map();
  /** @internal */
  readonly others: readonly Address[];

  constructor(others: readonly Address[]) {
    super();
    this.others = others;
  }

  override onRecord({ siblings, known, value, read }: State & Pick<Write, 'value' | 'read'>): void {
    this.siblings = siblings;
    this.known = known;
    this.accepted.set(value, read);
  }

  override onStart(): void {
    this.setTimer('sync', ANTI_ENTROPY_MS);
  }

  override onTimer(): void {
    for (const other of this.others) this.send(other, { type: 'sync', siblings: this.siblings, known: this.known });
    this.setTimer('sync', ANTI_ENTROPY_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'read') this.send(from, { type: 'values', siblings: this.siblings, known: this.known });
    if (message.type === 'sync') this.merge(message);
    if (message.type === 'write') {
      if (!this.accepted.has(message.value)) this.write(message);
      this.send(from, { type: 'written' });
    }
  }

  protected replaces(context: Vector, sibling: Sibling): boolean {
    return covers(context, sibling);
  }

  private write({ value, context, read }: Write): void {
    const number = (this.known.get(this.self) ?? 0) + 1;
    const concurrent = this.siblings.filter((sibling) => !this.replaces(context, sibling));
    this.siblings = [...concurrent, { value, replica: this.self, number }];
    // The context can be ahead of `known`, because a crash loses what was merged since the last write.
    this.known = joined(this.known, context).set(this.self, number);
    this.accepted.set(value, read);
    this.persist({ siblings: this.siblings, known: this.known, value, read });
  }

  /** A sibling that only one side has was replaced on the other side if that side's vector covers it, and is new if not. */
  private merge({ siblings, known }: State): void {
    const kept = this.siblings.filter((own) => siblings.some((theirs) => isSame(own, theirs)) || !covers(known, own));
    this.siblings = [...kept, ...siblings.filter((theirs) => !covers(this.known, theirs))];
    this.known = joined(this.known, known);
  }
}

function covers(vector: Vector, { replica, number }: Sibling): boolean {
  return number <= (vector.get(replica) ?? 0);
}

function joined(a: Vector, b: Vector): Map<Address, number> {
  const result = new Map(a);
  for (const [replica, count] of b) result.set(replica, Math.max(count, a.get(replica) ?? 0));
  return result;
}

function isSame(a: Sibling, b: Sibling): boolean {
  return a.replica === b.replica && a.number === b.number;
}

/** Reads, and then writes one value that resolves all siblings that it read. It starts over after a timeout. */
export class Client extends Process<Message, 'retry'> {
  isDone = false;
  readonly value: string;
  readonly replica: Address;

  constructor(value: string, replica: Address) {
    super();
    this.value = value;
    this.replica = replica;
  }

  /** Clients that start at once write concurrently, and those that start later read earlier writes. */
  override onStart(): void {
    if (this.choose([true, false])) this.onTimer();
    else this.setTimer('retry', 100, 500);
  }

  override onTimer(): void {
    this.send(this.replica, { type: 'read' });
    this.setTimer('retry', 100, 500);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'values') {
      const read = message.siblings.map(({ value }) => value);
      this.send(from, { type: 'write', value: this.value, context: message.known, read });
    }
    if (message.type === 'written') {
      this.isDone = true;
      this.cancelTimer('retry');
    }
  }
}
