import { type Address, Process } from '../../kernel/index.ts';

/** Versions are ordered by number, and among equal ones by who wrote them. */
export interface Version {
  readonly number: number;
  readonly writer: string;
}

export type Message =
  | { readonly type: 'read'; readonly round: number }
  | { readonly type: 'value'; readonly round: number; readonly version: Version }
  | { readonly type: 'write'; readonly round: number; readonly version: Version }
  | { readonly type: 'written'; readonly round: number };

export const NONE: Version = { number: 0, writer: '' };

export function isNewer(a: Version, b: Version): boolean {
  return a.number > b.number || (a.number === b.number && a.writer > b.writer);
}

export class Copy extends Process<Message, never, Version> {
  /** @internal */
  version: Version = NONE;

  override onRecord(version: Version): void {
    this.version = version;
  }

  override onMessage(from: Address, message: Message): void {
    const { type, round } = message;
    if (type === 'read') this.send(from, { type: 'value', round, version: this.version });
    if (type !== 'write') return;
    if (isNewer(message.version, this.version)) {
      this.version = message.version;
      this.persist(message.version);
    }
    this.send(from, { type: 'written', round });
  }
}

/** Says what a client did, and when by its own clock. */
export interface Done {
  readonly type: 'read' | 'written';
  readonly version: Version;
}

const PATIENCE_MS = 100;

/**
 * "Sharing Memory Robustly in Message-Passing Systems" (Attiya, Bar-Noy and Dolev, 1995): whoever reads or writes asks a quorum
 * for the newest version, and then tells a quorum: of a newer one, or of the one that it is about to return.
 */
export class Client extends Process<Message, 'again', number, Done> {
  phase: 'asking' | 'telling' | 'done' = 'done';
  round = 0;
  answers: Set<Address> = new Set();
  newest: Version = NONE;
  reads: Version[] = [];
  operations: number;
  readonly copies: readonly Address[];
  readonly writes: boolean;

  constructor(copies: readonly Address[], operations: number, writes: boolean) {
    super();
    this.copies = copies;
    this.operations = operations;
    this.writes = writes;
  }

  /** Answers to rounds of an earlier life are none to those of this one. */
  override onRecord(round: number): void {
    this.round = round;
    this.operations -= 1;
  }

  override onStart(): void {
    this.begin();
  }

  override onTimer(): void {
    this.ask();
  }

  override onMessage(from: Address, message: Message): void {
    const awaited = this.phase === 'asking' ? 'value' : 'written';
    if (this.phase === 'done' || message.round !== this.round || message.type !== awaited) return;
    if (message.type === 'value' && isNewer(message.version, this.newest)) this.newest = message.version;
    this.answers.add(from);
    if (!this.hasQuorum()) return;
    if (this.phase === 'asking') this.found();
    else this.end();
  }

  protected found(): void {
    if (this.writes) this.newest = { number: this.newest.number + 1, writer: this.self };
    this.enter('telling');
  }

  protected end(): void {
    this.phase = 'done';
    this.cancelTimer('again');
    this.output({ type: this.writes ? 'written' : 'read', version: this.newest });
    if (!this.writes) this.reads.push(this.newest);
    this.operations -= 1;
    this.begin();
  }

  protected hasQuorum(): boolean {
    return this.answers.size > this.copies.length / 2;
  }

  private begin(): void {
    if (this.operations <= 0) return;
    this.newest = NONE;
    this.persist(this.round + 2);
    this.enter('asking');
  }

  private enter(phase: 'asking' | 'telling'): void {
    this.phase = phase;
    this.round += 1;
    this.answers.clear();
    this.ask();
  }

  private ask(): void {
    const { round, newest: version } = this;
    for (const each of this.copies) {
      this.send(each, this.phase === 'asking' ? { type: 'read', round } : { type: 'write', round, version });
    }
    this.setTimer('again', PATIENCE_MS);
  }
}
