import type { Address } from '../../../kernel/address.ts';
import type { CallId, Refused, Result } from './messages.ts';

/** The cached response to duplicates of a call. */
export type Answer = { readonly type: 'reply'; readonly result: Result } | Pick<Refused, 'type' | 'reason'>;

/** Cache entry for an at-most-once call that was started or refused. */
export interface Entry {
  readonly id: CallId;
  /** Null while the call is executing. */
  answer: Answer | null;
  /** Address from which the request, or its latest duplicate, arrived. */
  from: Address;
  /** Time after which no duplicate can arrive, by the cache's clock. */
  expiresAtMs: number;
  /** Bytes charged to the cache: the maximum reply size during execution, then the actual size. */
  bytes: number;
}

/** A client that has cached calls, or whose late duplicates must still be distinguished from new calls. */
interface KnownClient {
  readonly life: number;
  /** All calls up to this sequence number have finished, and their duplicates must not be executed. */
  acknowledged: number;
  readonly sequences: Set<number>;
  expiresAtMs: number;
  /**
   * True if the cache holds no executed calls of this client, only refusals. The client's record then counts against
   * `refusalBytesMax` instead of `bytesMax`.
   */
  isForRefusals: boolean;
}

interface NewCall {
  readonly from: Address;
  readonly answer: Answer | null;
  /** Sequence number up to which the client's calls have finished. */
  readonly acknowledged: number;
  readonly replyBytesMax: number;
  readonly nowMs: number;
}

/** Approximate memory overhead of an entry and of a client. */
export const ENTRY_BYTES = 200;
export const CLIENT_BYTES = 200;

/** Log records that persist the cache. */
export type Remembered =
  | { readonly type: 'client'; readonly client: string; readonly life: number; readonly acknowledged: number }
  /** A null `answer` means that execution started. After a crash its result is unknown. */
  | { readonly type: 'call'; readonly id: CallId; readonly from: Address; readonly answer: Answer | null };

/** Result of a cache lookup. */
export type Lookup =
  | { readonly type: 'known'; readonly entry: Entry }
  /** A duplicate of an acknowledged call, or a call from an earlier client incarnation. */
  | { readonly type: 'over' }
  | { readonly type: 'new' };

/**
 * Caches executed calls and their replies for as long as a duplicate can arrive. Acknowledged calls are replaced by a
 * single sequence number per client. The cache never exceeds its memory budget and never evicts: a call that does not
 * fit is refused.
 */
export class ReplyCache {
  bytes = 0;
  /**
   * Part of `bytes` used by cached refusals. They have a separate budget, so they cannot crowd out calls in an
   * overload.
   */
  refusalBytes = 0;
  /** Entries by client and sequence number, in order of expiry. */
  entries: Map<string, Entry> = new Map();
  clients: Map<string, KnownClient> = new Map();
  readonly bytesMax: number;
  /** Additional budget for cached refusals, on top of `bytesMax`. */
  readonly refusalBytesMax: number;
  readonly lifetimeMs: number;

  constructor(options: { readonly bytesMax: number; readonly refusalBytesMax: number; readonly lifetimeMs: number }) {
    this.bytesMax = options.bytesMax;
    this.refusalBytesMax = options.refusalBytesMax;
    this.lifetimeMs = options.lifetimeMs;
  }

  get isEmpty(): boolean {
    return this.entries.size === 0 && this.clients.size === 0;
  }

  find({ client, life, sequence }: CallId): Lookup {
    const record = this.clients.get(client);
    if (record === undefined || life > record.life) return { type: 'new' };
    if (life < record.life) return { type: 'over' };
    const entry = this.entries.get(keyOf(client, sequence));
    if (entry !== undefined) return { type: 'known', entry };
    return sequence <= record.acknowledged ? { type: 'over' } : { type: 'new' };
  }

  /** Returns true if the call comes from an earlier incarnation of its client. */
  isOfEarlierLife({ client, life }: Pick<CallId, 'client' | 'life'>): boolean {
    return life < (this.clients.get(client)?.life ?? 0);
  }

  /**
   * Drops a client's cached replies up to sequence number `through`. If the client has a new incarnation number, drops
   * all replies to its earlier incarnations instead.
   */
  acknowledge(of: Pick<CallId, 'client' | 'life'>, through: number, nowMs: number): void {
    const record = this.clients.get(of.client);
    if (record === undefined || record.life > of.life) return;
    if (record.life < of.life) {
      this.beginLife(of, nowMs + this.lifetimeMs, record.isForRefusals); // the new record counts against the same memory budget
      return;
    }
    record.expiresAtMs = nowMs + this.lifetimeMs;
    if (through > record.acknowledged) this.drop(of.client, record, through);
  }

  /**
   * Records a client's new incarnation number, so that delayed calls of its earlier incarnations are not executed. A
   * client that is not in the cache yet is added only if the budget for refusals has space.
   */
  acknowledgeLife(of: Pick<CallId, 'client' | 'life'>, nowMs: number): void {
    if (this.clients.has(of.client)) this.acknowledge(of, 0, nowMs);
    else if (this.hasRoomForRefusal({ ...of, sequence: 0 })) this.beginLife(of, nowMs + this.lifetimeMs, true);
  }

  private drop(client: string, record: KnownClient, through: number): void {
    const from = record.acknowledged + 1;
    record.acknowledged = through;
    // Entries below `from` were already dropped or are still executing. Iterate over the newly acknowledged range or
    // over the client's cached sequence numbers, whichever is smaller.
    if (through - from < record.sequences.size) {
      for (let sequence = from; sequence <= through; sequence += 1) this.dropOne(client, record, sequence);
    } else {
      for (const sequence of record.sequences) if (sequence <= through) this.dropOne(client, record, sequence);
    }
  }

  private dropOne(client: string, record: KnownClient, sequence: number): void {
    const entry = this.entries.get(keyOf(client, sequence));
    if (entry !== undefined && entry.answer !== null) this.forget(client, record, sequence);
  }

  /** Returns the bytes that a new call would add. */
  private cost({ client }: CallId, replyBytesMax: number): number {
    const isNew = this.clients.get(client)?.isForRefusals ?? true;
    return ENTRY_BYTES + replyBytesMax + (isNew ? CLIENT_BYTES : 0);
  }

  hasRoom(id: CallId, replyBytesMax: number): boolean {
    return this.bytes - this.refusalBytes + this.cost(id, replyBytesMax) <= this.bytesMax;
  }

  hasRoomForRefusal({ client }: CallId): boolean {
    const cost = ENTRY_BYTES + (this.clients.has(client) ? 0 : CLIENT_BYTES);
    return this.refusalBytes + cost <= this.refusalBytesMax;
  }

  /** Returns the time, by the cache's clock, at which enough entries will have expired for this call to fit. */
  roomAtMs(id: CallId, replyBytesMax: number): number {
    let excess = this.bytes - this.refusalBytes + this.cost(id, replyBytesMax) - this.bytesMax;
    let atMs = 0;
    for (const { answer, bytes, expiresAtMs } of this.entries.values()) {
      if (excess <= 0) break;
      if (answer?.type === 'refused') continue;
      excess -= bytes;
      atMs = expiresAtMs;
    }
    return atMs;
  }

  /** Adds a call when its first copy arrives, and applies the acknowledgement that came with it. */
  add(id: CallId, call: NewCall): Entry {
    const expiresAtMs = call.nowMs + this.lifetimeMs;
    const { from, answer } = call;
    const entry = { id, answer, from, expiresAtMs, bytes: ENTRY_BYTES + call.replyBytesMax };
    this.count(entry, entry.bytes);
    this.entries.set(keyOf(id.client, id.sequence), entry);
    const record = this.clientOf(id, expiresAtMs, answer?.type === 'refused');
    record.sequences.add(id.sequence);
    if (call.acknowledged > record.acknowledged) this.drop(id.client, record, call.acknowledged);
    return entry;
  }

  private count({ answer }: Entry, bytes: number): void {
    this.bytes += bytes;
    if (answer?.type === 'refused') this.refusalBytes += bytes;
  }

  private clientOf({ client, life }: CallId, expiresAtMs: number, isForRefusals: boolean): KnownClient {
    const known = this.clients.get(client);
    const record = known?.life === life ? known : this.beginLife({ client, life }, expiresAtMs, isForRefusals);
    record.expiresAtMs = expiresAtMs;
    if (record.isForRefusals && !isForRefusals) {
      record.isForRefusals = false;
      this.refusalBytes -= CLIENT_BYTES;
    }
    return record;
  }

  /**
   * Starts a new client incarnation. Calls of earlier ones are never executed from now on, so their entries are
   * dropped.
   */
  private beginLife(
    { client, life }: Pick<CallId, 'client' | 'life'>,
    expiresAtMs: number,
    isForRefusals = false,
  ): KnownClient {
    const earlier = this.clients.get(client);
    if (earlier !== undefined) this.forgetClient(client, earlier);
    const record = { life, acknowledged: 0, sequences: new Set<number>(), expiresAtMs, isForRefusals };
    this.clients.set(client, record);
    this.countClient(record, CLIENT_BYTES);
    return record;
  }

  private countClient({ isForRefusals }: KnownClient, bytes: number): void {
    this.bytes += bytes;
    if (isForRefusals) this.refusalBytes += bytes;
  }

  /** Stores a call's result, or drops the entry if the client has acknowledged the call in the meantime. */
  finish(id: CallId, result: Result): void {
    const record = this.clients.get(id.client);
    const entry = this.entries.get(keyOf(id.client, id.sequence));
    if (record?.life !== id.life || entry === undefined) return;
    if (id.sequence <= record.acknowledged) return this.forget(id.client, record, id.sequence);
    this.replace(entry, { type: 'reply', result });
  }

  private replace(entry: Entry, answer: Answer): void {
    entry.answer = answer;
    this.resize(entry);
  }

  private resize(entry: Entry): void {
    const bytes = ENTRY_BYTES + bytesOf(entry.answer);
    this.bytes += bytes - entry.bytes;
    entry.bytes = bytes;
  }

  /** Yields the log records from which `restore` rebuilds the cache. */
  *remembered(): Iterable<Remembered> {
    for (const [client, { life, acknowledged }] of this.clients) {
      yield { type: 'client', client, life, acknowledged };
    }
    for (const { id, from, answer } of this.entries.values()) yield { type: 'call', id, from, answer };
  }

  /** Restores a logged entry with a full lifetime, since the server does not know how long it was down. */
  restore(remembered: Remembered): void {
    if (remembered.type === 'client') {
      this.beginLife(remembered, this.lifetimeMs).acknowledged = remembered.acknowledged;
    } else {
      const { id, from, answer } = remembered;
      const found = this.find(id);
      if (found.type === 'known') this.replace(found.entry, answer ?? INTERRUPTED);
      else if (found.type === 'new') {
        const call = { from, answer: answer ?? INTERRUPTED, acknowledged: 0, replyBytesMax: 0, nowMs: 0 };
        this.resize(this.add(id, call));
      }
    }
  }

  /** Drops the entries for which no duplicate can arrive any more. */
  expire(nowMs: number): void {
    for (const [key, entry] of this.entries) {
      if (entry.expiresAtMs >= nowMs) break;
      const { client, sequence } = entry.id;
      const record = this.clients.get(client);
      if (entry.answer !== null && record !== undefined) {
        this.forget(client, record, sequence);
        continue;
      }
      // Still executing: extend the lifetime and move the entry to the end of the expiry order.
      this.entries.delete(key);
      entry.expiresAtMs = nowMs + this.lifetimeMs;
      this.entries.set(key, entry);
    }
  }

  /** Drops clients that have been silent for so long that no duplicate of their calls can arrive. */
  expireClients(nowMs: number): void {
    for (const [client, record] of this.clients) {
      if (record.sequences.size === 0 && record.expiresAtMs < nowMs) this.forgetClient(client, record);
    }
  }

  private forget(client: string, record: KnownClient, sequence: number): void {
    const key = keyOf(client, sequence);
    const entry = this.entries.get(key);
    if (entry !== undefined) this.count(entry, -entry.bytes);
    this.entries.delete(key);
    record.sequences.delete(sequence);
  }

  private forgetClient(client: string, record: KnownClient): void {
    for (const sequence of record.sequences) this.forget(client, record, sequence);
    this.clients.delete(client);
    this.countClient(record, -CLIENT_BYTES);
  }
}

const INTERRUPTED: Answer = {
  type: 'reply',
  result: { type: 'interrupted', message: 'the server stopped while it executed the call' },
};

function bytesOf(answer: Answer | null): number {
  if (answer?.type !== 'reply') return 0;
  const { result } = answer;
  switch (result.type) {
    case 'done':
      return result.body.length;
    case 'rejected':
    case 'failed':
    case 'unavailable':
    case 'interrupted':
      return result.message.length;
    case 'sessionExpired':
      return 0;
    default:
      return result satisfies never;
  }
}

function keyOf(client: string, sequence: number): string {
  return `${client}\n${sequence}`;
}
