import { equal } from '../../../kernel/data/equal.ts';
import { toJson } from '../../../kernel/data/json.ts';
import { print } from '../../../kernel/data/print.ts';
import { HistoryError, type Operation } from '../history.ts';
import { type Facts, INITIAL_WRITE } from '../order/precedence.ts';

/** The inputs that the causal and session checks accept: reads and writes of a register, or gets and puts of a key. */
export type AccessInput =
  | { readonly type: 'read' }
  | { readonly type: 'write'; readonly value: unknown }
  | { readonly type: 'get'; readonly key: string }
  | { readonly type: 'put'; readonly key: string; readonly value: unknown };

export interface Access {
  readonly operation: Operation<AccessInput, unknown>;
  readonly type: 'read' | 'write';
  /** Index into `Accesses.keys`. */
  readonly key: number;
  readonly value: unknown;
}

/**
 * A history of reads and writes, in which each read is matched to the write that it observed. Each operation is
 * identified by an event number, its index in `events`.
 */
export interface Accesses extends Facts {
  /** The read or write with each event number. Undefined for event 0, the virtual write of the initial values. */
  readonly events: readonly (Access | undefined)[];
  readonly keys: readonly string[];
  /** Value of every key before its first write. */
  readonly initial: unknown;
  /** Each client's completed events, in program order. */
  readonly sessions: readonly (readonly number[])[];
  /**
   * Writes with an unknown outcome whose value some read returned, as event numbers. `after` is the last operation that
   * the same client completed before the write, or null.
   */
  readonly indeterminateWrites: readonly { readonly write: number; readonly after: number | null }[];
  readonly thinAirReads: readonly Access[];
}

/**
 * Matches each read to the write that it observed. Indeterminate reads are dropped, and so are indeterminate writes
 * that no read observed, since they may never have happened. An observed indeterminate write is ordered after its
 * client's earlier operations.
 *
 * Throws `HistoryError` if an operation is neither a read nor a write, a value is written to a key twice, the initial
 * value is written, or one client's operations overlap.
 */
export function indexAccesses(operations: readonly Operation<unknown, unknown>[], initial: unknown = null): Accesses {
  const keyNumbers = new Map<string, number>();
  const writes = new Map<string, { readonly access: Access; event: number | null }>();
  const bySession = [...groupSessions(operations).values()].map((session) =>
    session.map((operation) => toAccess(operation, keyNumbers)),
  );
  for (const access of bySession.flat()) {
    if (access.type === 'write') addWrite(writes, access, keyNumbers, initial);
  }
  const seen = new Set<string>();
  for (const access of bySession.flat()) {
    if (access.type === 'read' && isCompleted(access)) seen.add(identify(access.key, access.value));
  }
  return number(bySession, { keyNumbers, writes, seen }, initial);
}

interface Matching {
  readonly keyNumbers: ReadonlyMap<string, number>;
  readonly writes: ReadonlyMap<string, { readonly access: Access; event: number | null }>;
  readonly seen: ReadonlySet<string>;
}

function number(
  bySession: readonly (readonly Access[])[],
  { keyNumbers, writes, seen }: Matching,
  initial: unknown,
): Accesses {
  const events: (Access | undefined)[] = [undefined];
  const late: { write: number; after: number | null }[] = [];
  const writers = Array.from(keyNumbers, (): number[] => [INITIAL_WRITE]);
  const sessions = bySession.map((session) => {
    const own: number[] = [];
    for (const access of session) {
      const isIndeterminate = !isCompleted(access);
      if (isIndeterminate && (access.type === 'read' || !seen.has(identify(access.key, access.value)))) continue;
      const event = events.push(access) - 1;
      if (access.type === 'write') {
        (writers[access.key] as number[]).push(event);
        const write = writes.get(identify(access.key, access.value));
        if (write !== undefined) write.event = event;
      }
      if (isIndeterminate) late.push({ write: event, after: own.at(-1) ?? null });
      else own.push(event);
    }
    return own;
  });
  const unwritten: Access[] = [];
  const observations = events.flatMap((access, reader) => {
    if (access?.type !== 'read') return [];
    const { key, value } = access;
    const writer = equal(value, initial) ? INITIAL_WRITE : writes.get(identify(key, value))?.event;
    if (writer !== undefined && writer !== null) return [{ reader, writer, key }];
    unwritten.push(access);
    return [];
  });
  const keys = [...keyNumbers.keys()];
  return {
    size: events.length,
    events,
    keys,
    sessions,
    indeterminateWrites: late,
    observations,
    writers,
    thinAirReads: unwritten,
    initial,
  };
}

/** Groups operations by client, in program order. Throws `HistoryError` if one client's operations overlap. */
export function groupSessions<I, O>(operations: readonly Operation<I, O>[]): Map<string, Operation<I, O>[]> {
  const sessions = Map.groupBy(operations, ({ client }) => client);
  for (const [client, session] of sessions) {
    session.sort((a, b) => a.invokeAt - b.invokeAt);
    let endsAt = Number.NEGATIVE_INFINITY;
    for (const { invokeAt, completeAt } of session) {
      if (invokeAt < endsAt) {
        const what = `client ${client} invokes an operation at ${invokeAt}, before its previous one completes at ${endsAt}`;
        throw new HistoryError('overlapping', `${what}: give concurrent operations different client names`);
      }
      endsAt = completeAt ?? invokeAt;
    }
  }
  return sessions;
}

function toAccess(operation: Operation<unknown, unknown>, keyNumbers: Map<string, number>): Access {
  if (!isAccess(operation)) {
    const what = `this consistency level supports only reads and writes (got ${print(operation.input)})`;
    throw new HistoryError('unsupported', `${what}: check for linearizability or sequential consistency instead`);
  }
  const { input, output } = operation;
  const name = 'key' in input ? input.key : '';
  const key = keyNumbers.get(name) ?? keyNumbers.size;
  keyNumbers.set(name, key);
  return 'value' in input
    ? { operation, type: 'write', key, value: input.value }
    : { operation, type: 'read', key, value: output ?? null };
}

function isAccess(operation: Operation<unknown, unknown>): operation is Operation<AccessInput, unknown> {
  const { input } = operation;
  if (typeof input !== 'object' || input === null || !('type' in input)) return false;
  switch (input.type) {
    case 'read':
      return true;
    case 'write':
      return 'value' in input;
    case 'get':
      return 'key' in input && typeof input.key === 'string';
    case 'put':
      return 'key' in input && typeof input.key === 'string' && 'value' in input;
    default:
      return false;
  }
}

function addWrite(
  writes: Map<string, { readonly access: Access; event: number | null }>,
  access: Access,
  keyNumbers: ReadonlyMap<string, number>,
  initial: unknown,
): void {
  const { key, value } = access;
  const id = identify(key, value);
  const name = [...keyNumbers.keys()][key] ?? '';
  const where = name === '' ? '' : ` to '${name}'`;
  if (equal(value, initial)) {
    const what = `${print(value)} is written${where}, but it is also the initial value`;
    throw new HistoryError('ambiguous', `${what}: write only values that differ from the initial value`);
  }
  if (writes.has(id)) {
    const what = `${print(value)} is written${where} twice, so a read cannot be matched to its write`;
    throw new HistoryError('ambiguous', `${what}: write a unique value each time`);
  }
  writes.set(id, { access, event: null });
}

function isCompleted({ operation }: Access): boolean {
  return operation.completeAt !== null;
}

/** Returns a string that uniquely identifies a version: a key and a value. */
function identify(key: number, value: unknown): string {
  return `${key} ${JSON.stringify(toJson(value))}`;
}
