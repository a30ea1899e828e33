/** `id` numbers the operations of one client, so that a server recognizes a retry. */
export interface Write {
  readonly type: 'write';
  readonly id: number;
  readonly key: string;
  readonly value: string;
}

/** A snapshot read of one key. */
export interface Read {
  readonly type: 'read';
  readonly id: number;
  readonly key: string;
  readonly timestamp: number;
}

export type Request = Write | Read;

export type Reply =
  | { readonly type: 'committed'; readonly id: number; readonly timestamp: number }
  /** `value` is null if the key had no version at the timestamp of the read. */
  | { readonly type: 'value'; readonly id: number; readonly key: string; readonly value: string | null };

/** Clients also talk to each other, outside the database, as people do by phone. */
export type Conversation =
  { readonly type: 'go ahead'; readonly id: number } | { readonly type: 'heard'; readonly id: number };
