import type { Address } from '../../kernel/address.ts';
import { Coordinator } from './coordinator.ts';
import { ownerOf } from './core.ts';
import {
  type Attempt,
  CORE,
  type Message,
  type Of,
  type Partitioning,
  partitionOf,
  type Query,
  SEQUENCER,
  type ShardMap,
  type Share,
} from './messages.ts';
import { type Receipt, type Row, readSet, type Transaction, writeSet } from './transaction.ts';

/**
 * A `get` reads the latest of one key, and a `range` reads at a revision that it tells. A `watch` takes all rows as far
 * as history is complete; `compact` finds the rows that a compaction may sweep, and leaves them for the specification.
 */
export interface Reading {
  readonly type: 'get' | 'range' | 'watch' | 'compact';
  readonly keys: readonly string[];
}

export type Request = Reading | Omit<Transaction, 'id'>;

export interface Call {
  readonly name: string;
  readonly request: Request;
  /** Its caller makes these requests afterwards. */
  readonly rest: readonly Request[];
  /** This was the highest revision that any caller had been told when the call began. */
  readonly floor: number;
  attempts: number;
  /** Names the attempt that is under way; null after a refusal or a timeout. */
  id: string | null;
  /** These queries are not answered yet. */
  awaited: readonly Query[];
  pieces: Of<'rows'>[];
}

export type Result = Receipt | (Reading & { readonly revision: number; readonly rows: readonly Row[] });

export interface ClientOptions {
  /** No other client has this name, nor this one in another life. */
  readonly name: string;
  readonly map: ShardMap;
  readonly partitioning: Partitioning;
  /** Callers run side by side, and each makes its requests one after the other. */
  readonly callers: readonly (readonly Request[])[];
  readonly attemptsMax: number;
  readonly stays: boolean;
}

const BACKOFF_MS = 100;

/** Takes its callers' requests to the groups, and coordinates their transactions. */
export class Client extends Coordinator {
  map: ShardMap;
  calls: Call[] = [];
  answers: (Result & { readonly floor: number })[] = [];
  horizon = 0;
  readonly options: Omit<ClientOptions, 'map' | 'stays'>;

  constructor({ map, stays, ...options }: ClientOptions) {
    super(stays);
    this.map = map;
    this.options = options;
  }

  override onStart(): void {
    for (const requests of this.options.callers) this.call(requests);
  }

  override onMessage(from: Address, message: Message): void {
    super.onMessage(from, message);
    if (message.type === 'map') this.onMap(message.map);
    if (message.type === 'resend') for (const call of this.calls) this.resend(call);
    if (message.type === 'timeout') for (const call of this.calls) this.onTimeout(call);
    const call = this.calls.find(({ id }) => 'id' in message && id === message.id);
    if (call === undefined) return;
    if (message.type === 'written') this.answer(call, message.receipt);
    if (message.type === 'refused') this.onRefused(call, message.horizon);
    if (message.type === 'number' && call.awaited.length === 0) this.read(call, message.number);
    if (message.type === 'rows' && call.awaited.some(({ share }) => share.group === from))
      this.onRows(call, from, message);
  }

  private call([request, ...rest]: readonly Request[]): void {
    if (request === undefined) return;
    const name = `${this.options.name}.${this.answers.length + this.calls.length + 1}`;
    const call = { name, request, rest, floor: this.told(), attempts: 0, id: null, awaited: [], pieces: [] };
    this.calls.push(call);
    this.begin(call);
  }

  private begin(call: Call): void {
    if (call.attempts === this.options.attemptsMax) return;
    const { request } = call;
    call.attempts += 1;
    call.id = this.idOf(call);
    if (!('type' in request)) this.transact(call, { id: call.name, ...request });
    else if (request.type === 'range') this.fetchPosition(call);
    else this.read(call, 'latest');
  }

  /** Rule 10: votes and drops of the last attempt may still be on their way. */
  protected idOf({ name, attempts }: Call): string {
    return `${name}/${attempts}`;
  }

  private transact(call: Call, transaction: Transaction): void {
    const shares = this.sharesOf(this.keysOf(transaction));
    const began = Math.max(this.told(), this.horizon);
    const attempt = { id: this.idOf(call), transaction, shares, age: this.ageOf(call), began };
    if (shares.length > 1) this.ask(attempt, { type: 'prepare', attempt });
    else for (const { group } of shares) this.send(group, { type: 'write', attempt });
  }

  /** Rule 15: the lease is among these, so that its group takes part. */
  protected keysOf(transaction: Transaction): readonly string[] {
    return [...readSet(transaction), ...writeSet(transaction)];
  }

  /** Rule 8: a transaction keeps its age, so in the end it is the oldest. */
  protected ageOf({ floor }: Call): number {
    return floor;
  }

  /** The caller need not wait for the commits: whoever comes after it meets the locks. */
  protected override commit(attempt: Attempt, receipt: Receipt): void {
    super.commit(attempt, receipt);
    const call = this.calls.find(({ name }) => name === attempt.transaction.id);
    if (call !== undefined) this.answer(call, receipt);
  }

  /** The attempt may have been committed and forgotten: then the next one finds the receipt. */
  private onRefused(call: Call, horizon: number): void {
    call.id = null;
    call.awaited = [];
    call.pieces = [];
    this.horizon = Math.max(this.horizon, horizon);
    if (call.attempts < this.options.attemptsMax) this.setTimer('again', BACKOFF_MS);
  }

  override onTimer(): void {
    this.send(CORE, { type: 'map?' });
  }

  private onMap(map: ShardMap): void {
    this.map = map;
    for (const call of this.calls) if (call.id === null && !this.isDropping(call)) this.begin(call);
  }

  /** The locks of the last attempt would turn the next away. */
  private isDropping({ name }: Call): boolean {
    return [...this.rounds.values()].some(
      ({ attempt, order }) => order.type === 'drop' && attempt.transaction.id === name,
    );
  }

  private resend(call: Call): void {
    for (const query of call.awaited) this.send(query.share.group, query);
    if (call.id === null || !this.rounds.has(call.id)) this.onTimeout(call);
  }

  /** Rule 17: receipts let a new attempt begin while the fate of the last is unknown. */
  private onTimeout(call: Call): void {
    if (call.awaited.length > 0) return;
    call.id = null;
    this.onTimer();
  }

  /** Rules 13 and 15: only the sequencer knows a position above all that was answered. */
  protected fetchPosition(call: Call): void {
    this.send(SEQUENCER, { type: 'number?', id: this.idOf(call) });
  }

  protected read(call: Call, at: number | 'latest'): void {
    const { request } = call;
    if (!('type' in request)) return;
    const id = this.idOf(call);
    call.awaited = this.sharesOf(request.keys).map((share) =>
      isRead(request) ? { type: 'read', id, share, at } : { type: 'watch', id, share },
    );
    for (const query of call.awaited) this.send(query.share.group, query);
  }

  private onRows(call: Call, from: Address, piece: Of<'rows'>): void {
    const { request, pieces } = call;
    pieces.push(piece);
    call.awaited = call.awaited.filter(({ share }) => share.group !== from);
    if (call.awaited.length > 0 || !('type' in request)) return;
    const positions = pieces.map(({ through }) => through);
    const revision = isRead(request) ? Math.max(...positions) : this.completeThrough(positions);
    const rows = pieces.flatMap((each) => each.rows).filter((row) => row.revision <= revision);
    this.answer(call, { ...request, revision, rows });
  }

  /** Rules 11 and 15: history is complete as far as it is in every group. */
  protected completeThrough(watermarks: readonly number[]): number {
    return Math.min(...watermarks);
  }

  private answer(call: Call, result: Result): void {
    this.calls = this.calls.filter((each) => each !== call);
    this.answers.push({ ...result, floor: call.floor });
    this.call(call.rest);
  }

  private told(): number {
    return Math.max(0, ...this.answers.map(({ revision }) => revision));
  }

  private sharesOf(all: readonly string[]): readonly Share[] {
    const { map, options } = this;
    const byGroup = Map.groupBy(new Set(all), (key) => ownerOf(partitionOf(key, options.partitioning), map));
    return [...byGroup].map(([group, keys]) => ({ group, epoch: map.epochs[group] ?? 1, keys }));
  }
}

export function isRead({ type }: Reading): boolean {
  return type === 'get' || type === 'range';
}
