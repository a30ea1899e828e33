import { toJson } from '../../../kernel/data/json.ts';
import type { Operation } from '../history.ts';
import type { QueueInput, Value } from '../models.ts';

/** One queued value: the indexes of its enqueue and dequeue operations, and their invocation and completion times. */
export interface Item {
  enqueue: number;
  enqueueBegin: number;
  enqueueEnd: number;
  /** Undefined if no completed dequeue returned the value. */
  dequeue: number | undefined;
  /**
   * Earliest time at which the value can have been dequeued. If no completed dequeue returned the value, this is the
   * invocation time of the first dequeue with an unknown outcome.
   */
  dequeueBegin: number;
  dequeueEnd: number;
  /**
   * Equal to `dequeueBegin` if the dequeue is known. Otherwise an estimate, or infinity if the value may have stayed in
   * the queue.
   */
  likelyDequeueBegin: number;
}

export interface QueueFacts {
  readonly items: ReadonlyMap<string, Item>;
  /**
   * For each operation, the id of the value that it enqueued or dequeued. Null for an empty or indeterminate dequeue.
   */
  readonly names: readonly (string | null)[];
  /** Whether a value was dequeued twice, or dequeued without being enqueued. */
  readonly hasInvalidDequeue: boolean;
}

/** Matches dequeues to enqueues. Returns null if a value is enqueued twice, which makes the matching ambiguous. */
export function queueFacts(operations: readonly Operation<QueueInput, Value>[]): QueueFacts | null {
  const items = new Map<string, Item>();
  const unknown: number[] = [];
  for (const [enqueue, { input, invokeAt, completeAt }] of operations.entries()) {
    if (input.type === 'dequeue') {
      if (completeAt === null) unknown.push(invokeAt);
      continue;
    }
    const name = nameOf(input.value);
    if (items.has(name)) return null;
    const end = Number.POSITIVE_INFINITY;
    items.set(name, {
      enqueue,
      enqueueBegin: invokeAt,
      enqueueEnd: completeAt ?? end,
      dequeue: undefined,
      dequeueBegin: end,
      dequeueEnd: end,
      likelyDequeueBegin: end,
    });
  }
  for (const item of items.values()) item.dequeueBegin = unknown[0] ?? Number.POSITIVE_INFINITY;
  let hasInvalidDequeue = false;
  const names = operations.map(({ input, output, invokeAt, completeAt }, dequeue) => {
    if (input.type === 'enqueue') return nameOf(input.value);
    if (completeAt === null || output === null) return null;
    const name = nameOf(output);
    const item = items.get(name);
    if (item === undefined || item.dequeue !== undefined) hasInvalidDequeue = true;
    else Object.assign(item, { dequeue, dequeueBegin: invokeAt, dequeueEnd: completeAt, likelyDequeueBegin: invokeAt });
    return name;
  });
  guessDequeueTimes([...items.values()], unknown);
  return { items, names, hasInvalidDequeue };
}

/**
 * Estimates when values were dequeued that no completed dequeue returned. If a value enqueued later was dequeued, FIFO
 * order means that a dequeue with an unknown outcome removed the earlier value first. Those dequeues are assigned in
 * time order, starting with the value that had to leave the queue soonest.
 * @param unknown  invocation times of the dequeues with an unknown outcome, in ascending order
 */
function guessDequeueTimes(items: readonly Item[], unknown: readonly number[]): void {
  const taken = items.filter(({ dequeue }) => dequeue !== undefined).sort((a, b) => b.enqueueBegin - a.enqueueBegin);
  const missing = items.filter(({ dequeue }) => dequeue === undefined).sort((a, b) => b.enqueueEnd - a.enqueueEnd);
  const needs: { readonly item: Item; readonly by: number }[] = [];
  let by = Number.POSITIVE_INFINITY;
  let index = 0;
  for (const item of missing) {
    for (; (taken[index]?.enqueueBegin ?? Number.NEGATIVE_INFINITY) > item.enqueueEnd; index += 1) {
      by = Math.min(by, (taken[index] as Item).dequeueEnd);
    }
    if (by < Number.POSITIVE_INFINITY) needs.push({ item, by });
  }
  needs.sort((a, b) => a.by - b.by || a.item.enqueueEnd - b.item.enqueueEnd);
  needs.forEach(({ item }, place) => {
    item.likelyDequeueBegin = unknown[place] ?? Number.POSITIVE_INFINITY;
  });
}

function nameOf(value: Value): string {
  return JSON.stringify(toJson(value));
}

/**
 * Returns whether the history contains one of the queue violations of Henzinger, Sezgin and Vafeiadis, "Aspect-oriented
 * linearizability proofs" (2013). The test is sound. For unique values it is also complete, unless some operations are
 * indeterminate.
 */
export function violatesQueue(operations: readonly Operation[], facts: QueueFacts): boolean {
  const items = [...facts.items.values()];
  return (
    facts.hasInvalidDequeue ||
    items.some(isDequeuedBeforeEnqueued) ||
    isOvertaken(items) ||
    isFoundEmpty(operations, facts, items)
  );
}

function isDequeuedBeforeEnqueued({ dequeue, dequeueEnd, enqueueBegin }: Item): boolean {
  return dequeue !== undefined && dequeueEnd < enqueueBegin;
}

/**
 * Detects a FIFO violation: a value was enqueued before another, but was still in the queue after the other was
 * dequeued.
 */
function isOvertaken(items: readonly Item[]): boolean {
  const byBegin = items.filter(({ dequeue }) => dequeue !== undefined).sort((a, b) => a.enqueueBegin - b.enqueueBegin);
  const byEnd = [...items].sort((a, b) => a.enqueueEnd - b.enqueueEnd);
  let inBefore = 0;
  let latest = Number.NEGATIVE_INFINITY;
  return byBegin.some(({ enqueueBegin, dequeueEnd }) => {
    for (; (byEnd[inBefore]?.enqueueEnd ?? Number.POSITIVE_INFINITY) < enqueueBegin; inBefore += 1) {
      latest = Math.max(latest, (byEnd[inBefore] as Item).dequeueBegin);
    }
    return latest > dequeueEnd;
  });
}

/** Detects a dequeue that returned empty although the queue was non-empty throughout the operation. */
function isFoundEmpty(operations: readonly Operation[], { names }: QueueFacts, items: readonly Item[]): boolean {
  const filled: { from: number; to: number }[] = [];
  for (const { enqueueEnd: from, dequeueBegin: to } of [...items].sort((a, b) => a.enqueueEnd - b.enqueueEnd)) {
    if (from >= to) continue;
    const last = filled.at(-1);
    if (last !== undefined && from < last.to) last.to = Math.max(last.to, to);
    else filled.push({ from, to });
  }
  return operations.some(({ invokeAt, completeAt }, index) => {
    if (names[index] !== null || completeAt === null) return false;
    const at = filled.findLastIndex(({ from }) => from < invokeAt);
    return (filled[at]?.to ?? Number.NEGATIVE_INFINITY) > completeAt;
  });
}
