/** The key-value state machine that the replication protocols of the catalogue serve to their clients. */

export type Operation =
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'put' | 'append'; readonly key: string; readonly value: string };

/** A client has one request outstanding at a time. It numbers its requests from 1, and a retry repeats the number. */
export interface Request {
  readonly type: 'request';
  readonly client: string;
  readonly sequence: number;
  readonly operation: Operation;
}

export interface Reply {
  readonly type: 'reply';
  readonly client: string;
  readonly sequence: number;
  /** The key's value after the operation. A missing key has the empty value. */
  readonly value: string;
}

export type Values = Readonly<Record<string, string>>;

/** The replicated state. It is immutable, so a state transfer can send it as it is. */
export interface KeyValueState {
  readonly values: Values;
  /** The reply to each client's latest write, for at-most-once execution. */
  readonly sessions: Readonly<Record<string, Reply>>;
}

export const EMPTY_STATE: KeyValueState = { values: {}, sessions: {} };

/** Returns the values after an operation, and the operation's result. */
function perform(values: Values, operation: Operation): readonly [after: Values, result: string] {
  const current = own(values, operation.key) ?? '';
  if (operation.type === 'get') return [values, current];
  const value = operation.type === 'put' ? operation.value : current + operation.value;
  return [{ ...values, [operation.key]: value }, value];
}

/** Executes a request. A write that was already executed changes nothing, and gets the client's latest reply. */
export function execute(state: KeyValueState, request: Request): readonly [after: KeyValueState, reply: Reply] {
  const { client, sequence, operation } = request;
  const latest = own(state.sessions, client);
  if (latest !== undefined && sequence <= latest.sequence) return [state, latest];
  const [values, value] = perform(state.values, operation);
  const reply: Reply = { type: 'reply', client, sequence, value };
  return [operation.type === 'get' ? state : { values, sessions: { ...state.sessions, [client]: reply } }, reply];
}

function own<T>(record: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(record, key) ? record[key] : undefined;
}
