import { isRetired, type Merge, type Split, type StoreMap } from '../map.ts';

/** The start or end of a split or merge, for the log. */
export type TransferEvent =
  | { readonly type: 'splitStarted' | 'splitFinished' | 'splitCanceled'; readonly split: Split }
  | { readonly type: 'mergeStarted' | 'mergeFinished' | 'mergeCanceled'; readonly merge: Merge };

export function transferEvents(before: StoreMap, after: StoreMap): TransferEvent[] {
  const isCanceled = (transfer: Split | Merge) => isRetired(after, targetOf(transfer));
  return [
    ...except(before.splits, after.splits).map(
      (split) => ({ type: isCanceled(split) ? 'splitCanceled' : 'splitFinished', split }) as const,
    ),
    ...except(before.merges, after.merges).map(
      (merge) => ({ type: !merge.isWidened && isCanceled(merge) ? 'mergeCanceled' : 'mergeFinished', merge }) as const,
    ),
    ...except(after.splits, before.splits).map((split) => ({ type: 'splitStarted', split }) as const),
    ...except(after.merges, before.merges).map((merge) => ({ type: 'mergeStarted', merge }) as const),
  ];
}

function targetOf(transfer: Split | Merge): number {
  return 'merged' in transfer ? transfer.merged.group : Math.max(...transfer.heirs.map(({ group }) => group));
}

function except<T extends Split | Merge>(items: readonly T[] = [], others: readonly T[] = []): T[] {
  return items.filter((item) => others.every((other) => targetOf(other) !== targetOf(item)));
}
