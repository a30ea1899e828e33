/**
 * "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency" (Gray and Cheriton, 1989).
 *   1. A read that misses fetches the datum, and is answered with the copy. The cache also gets a lease on the datum, and
 *      serves reads locally until the lease's term ends.
 *   2. The origin completes a write only when every leaseholder has approved it or its lease has expired.
 *   3. While a write waits, the origin grants no leases, so that writes are not starved.
 * An unreachable or crashed cache delays a write by at most one term. An origin that restarts honours every lease that it
 * may have granted for a full term.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';

/** Identifies a fetch by the cache's incarnation and local time. The term is counted from that time. */
interface Request {
  readonly life: number;
  readonly atMs: number;
}

type Message =
  | { readonly type: 'write'; readonly version: number }
  | { readonly type: 'written'; readonly version: number }
  | { readonly type: 'fetch'; readonly request: Request }
  | { readonly type: 'copy'; readonly version: number; readonly leaseMs: number; readonly request: Request }
  | { readonly type: 'changed'; readonly version: number; readonly update: Update }
  | { readonly type: 'approved'; readonly version: number };

/** What a leaseholder receives on a write: an invalidation, the new data, or the operation to apply. */
export type Update =
  | { readonly type: 'notice' }
  | { readonly type: 'data'; readonly version: number }
  | { readonly type: 'operation'; readonly add: number };

type OriginRecord =
  { readonly type: 'lease'; readonly holder: Address } | { readonly type: 'write'; readonly version: number };

/** A cache uses only this share of a term, so that its lease ends first even if its clock is slower than the origin's. */
const USABLE_SHARE = 0.9;

/** The server. The datum is its version number, and each timer is the expiry of one holder's lease. */
export class Origin extends Process<Message, Address, OriginRecord> {
  /** @internal */
  version = 0;
  /** The caches whose lease may still be valid. @internal */
  holders: Set<Address> = new Set();
  /** The leaseholders that have yet to approve `version`. @internal */
  awaited: Set<Address> = new Set();
  /** The client that waits for `version` to be approved, or null. @internal */
  writer: Address | null = null;
  /** Whether `awaited` stems from a restart, so that there may be no writer whose retries repeat the requests. @internal */
  isRecovering = false;
  /** @internal */
  readonly update: Update['type'];
  /** The term. An infinite term is a callback: one unreachable cache then blocks all writes. @internal */
  readonly leaseMs: number;

  constructor(update: Update['type'], leaseMs: number) {
    super();
    this.update = update;
    this.leaseMs = leaseMs;
  }

  override onRecord(record: OriginRecord): void {
    if (record.type === 'lease') this.holders.add(record.holder);
    else this.version = record.version;
  }

  /** The last write may have been interrupted, so its approvals are collected again. */
  override onStart(): void {
    for (const holder of this.holders) this.startTerm(holder);
    this.awaited = this.approvers();
    this.isRecovering = this.awaited.size > 0;
    this.requestApprovals();
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'write') this.onWrite(from, message.version);
    if (message.type === 'fetch') this.onFetch(from, message.request);
    if (message.type === 'approved' && message.version === this.version) this.stopAwaiting(from);
  }

  override onTimer(holder: Address): void {
    this.holders.delete(holder);
    this.stopAwaiting(holder);
  }

  protected approvers(): Set<Address> {
    return new Set(this.holders);
  }

  protected isApproved(): boolean {
    return this.awaited.size === 0;
  }

  /** A fetch that must wait is retried by its cache. With an infinite term, no expiry makes up for a lost approval. */
  private onFetch(cache: Address, request: Request): void {
    if (this.awaited.size === 0) this.grant(cache, request);
    else if (this.isRecovering && !Number.isFinite(this.leaseMs)) this.requestApprovals();
  }

  private grant(holder: Address, request: Request): void {
    this.holders.add(holder);
    this.persist({ type: 'lease', holder });
    this.startTerm(holder);
    this.send(holder, { type: 'copy', version: this.version, leaseMs: this.leaseMs, request });
  }

  private startTerm(holder: Address): void {
    if (Number.isFinite(this.leaseMs)) this.setTimer(holder, this.leaseMs);
  }

  /** A retried write is not applied again. It only repeats the outstanding approval requests. */
  private onWrite(writer: Address, version: number): void {
    this.writer = writer;
    if (version > this.version) {
      this.version = version;
      this.persist({ type: 'write', version });
      this.awaited = this.approvers();
    }
    this.requestApprovals();
    this.replyIfApproved();
  }

  private requestApprovals(): void {
    for (const holder of this.awaited) {
      this.send(holder, { type: 'changed', version: this.version, update: this.latestUpdate() });
    }
  }

  private stopAwaiting(holder: Address): void {
    this.awaited.delete(holder);
    this.isRecovering &&= this.awaited.size > 0;
    this.replyIfApproved();
  }

  private replyIfApproved(): void {
    if (this.writer === null || !this.isApproved()) return;
    this.send(this.writer, { type: 'written', version: this.version });
    this.writer = null;
  }

  private latestUpdate(): Update {
    if (this.update === 'data') return { type: 'data', version: this.version };
    return this.update === 'notice' ? { type: 'notice' } : { type: 'operation', add: 1 };
  }
}

/** A read that has missed, and waits for a copy. */
interface Miss {
  /** The position of the read among those of its cache, from 1. */
  readonly number: number;
  readonly startedAtMs: number;
}

/**
 * Begins a read at random intervals, whether or not earlier reads have been answered. Each read checks the clock, because
 * an expiry timer is late in a paused process. The cache's readers run on its node, so a crash ends their reads.
 */
export class Cache extends Process<Message, 'read'> {
  copy: number | null = null;
  /** End of the lease on this node's clock. */
  untilMs = 0;
  /** The highest version seen. A copy or an update that is older was overtaken, and is ignored. */
  newest = 0;
  /** Number of reads that have begun. */
  reads = 0;
  /** Number of reads that were answered at once. */
  hits = 0;
  misses: Miss[] = [];
  /** The versions returned to readers, in the order in which the reads began. */
  answers: number[] = [];
  readonly origin: Address;
  readonly life: number;
  readonly readsMax: number;

  constructor(origin: Address, life: number, readsMax: number = Number.POSITIVE_INFINITY) {
    super();
    this.origin = origin;
    this.life = life;
    this.readsMax = readsMax;
  }

  override onStart(): void {
    this.onTimer();
  }

  /** The fetch is repeated for as long as a miss waits: it may have been lost, or have arrived during a write. */
  override onTimer(): void {
    if (this.reads < this.readsMax) this.read();
    if (this.misses.length > 0) {
      this.send(this.origin, { type: 'fetch', request: { life: this.life, atMs: this.now() } });
    }
    if (this.reads < this.readsMax || this.misses.length > 0) this.setTimer('read', 100, 300);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'copy') this.onCopy(message.version, message.leaseMs, message.request);
    if (message.type !== 'changed') return;
    if (message.version > this.newest) {
      this.copy = this.updated(message.version, message.update);
      this.newest = message.version;
    }
    this.send(from, { type: 'approved', version: message.version });
  }

  private read(): void {
    this.reads += 1;
    if (this.now() >= this.untilMs) this.copy = null;
    if (this.copy === null) {
      this.misses.push({ number: this.reads, startedAtMs: this.now() });
      return;
    }
    this.hits += 1;
    this.answers.push(this.copy);
  }

  /** An earlier incarnation may have approved a write that replaces the copy that it requested. */
  private onCopy(version: number, leaseMs: number, request: Request): void {
    if (request.life !== this.life || version < this.newest) return;
    this.copy = version;
    this.newest = version;
    this.untilMs = request.atMs + leaseMs * USABLE_SHARE;
    this.answerMisses(version);
  }

  /**
   * The copy was current at some instant of every read that began by the end of its lease. That includes the read that
   * caused the fetch, even if the term is zero or the lease has expired on the way. Later reads need a later fetch.
   */
  private answerMisses(version: number): void {
    const covered = this.misses.filter(({ startedAtMs }) => startedAtMs <= this.untilMs);
    this.answers.push(...covered.map(() => version));
    this.misses = this.misses.slice(covered.length);
  }

  /** An update applies only to the version just before it. Any other copy is invalidated. */
  private updated(version: number, update: Update): number | null {
    if (this.copy !== version - 1 || update.type === 'notice') return null;
    return update.type === 'data' ? update.version : this.copy + update.add;
  }
}

/** Writes the versions from 1 to `writes`, and retries each until it is acknowledged. */
export class Writer extends Process<Message, 'write'> {
  /** The highest version acknowledged. */
  written = 0;
  readonly writes: number;
  readonly origin: Address;

  constructor(origin: Address, writes: number) {
    super();
    this.origin = origin;
    this.writes = writes;
  }

  override onStart(): void {
    this.setTimer('write', 100, 500);
  }

  override onTimer(): void {
    if (this.written === this.writes) return;
    this.send(this.origin, { type: 'write', version: this.written + 1 });
    this.setTimer('write', 100, 500);
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'written') this.written = Math.max(this.written, message.version);
  }
}
