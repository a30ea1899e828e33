import type { Address } from '../../kernel/address.ts';
import type { KeyValueState, Reply, Request } from '../key-value.ts';

export interface View {
  readonly number: number;
  readonly primary: Address;
  /** Null while no other server is alive. */
  readonly backup: Address | null;
}

/** The primary's state after it has executed `executed` requests, counted over all views. */
export interface Transfer {
  readonly type: 'transfer';
  readonly view: number;
  readonly executed: number;
  readonly state: KeyValueState;
}

/** The request that the primary has executed as its `index`th. */
export interface Forward {
  readonly type: 'forward';
  readonly view: number;
  readonly index: number;
  readonly request: Request;
}

export type Message =
  | { readonly type: 'ping'; readonly transferredView: number }
  | { readonly type: 'getPrimary'; readonly client: string }
  | { readonly type: 'primary'; readonly client: string; readonly primary: Address }
  | { readonly type: 'view'; readonly view: View }
  | { readonly type: 'ack'; readonly view: number; readonly executed: number }
  | Transfer
  | Forward
  | Request
  | Reply;

export const PING_INTERVAL_MS = 150;
