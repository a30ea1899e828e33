/**
 * The position of a message in its topic, which users see as `Message.revision`. The messages of one transaction share
 * a store revision, but a subscriber must be able to resume between them. So the last one has that revision as its
 * position, and the others count up to it in thousandths: 41.001, 41.002, 42. Their keys end in `-1`, `-2` and so on.
 *
 * A restore starts the store at a high revision. From 2^43 on, a number is too coarse for thousandths, so the steps are
 * larger. The messages for which no step is left share the last one, and resuming there repeats them.
 */
import type { KeyValue } from '../../client/kv/key-value.ts';

export const MESSAGES_PER_TRANSACTION_MAX = 1_000;
const SIGNIFICAND_BITS = 53;

export function keySuffix(index: number, count: number): string {
  return index === count - 1 ? '' : `-${index + 1}`;
}

export function positionOf(kv: KeyValue): number {
  const number = numberOf(kv);
  if (number === MESSAGES_PER_TRANSACTION_MAX) return kv.modRevision;
  const steps = stepsBelow(kv.modRevision);
  return kv.modRevision - 1 + Math.min(number, steps - 1) / steps;
}

/** Whether a message must be delivered to a subscriber that resumes after `position`. */
export function isAfter(kv: KeyValue, position: number): boolean {
  return (numberOf(kv) < stepsBelow(kv.modRevision) ? positionOf(kv) : kv.modRevision) > position;
}

export function comparePositions(a: KeyValue, b: KeyValue): number {
  return a.modRevision - b.modRevision || numberOf(a) - numberOf(b);
}

/** Returns the message's number in its transaction, from 1. The last message has the maximum. */
function numberOf({ keyText }: KeyValue): number {
  return Number(/\/[0-9a-z]*-(\d{1,3})$/.exec(keyText)?.[1] ?? MESSAGES_PER_TRANSACTION_MAX);
}

function stepsBelow(revision: number): number {
  return Math.min(2 ** (SIGNIFICAND_BITS - revision.toString(2).length), MESSAGES_PER_TRANSACTION_MAX);
}
