/**
 * The ABD register, from "Sharing Memory Robustly in Message-Passing Systems" (Attiya, Bar-Noy and Dolev, 1995), in its
 * multi-writer form. Reads and writes both have two phases, and any two majorities intersect.
 *   1. Query: ask all copies for their version, and take the newest that a majority reports.
 *   2. Update: store a version on a majority. A write stores a higher version. A read writes back the one that it is
 *      about to return, so that no later read returns an older one.
 * Copies persist their version and clients their round, so any node may crash and recover. A write that a crash
 * interrupts may take effect at any later time, or never.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';

/** Identifies one write, and stands for its value. Versions are ordered by number, then writer, then round. */
export interface Version {
  readonly number: number;
  readonly writer: string;
  /** Distinguishes an interrupted write from the writer's next one, which may get the same number. */
  readonly round: number;
}

export type Message =
  | { readonly type: 'read'; readonly round: number }
  | { readonly type: 'value'; readonly round: number; readonly version: Version }
  | { readonly type: 'write'; readonly round: number; readonly version: Version }
  | { readonly type: 'written'; readonly round: number };

export const NONE: Version = { number: 0, writer: '', round: 0 };

export function isNewer(a: Version, b: Version): boolean {
  if (a.number !== b.number) return a.number > b.number;
  return a.writer === b.writer ? a.round > b.round : a.writer > b.writer;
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

/** The output of a completed operation. */
export interface Done {
  readonly type: 'read' | 'written';
  readonly version: Version;
}

const RETRY_MS = 100;

/** Performs `operations` reads or writes, one after the other. */
export class Client extends Process<Message, 'again', number, Done> {
  phase: 'asking' | 'telling' | 'done' = 'done';
  /** Identifies the current phase in messages. It never repeats, even after a crash. */
  round = 0;
  answers: Set<Address> = new Set();
  newest: Version = NONE;
  /** The version that the last completed operation returned. */
  returned: Version = NONE;
  reads: Version[] = [];
  /** Number of operations that have not completed. */
  operations: number;
  readonly copies: readonly Address[];
  readonly writes: boolean;

  constructor(copies: readonly Address[], operations: number, writes: boolean) {
    super();
    this.copies = copies;
    this.operations = operations;
    this.writes = writes;
  }

  /** Each record reserves the two rounds of one operation, so replies from before a crash match no later round. */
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
    if (this.phase === 'done' || message.round !== this.round) return;
    if (message.type === 'value' && isNewer(message.version, this.newest)) this.newest = message.version;
    this.answers.add(from);
    if (!this.hasQuorum()) return;
    if (this.phase === 'asking') this.found();
    else this.end();
  }

  protected query(): void {
    this.enter('asking');
  }

  protected found(): void {
    if (this.writes) this.newest = { number: this.newest.number + 1, writer: this.self, round: this.round };
    this.enter('telling');
  }

  protected end(): void {
    this.phase = 'done';
    this.answers.clear();
    this.returned = this.newest;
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
    this.query();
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
    this.setTimer('again', RETRY_MS);
  }
}

/** The writer of the paper's single-writer register. It skips the query, because it knows how often it has written. */
export class OnlyWriter extends Client {
  constructor(copies: readonly Address[], operations: number) {
    super(copies, operations, true);
  }

  protected override query(): void {
    this.newest = { ...NONE, number: this.round / 2 };
    this.round += 1;
    this.found();
  }
}
