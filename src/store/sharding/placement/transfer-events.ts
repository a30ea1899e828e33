import { equal } from '../../../kernel/data/equal.ts';
import type { Merge, Split, StoreMap } from '../map.ts';

/** The start or end of a split or merge, for the log. */
export type TransferEvent =
  | { readonly type: 'splitStarted' | 'splitFinished'; readonly split: Split }
  | { readonly type: 'mergeStarted' | 'mergeFinished'; readonly merge: Merge };

export function transferEvents(before: StoreMap, after: StoreMap): TransferEvent[] {
  return [
    ...except(before.splits, after.splits).map((split) => ({ type: 'splitFinished', split }) as const),
    ...except(before.merges, after.merges).map((merge) => ({ type: 'mergeFinished', merge }) as const),
    ...except(after.splits, before.splits).map((split) => ({ type: 'splitStarted', split }) as const),
    ...except(after.merges, before.merges).map((merge) => ({ type: 'mergeStarted', merge }) as const),
  ];
}

function except<T>(items: readonly T[] = [], others: readonly T[] = []): T[] {
  return items.filter((item) => !others.some((other) => equal(item, other)));
}
