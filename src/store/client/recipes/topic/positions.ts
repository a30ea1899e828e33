/**
 * The position of a message in its topic, which users see as `Message.revision`. The messages of one transaction share
 * a store revision, but a subscriber must be able to resume between them. So the last one has that revision as its
 * position, and the others count up to it in thousandths: 41.001, 41.002, 42. Their keys end in `-1`, `-2` and so on.
 */
import type { KeyValue } from '../../kv/key-value.ts';

export const MESSAGES_PER_TRANSACTION_MAX = 1_000;

export function keySuffix(index: number, count: number): string {
  return index === count - 1 ? '' : `-${index + 1}`;
}

export function positionOf({ keyText, modRevision }: KeyValue): number {
  const number = /\/[0-9a-z]*-(\d{1,3})$/.exec(keyText)?.[1];
  return number === undefined ? modRevision : modRevision - 1 + Number(number) / MESSAGES_PER_TRANSACTION_MAX;
}
