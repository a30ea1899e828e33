import { type Address, Process } from '../../kernel/index.ts';

type Message =
  | { readonly type: 'write' }
  /** The time is the cache's own, and comes back to it. */
  | { readonly type: 'fetch'; readonly atMs: number }
  | { readonly type: 'copy'; readonly version: number; readonly leaseMs: number; readonly fromMs: number }
  | { readonly type: 'changed'; readonly version: number; readonly update: Update }
  | { readonly type: 'noted'; readonly version: number };

/** A cache is told that what it has is old, what is new, or what to do to it. */
export type Update =
  | { readonly type: 'notice' }
  | { readonly type: 'data'; readonly version: number }
  | { readonly type: 'operation'; readonly add: number };

/** A clock may be slow: a cache stops early, so that it is not late by the origin's. */
const USABLE = 0.9;

/**
 * "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency" (Gray and Cheriton, 1989): whoever has a
 * copy is promised to be asked before it changes, for a time. So a write waits for all who have one, or until their time is over.
 */
export class Origin extends Process<Message, Address> {
  /** @internal */
  version = 0;
  /** A writer was told that this version is there. @internal */
  written = 0;
  /** @internal */
  holders: Set<Address> = new Set();
  /** These have not said yet that they know of the change. @internal */
  awaited: Set<Address> = new Set();
  /** @internal */
  readonly update: Update['type'];
  /** Is infinite for a promise without an end: one cache that is gone then holds up every write for ever. @internal */
  readonly leaseMs: number;

  constructor(update: Update['type'], leaseMs: number) {
    super();
    this.update = update;
    this.leaseMs = leaseMs;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'write' && this.awaited.size === 0) this.write();
    if (message.type === 'fetch' && this.awaited.size === 0) {
      this.holders.add(from);
      if (Number.isFinite(this.leaseMs)) this.setTimer(from, this.leaseMs);
      this.send(from, { type: 'copy', version: this.version, leaseMs: this.leaseMs, fromMs: message.atMs });
    }
    if (message.type !== 'noted' || message.version !== this.version) return;
    this.awaited.delete(from);
    this.endIfKnown();
  }

  override onTimer(holder: Address): void {
    this.holders.delete(holder);
    this.awaited.delete(holder);
    this.endIfKnown();
  }

  protected write(): void {
    this.version += 1;
    this.awaited = new Set(this.holders);
    for (const each of this.holders) {
      this.send(each, { type: 'changed', version: this.version, update: this.updateOf(this.version) });
    }
    if (this.update === 'notice') this.holders.clear();
    this.endIfKnown();
  }

  protected endIfKnown(): void {
    if (this.awaited.size === 0) this.written = this.version;
  }

  private updateOf(version: number): Update {
    if (this.update === 'notice') return { type: 'notice' };
    return this.update === 'data' ? { type: 'data', version } : { type: 'operation', add: 1 };
  }
}

/**
 * Answers its readers by itself while its copy is promised to be good. It looks at the clock each time: a timer that says so would
 * be late in a process that was held up.
 */
export class Cache extends Process<Message, 'read'> {
  copy: number | null = null;
  untilMs = 0;
  /** It has been told of this version: an older copy that was sent before comes too late. */
  newest = 0;
  /** It has answered its readers with these versions. */
  answers: number[] = [];
  readonly origin: Address;

  constructor(origin: Address) {
    super();
    this.origin = origin;
  }

  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    if (this.now() >= this.untilMs) this.copy = null;
    if (this.copy === null) this.send(this.origin, { type: 'fetch', atMs: this.now() });
    else this.answers.push(this.copy);
    this.setTimer('read', 100, 300);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'copy' && message.version >= this.newest) {
      this.copy = message.version;
      this.untilMs = Math.max(this.untilMs, message.fromMs + message.leaseMs * USABLE);
    }
    if (message.type !== 'changed') return;
    if (message.version > this.newest) this.copy = this.after(message.update);
    this.newest = Math.max(this.newest, message.version);
    this.send(from, { type: 'noted', version: message.version });
  }

  private after(update: Update): number | null {
    if (this.copy === null || update.type === 'notice') return null;
    return update.type === 'data' ? update.version : this.copy + update.add;
  }
}

/** Writes at its own pace. */
export class Writer extends Process<Message, 'write'> {
  writes: number;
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
    this.send(this.origin, { type: 'write' });
    this.writes -= 1;
    if (this.writes > 0) this.onStart();
  }

  override onMessage(): void {}
}
