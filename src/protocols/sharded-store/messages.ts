import type { Address } from '../../kernel/index.ts';

/** Keys are put into partitions by a number made of each key, or by where they lie in the order of keys. */
export type Partitioning =
  | { readonly type: 'fixed'; readonly count: number }
  | { readonly type: 'ranges'; readonly from: readonly string[] };

export function partitionOf(key: string, partitioning: Partitioning): number {
  if (partitioning.type === 'ranges') return partitioning.from.findLastIndex((from) => from <= key);
  return [...key].reduce((sum, letter) => 31 * sum + (letter.codePointAt(0) ?? 0), 0) % partitioning.count;
}

/** Adds to some keys, at all of these shards or at none; each is told which keys are its part. */
export interface Transaction {
  readonly id: string;
  readonly parts: ReadonlyMap<Address, Readonly<Record<string, number>>>;
}

export type Outcome = 'committed' | 'refused';

/** Holds what is in a partition that moves; a later move has a higher epoch. */
export interface Moving {
  readonly partition: number;
  readonly to: Address;
  readonly epoch: number;
  readonly values: ReadonlyMap<string, number>;
}

export type Message =
  | { readonly type: 'map?' }
  | { readonly type: 'map'; readonly owners: readonly Address[] }
  | { readonly type: 'prepare'; readonly transaction: Transaction }
  | { readonly type: 'state'; readonly id: string; readonly state: 'prepared' | Outcome }
  | { readonly type: 'finish'; readonly id: string; readonly outcome: Outcome }
  /** This asks for a transaction's state. A shard that does not know it refuses it from then on. */
  | { readonly type: 'state?'; readonly id: string }
  | { readonly type: 'move'; readonly partition: number; readonly to: Address }
  | { readonly type: 'give'; readonly partition: number; readonly to: Address; readonly epoch: number }
  | ({ readonly type: 'take' } & Moving)
  | { readonly type: 'taken'; readonly partition: number; readonly epoch: number }
  | { readonly type: 'given'; readonly partition: number; readonly epoch: number };

export const AGAIN_MS = 200;
