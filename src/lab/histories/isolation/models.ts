import type { Step } from '../order/story.ts';

/**
 * These can be wrong with a history of transactions. Those of cycles are Adya's ("Weak consistency: a generalized
 * theory and optimistic implementations for distributed transactions", 1999), as told apart by Kingsbury and Alvaro
 * ("Elle: inferring isolation anomalies from experimental observations", 2020); the suffix says which order the cycle
 * also needs: that of each client's transactions, or that of time.
 */
export type CycleName = 'G0' | 'G1c' | 'G-single' | 'G-nonadjacent' | 'G2-item';
export type OrderSuffix = '' | '-process' | '-realtime';

export type AnomalyName =
  | `${CycleName}${OrderSuffix}`
  /** A read saw what an aborted transaction wrote. */
  | 'G1a'
  /** A read saw what a transaction wrote before it wrote again. */
  | 'G1b'
  /** A transaction disagrees with what it read or wrote itself. */
  | 'internal'
  /** Two transactions read one version, and both replaced it. */
  | 'lost-update'
  /** A write of an aborted transaction lies below one that was committed. */
  | 'dirty-update'
  /** Two reads show orders of versions that cannot both be. */
  | 'incompatible-order'
  /** A read shows one element twice. */
  | 'duplicate-elements'
  /** A read shows what nobody wrote, or not yet. */
  | 'garbage-read'
  /** No order of all snapshots and commits explains what transactions read, though no cycle shows it. */
  | 'no-snapshot-order'
  /** No order of all transactions explains what they read, though no cycle of direct dependencies shows it. */
  | 'no-serial-order';

export interface Anomaly {
  readonly name: AnomalyName;
  /** Lists the transactions that are involved, by their places in the history. */
  readonly transactions: readonly number[];
  /** Has a line for each step. */
  readonly story: readonly string[];
  /** These lead from one transaction to another, if what is wrong is an order that closes a circle. */
  readonly steps?: readonly Step<number>[];
}

/**
 * Lists the isolation levels, each with what it does not allow. `rank` orders the anomalies; `order` says whether a
 * cycle also counts that needs the order of each client's transactions, or that of time.
 *
 * As histories have no predicates, `repeatable-read` (Adya's PL-2.99) is `serializable` here.
 */
const MODELS = {
  'read-uncommitted': { rank: 0, order: '' },
  'read-committed': { rank: 1, order: '' },
  'consistent-view': { rank: 2, order: '' },
  'snapshot-isolation': { rank: 3, order: '' },
  'strong-session-snapshot-isolation': { rank: 3, order: '-process' },
  'strong-snapshot-isolation': { rank: 3, order: '-realtime' },
  'repeatable-read': { rank: 4, order: '' },
  serializable: { rank: 4, order: '' },
  'strong-session-serializable': { rank: 4, order: '-process' },
  'strict-serializable': { rank: 4, order: '-realtime' },
} as const;
export type IsolationModel = keyof typeof MODELS;
export const ISOLATION_MODELS: readonly IsolationModel[] = Object.keys(MODELS) as IsolationModel[];

/** Gives each anomaly a rank: no model of that rank or above allows it. */
const RANKS = {
  G0: 0,
  'garbage-read': 0,
  'duplicate-elements': 0,
  G1a: 1,
  G1b: 1,
  G1c: 1,
  'dirty-update': 1,
  'incompatible-order': 1,
  internal: 2,
  'G-single': 2,
  'lost-update': 2,
  'G-nonadjacent': 3,
  'no-snapshot-order': 3,
  'G2-item': 4,
  'no-serial-order': 4,
} as const;

const ORDERS: readonly OrderSuffix[] = ['', '-process', '-realtime'];

export function isProscribed(anomaly: AnomalyName, model: IsolationModel): boolean {
  const { rank, order } = MODELS[model];
  const suffix = ORDERS.findLast((each) => anomaly.endsWith(each)) ?? '';
  const base = anomaly.slice(0, anomaly.length - suffix.length) as keyof typeof RANKS;
  return RANKS[base] <= rank && ORDERS.indexOf(suffix) <= ORDERS.indexOf(order);
}

/** Returns the order that a model asks for besides that of dependencies. */
export function orderOf(model: IsolationModel): OrderSuffix {
  return MODELS[model].order;
}

export function allowsWriteSkew(model: IsolationModel): boolean {
  return MODELS[model].rank < RANKS['G2-item'];
}

/**
 * Tells whether what is known of dependencies decides the model, even where the order of some versions is not known.
 */
export function isDecidedByReads(model: IsolationModel): boolean {
  return MODELS[model].rank <= RANKS.G1c;
}
