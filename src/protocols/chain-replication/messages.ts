import type { Address } from '../../kernel/address.ts';
import type { Reply, Request } from '../key-value.ts';

export interface Member {
  readonly at: Address;
  /** The epoch in which the server joined the chain, or 0 for an initial member. */
  readonly since: number;
}

/** The chain from head to tail. The master increments `epoch` with every change. */
export interface Configuration {
  readonly epoch: number;
  readonly chain: readonly Member[];
}

export interface Update {
  readonly request: Request;
  readonly replyTo: Address;
}

/** Passes on the updates that follow the first `offset` updates of the history. */
export interface Propagate {
  readonly type: 'propagate';
  readonly epoch: number;
  readonly offset: number;
  readonly updates: readonly Update[];
}

/** The history for a server that joined the chain in epoch `since`. */
export interface Transfer {
  readonly type: 'transfer';
  readonly since: number;
  readonly history: readonly Update[];
}

export type Message =
  | { readonly type: 'probe'; readonly configuration: Configuration }
  | { readonly type: 'alive'; readonly since: number }
  | { readonly type: 'getChain'; readonly client: string }
  | { readonly type: 'chain'; readonly client: string; readonly chain: readonly Address[] }
  | { readonly type: 'getHistory'; readonly epoch: number; readonly since: number }
  | { readonly type: 'ack'; readonly length: number }
  | Propagate
  | Transfer
  | Request
  | Reply;
