import { type Address, address } from '../../kernel/address.ts';
import type { Receipt, Row, Transaction, Versions } from './transaction.ts';

/** Keys are put into partitions by a number made of each key, or by where they lie in the order of keys. */
export type Partitioning =
  { readonly type: 'fixed'; readonly count: number } | { readonly type: 'ranges'; readonly from: readonly string[] };

export function partitionOf(key: string, partitioning: Partitioning): number {
  if (partitioning.type === 'ranges') return partitioning.from.findLastIndex((from) => from <= key);
  return [...key].reduce((sum, letter) => 31 * sum + (letter.codePointAt(0) ?? 0), 0) % partitioning.count;
}

export const CORE: Address = address('core');
export const SEQUENCER: Address = address('sequencer');
export const RESCUER: Address = address('rescuer');

/** Says who has which partition. A group's epoch rises whenever its partitions change. */
export interface ShardMap {
  readonly owners: readonly Address[];
  readonly epochs: Readonly<Record<Address, number>>;
}

/** A group is asked about these keys, by somebody whose map has it in this epoch. */
export interface Share {
  readonly group: Address;
  readonly epoch: number;
  readonly keys: readonly string[];
}

/** An attempt is one try of a transaction. It names all participants, so that anybody can finish it. */
export interface Attempt {
  readonly id: string;
  readonly transaction: Transaction;
  readonly shares: readonly Share[];
  /** The first attempt began at this position, */
  readonly age: number;
  /** and this one here. */
  readonly began: number;
}

export interface Split {
  readonly partition: number;
  readonly to: Address;
  readonly epoch: number;
}

/** The groups `from` give all their partitions to the new group `to`, and are then deleted. */
export interface Merge {
  readonly from: readonly Address[];
  readonly to: Address;
  readonly partitions: readonly number[];
  readonly epoch: number;
}

/** What the new group of a merge takes over from one source. */
export interface SourceState {
  readonly rows: readonly Row[];
  readonly receipts: readonly Receipt[];
}

/** An order goes through a group's log. Each may come late, and twice. */
export type Order =
  | { readonly type: 'write'; readonly attempt: Attempt } // all of a transaction in one group
  | { readonly type: 'prepare'; readonly attempt: Attempt }
  | { readonly type: 'inquire'; readonly attempt: Attempt }
  | { readonly type: 'commit'; readonly id: string; readonly receipt: Receipt }
  | { readonly type: 'drop'; readonly attempt: Attempt } // aborts, or forgets
  | { readonly type: 'horizon'; readonly position: number }
  | { readonly type: 'copy'; readonly split: Split; readonly rows: readonly Row[]; readonly through: number } // split 1
  | { readonly type: 'cede'; readonly split: Split; readonly copied: number } // split 2
  | {
      readonly type: 'open';
      readonly split: Split;
      readonly rows: readonly Row[];
      readonly receipts: readonly Receipt[];
    } // split 3
  | { readonly type: 'handOff'; readonly merge: Merge } // merge 1
  | { readonly type: 'openMerged'; readonly merge: Merge; readonly sources: readonly SourceState[] } // merge 2
  | { readonly type: 'retire' } // merge 3
  /** Gives a source its partitions back, in a new epoch, after its split or merge was canceled. */
  | { readonly type: 'release'; readonly epoch: number; readonly partitions: readonly number[] }
  /** Attaches a key to the one lease. `isReferenced`: the lease group has recorded a reference to this group. */
  | { readonly type: 'attach'; readonly key: string; readonly isReferenced: boolean }
  | { readonly type: 'move'; readonly from: string; readonly to: string } // adds a member
  | { readonly type: 'remove'; readonly member: string }
  | { readonly type: 'noop' };

/** A leader has stamped an order with its ballot, and a number of the sequencer. */
export interface Entry {
  readonly number: number;
  readonly ballot: number;
  readonly from: Address;
  readonly order: Order;
}

/** A leader answers a query without the log. */
export type Query =
  | { readonly type: 'read'; readonly id: string; readonly share: Share; readonly at: number | 'latest' }
  | { readonly type: 'watch'; readonly id: string; readonly share: Share };

export type Message =
  | Order
  | { readonly type: 'written'; readonly id: string; readonly receipt: Receipt }
  | { readonly type: 'prepared'; readonly id: string; readonly number: number; readonly saw: Versions }
  | { readonly type: 'refused'; readonly id: string; readonly horizon: number }
  | { readonly type: 'partlyCommitted'; readonly id: string }
  | { readonly type: 'committed'; readonly id: string }
  | { readonly type: 'dropped'; readonly id: string }
  | { readonly type: 'doubt'; readonly attempt: Attempt }
  | Query
  | { readonly type: 'rows'; readonly id: string; readonly rows: readonly Row[]; readonly through: number }
  | { readonly type: 'number?'; readonly id: string }
  | { readonly type: 'number'; readonly id: string; readonly number: number }
  | { readonly type: 'map?' }
  | { readonly type: 'map'; readonly map: ShardMap }
  | { readonly type: 'split'; readonly partition: number; readonly to: Address }
  | { readonly type: 'give'; readonly split: Split }
  | { readonly type: 'opened'; readonly split: Split }
  | { readonly type: 'merge'; readonly from: readonly Address[]; readonly to: Address }
  | { readonly type: 'handedOff'; readonly merge: Merge; readonly state: SourceState }
  | { readonly type: 'merged'; readonly merge: Merge }
  | { readonly type: 'cancel' } // gives up the split or merge in progress
  | { readonly type: 'putWithLease'; readonly key: string; readonly group: Address }
  | { readonly type: 'attached' }
  | { readonly type: 'narrow'; readonly group: Address }
  | { readonly type: 'unused?'; readonly epoch: number } // whether the group has no key attached to the lease
  | { readonly type: 'unused' }
  | { readonly type: 'elect' } // another member completes phase 1
  | { readonly type: 'disaster' } // the majority is lost for good, and a stale replica continues
  | { readonly type: 'resend' } // a message may be lost
  | { readonly type: 'timeout' }; // its sender may be dead

export type Of<T extends Message['type']> = Extract<Message, { type: T }>;
