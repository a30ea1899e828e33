import type { Operation } from '../../../../api/kv_pb.ts';
import { nameIn, namePrefix } from '../../../../api/queue-keys.ts';
import { type Lock, readWriteSetOf } from '../../../../api/read-write-set.ts';
import { overlap, spanOf } from '../../../../api/span.ts';
import { toKeyRange } from '../../../../client/kv/selection.ts';

/** Returns the keys and ranges that an operation may compare, read or write, in any branch. */
export function locksOf(operation: Operation): readonly Lock[] {
  return readWriteSetOf(operation).keys.map(widenToTopic);
}

/**
 * Publishing locks the whole topic, because a message's position comes from its revision. If two transactions published
 * at one revision, a subscriber that resumed after one message would skip the other.
 */
function widenToTopic(lock: Lock): Lock {
  const name = lock.isExclusive && lock.span.single ? nameIn('topic', lock.span.from) : null;
  if (name === null) return lock;
  return { span: spanOf(toKeyRange({ prefix: namePrefix('topic', name) })), isExclusive: true };
}

/** The combined read/write set of several operations. */
export class LockSet {
  /** The single keys in the set. The value is true if the key is written, and false if it is only read. */
  readonly #keys: Map<string, boolean> = new Map();
  readonly #ranges: Lock[] = [];
  readonly #all: Lock[] = [];

  get size(): number {
    return this.#all.length;
  }

  add(locks: readonly Lock[]): void {
    for (const lock of locks) {
      const { span, isExclusive } = lock;
      this.#all.push(lock);
      if (span.single) this.#keys.set(span.from, isExclusive || this.#keys.get(span.from) === true);
      else this.#ranges.push(lock);
    }
  }

  /** Whether `locks` and this set conflict: one of them writes a key that the other reads or writes. */
  conflictsWith(locks: readonly Lock[]): boolean {
    return locks.some(({ span, isExclusive }) => {
      const isWritten = span.single ? this.#keys.get(span.from) : undefined;
      if (isWritten !== undefined && (isWritten || isExclusive)) return true;
      const others = span.single ? this.#ranges : this.#all;
      return others.some((other) => (isExclusive || other.isExclusive) && overlap(span, other.span));
    });
  }
}
