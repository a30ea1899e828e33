import { type Address, Process } from '../../kernel/index.ts';

/** Counts, for each replica, the writes that somebody knows of. */
export type Vector = ReadonlyMap<Address, number>;

/** A sibling is a value, with the replica that took its write and the number of the write there. */
export interface Sibling {
  readonly value: string;
  readonly replica: Address;
  readonly number: number;
}

type Message =
  | { readonly type: 'read' }
  | { readonly type: 'values'; readonly siblings: readonly Sibling[]; readonly known: Vector }
  | { readonly type: 'write'; readonly value: string; readonly known: Vector }
  | { readonly type: 'written' }
  | { readonly type: 'sync'; readonly siblings: readonly Sibling[]; readonly known: Vector };

function knows(vector: Vector, { replica, number }: Sibling): boolean {
  return number <= (vector.get(replica) ?? 0);
}

const SYNC_EVERY_MS = 100;

/**
 * "Detection of Mutual Inconsistency in Distributed Systems" (Parker and others, 1983), with a dot for each write ("Dotted
 * Version Vectors", Preguiça and others, 2010): a write replaces what its author had read. What was written beside it stays
 * beside it, until somebody who has read both writes one value.
 */
export class Replica extends Process<Message, 'sync'> {
  /** @internal */
  siblings: readonly Sibling[] = [];
  /** @internal */
  known: Map<Address, number> = new Map();
  /** @internal */
  syncs: number;
  /** @internal */
  readonly others: readonly Address[];

  constructor(others: readonly Address[], syncs: number) {
    super();
    this.others = others;
    this.syncs = syncs;
  }

  override onStart(): void {
    this.setTimer('sync', SYNC_EVERY_MS);
  }

  override onTimer(): void {
    this.syncs -= 1;
    for (const each of this.others) {
      this.send(each, { type: 'sync', siblings: this.siblings, known: new Map(this.known) });
    }
    if (this.syncs > 0) this.setTimer('sync', SYNC_EVERY_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'read') {
      this.send(from, { type: 'values', siblings: this.siblings, known: new Map(this.known) });
    }
    if (message.type === 'write') {
      this.write(message.value, message.known);
      this.send(from, { type: 'written' });
    }
    if (message.type === 'sync') this.merge(message.siblings, message.known);
  }

  protected replaces(known: Vector, sibling: Sibling): boolean {
    return knows(known, sibling);
  }

  private write(value: string, known: Vector): void {
    const number = (this.known.get(this.self) ?? 0) + 1;
    this.known.set(this.self, number);
    const beside = this.siblings.filter((sibling) => !this.replaces(known, sibling));
    this.siblings = [...beside, { value, replica: this.self, number }];
  }

  /** A sibling that only one of two replicas has is new to the other, or was replaced there. */
  private merge(siblings: readonly Sibling[], known: Vector): void {
    const isHere = (each: Sibling): boolean => this.siblings.some((own) => isSame(own, each));
    const isThere = (own: Sibling): boolean => siblings.some((each) => isSame(own, each));
    const kept = this.siblings.filter((own) => isThere(own) || !knows(known, own));
    this.siblings = [...kept, ...siblings.filter((each) => !isHere(each) && !knows(this.known, each))];
    for (const [replica, number] of known) this.known.set(replica, Math.max(number, this.known.get(replica) ?? 0));
  }
}

function isSame(a: Sibling, b: Sibling): boolean {
  return a.replica === b.replica && a.number === b.number;
}

/** Reads, and writes a value that stands for all that it has read. */
export class Client extends Process<Message> {
  read: string[] = [];
  isDone = false;
  readonly value: string;
  readonly replica: Address;

  constructor(value: string, replica: Address) {
    super();
    this.value = value;
    this.replica = replica;
  }

  override onStart(): void {
    this.send(this.replica, { type: 'read' });
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'written') this.isDone = true;
    if (message.type !== 'values') return;
    this.read = message.siblings.map(({ value }) => value);
    this.send(from, { type: 'write', value: this.value, known: message.known });
  }
}
