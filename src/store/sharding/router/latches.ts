/**
 * Keeps the cross-shard transactions of one router from competing with each other for locks. Before its first attempt, a
 * transaction takes a latch on each of its keys, as in CockroachDB. If one is taken, the transaction waits in that
 * latch's queue, first in, first out. It has sent nothing yet, so it holds no lock.
 *
 * Latches only delay attempts. Safety, and conflicts that latches miss, are left to the shards' locks. That allows
 * three simplifications:
 *
 * - A transaction waits in one queue only, and only once. It then takes those of its other latches that are free. So
 *   there is no deadlock or starvation here, and a waiting transaction delays nobody on its other keys.
 * - A range has one latch, which conflicts only with the same range.
 * - A transaction loses its latches as soon as it may be waiting for something that those behind it do not need.
 */
import { assert } from '../../../kernel/assert.ts';
import { renewed } from '../../../kernel/data/renewed.ts';
import { Part } from '../../../kernel/process.ts';
import type { Lock } from '../../api/read-write-set.ts';
import type { Router } from './router.ts';

/** Maximum number of transactions to resume in one step. */
const RESUMED_MAX = 256;
/**
 * A queued transaction is rejected this long before its timeout, or this fraction of the timeout if that is less. An
 * overloaded queue would otherwise serve only callers that are about to give up. A write that is cross-shard only
 * because of its lease is not rejected, and so ends as `unknownOutcome` if its timeout passes in the queue.
 */
const TIMEOUT_MARGIN = { ms: 1_500, fraction: 0.3 };
/**
 * Queueing time after which a native client's transaction may be shed: the default timeout less the margin, because
 * older native clients send no timeout. Shedding starts only once a caller has waited longer and then cancelled, so
 * that callers with long timeouts stay queued.
 */
const NATIVE_WAIT_MS = 3_500;

/** Whether each latch is needed exclusively, by the latch's name. */
type LatchModes = ReadonlyMap<string, boolean>;

interface Latch {
  holderCount: number;
  isExclusive: boolean;
  /** The top-level tasks that wait for this latch, oldest first. Null until a task has had to wait. */
  queue: Set<number> | null;
}

interface Waiter {
  readonly effectId: number;
  readonly modes: LatchModes;
  /** The latch in whose queue the task waits. */
  readonly name: string;
  readonly sinceMs: number;
}

export class Latches extends Part<never, 'batch'> {
  /** The latches that are held, by name. A latch with a queue is always held. */
  latches: Map<string, Latch> = new Map();
  /** The latches that each top-level task holds, oldest holder first. */
  holders: Map<number, { readonly names: readonly string[]; readonly sinceMs: number }> = new Map();
  /** The queued transactions, by the id of their top-level task. */
  readonly waiters: Map<number, Waiter> = new Map();
  /** Maps each top-level task that has left its queue, and has yet to be resumed, to the effect that it waits for. */
  readonly ready: Map<number, number> = new Map();
  /** The latches in whose queues a caller has given up since the last tick, after more than `NATIVE_WAIT_MS`. */
  readonly overloaded: Set<string> = new Set();

  /**
   * Acquires a task's latches, and resolves the effect with `root` once the task may send its prepares, which is at
   * once if all are free.
   */
  acquire(effectId: number, root: number, locks: readonly Lock[], router: Router): void {
    const modes = latchModes(locks);
    const name = this.findBusiest(modes);
    if (name === null) {
      this.hold(root, modes, null);
      return router.settle(effectId, root);
    }
    const latch = this.latchOf(name);
    latch.queue ??= new Set();
    latch.queue.add(root);
    this.waiters.set(root, { effectId, modes, name, sinceMs: this.now() });
  }

  /** Releases the latches of a top-level task, or takes it out of its queue. Does nothing for any other task. */
  release(root: number): void {
    const waiter = this.waiters.get(root);
    if (waiter !== undefined) {
      this.waiters.delete(root);
      this.latchOf(waiter.name).queue?.delete(root);
      return this.advance(waiter.name);
    }
    const names = this.holders.get(root)?.names;
    if (names === undefined) return;
    this.holders.delete(root);
    const awaited: string[] = [];
    for (const name of names) {
      const latch = this.latchOf(name);
      latch.holderCount -= 1;
      if (queueLength(latch) > 0) awaited.push(name);
      else if (latch.holderCount === 0) this.latches.delete(name);
    }
    for (const name of awaited) this.advance(name);
  }

  /**
   * Releases the latches of a task that a failed group blocks. All tasks queued behind it proceed to the shards at
   * once, so that each either commits or discovers what blocks it. One at a time, each would take as long to find out
   * as this task did.
   */
  onBlocked(root: number): void {
    const names = this.holders.get(root)?.names;
    if (names === undefined) return; // `release` would take a waiter out of its queue without resuming it
    for (const name of names) for (const waiting of this.latchOf(name).queue ?? []) this.dequeue(waiting);
    this.release(root);
  }

  onCancel(root: number): void {
    const waiter = this.waiters.get(root);
    if (waiter !== undefined && this.now() - waiter.sinceMs > NATIVE_WAIT_MS) this.overloaded.add(waiter.name);
  }

  /** Rejects the tasks that have waited too long for a latch, and releases latches that have been held too long. */
  onTick(router: Router): void {
    this.latches = renewed(this.latches);
    this.holders = renewed(this.holders);
    for (const [root, waiter] of this.waiters) this.refuseIfOverdue(root, waiter, router);
    this.overloaded.clear();
    for (const [root, { sinceMs }] of this.holders) {
      if (this.now() - sinceMs < router.limits.recoveryTimeoutMs) return;
      this.release(root);
    }
  }

  /**
   * Resumes the tasks that have left their queues. The router calls this just before it sends its batches, so a task's
   * `prepare` follows its predecessor's `commit` in the same log entry, and a hot lock changes hands in every round.
   */
  resumeReady(router: Router): void {
    if (this.ready.size === 0) return;
    for (const [root, effectId] of this.ready.entries().take(RESUMED_MAX).toArray()) {
      this.ready.delete(root);
      router.settle(effectId, root);
    }
    if (this.ready.size > 0) this.setTimer('batch', 0);
  }

  private refuseIfOverdue(root: number, waiter: Waiter, router: Router): void {
    const { name, deadlineMs, hasCommandResult, caller } = router.roots.get(root);
    if (hasCommandResult || typeof name !== 'number') return;
    const marginMs = Math.min(TIMEOUT_MARGIN.ms, TIMEOUT_MARGIN.fraction * (deadlineMs - waiter.sinceMs));
    const isNearTimeout = this.now() >= deadlineMs - marginMs;
    const mayTimeOut = caller?.retriesWhenBlocked === true && this.now() - waiter.sinceMs > NATIVE_WAIT_MS;
    if (isNearTimeout || (mayTimeOut && this.overloaded.has(waiter.name))) router.roots.failAsOverloaded(root, router);
  }

  /** Returns the latch with the longest queue among those that cannot be taken now, or null if all can. */
  private findBusiest(modes: LatchModes): string | null {
    let busiest: string | null = null;
    let longest = -1;
    for (const [name, isExclusive] of modes) {
      const latch = this.latches.get(name);
      if (latch === undefined || isAvailable(latch, isExclusive)) continue;
      if (queueLength(latch) > longest) [busiest, longest] = [name, queueLength(latch)];
    }
    return busiest;
  }

  /** Takes the latch for which the task has waited, and all others that are available. */
  private hold(root: number, modes: LatchModes, awaited: string | null): void {
    const names: string[] = [];
    for (const [name, isExclusive] of modes) {
      const latch = this.latches.get(name) ?? { holderCount: 0, isExclusive, queue: null };
      if (name !== awaited && !isAvailable(latch, isExclusive)) continue;
      latch.holderCount += 1;
      latch.isExclusive = isExclusive;
      this.latches.set(name, latch);
      names.push(name);
    }
    this.holders.set(root, { names, sinceMs: this.now() });
  }

  /** Passes a latch to the head of its queue: to one writer, or to all readers up to the next writer. */
  private advance(name: string): void {
    const latch = this.latchOf(name);
    for (const root of latch.queue ?? []) {
      const { modes } = this.waiterOf(root);
      if (!isCompatible(latch, modes.get(name) === true)) return;
      this.dequeue(root);
      this.hold(root, modes, name);
    }
  }

  private dequeue(root: number): void {
    const { effectId, name } = this.waiterOf(root);
    this.waiters.delete(root);
    this.latchOf(name).queue?.delete(root);
    if (this.ready.set(root, effectId).size === 1) this.setTimer('batch', 0);
  }

  private latchOf(name: string): Latch {
    const latch = this.latches.get(name);
    assert(latch !== undefined, 'a latch must exist while a task holds it or waits for it');
    return latch;
  }

  private waiterOf(root: number): Waiter {
    const waiter = this.waiters.get(root);
    assert(waiter !== undefined, () => `task ${root} must be a waiter while it is in the queue of a latch`);
    return waiter;
  }
}

function latchModes(locks: readonly Lock[]): LatchModes {
  const modes = new Map<string, boolean>();
  for (const { span, isExclusive } of locks) {
    const name = span.single ? span.from : `${span.from}\0${span.to}`;
    if (isExclusive || !modes.has(name)) modes.set(name, isExclusive);
  }
  return modes;
}

function queueLength({ queue }: Latch): number {
  return queue?.size ?? 0;
}

function isCompatible(latch: Latch, isExclusive: boolean): boolean {
  return latch.holderCount === 0 || !(isExclusive || latch.isExclusive);
}

/** Whether a task may take the latch without overtaking another. */
function isAvailable(latch: Latch, isExclusive: boolean): boolean {
  return queueLength(latch) === 0 && isCompatible(latch, isExclusive);
}
