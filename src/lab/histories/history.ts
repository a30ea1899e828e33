import { print } from '../../kernel/data/print.ts';

/**
 * One client operation on a shared object: its invocation and its result. All times in a history come from one clock.
 */
export interface Operation<I = unknown, O = unknown> {
  readonly client: string;
  readonly invokeAt: number;
  /**
   * Completion time, or null if the operation is indeterminate: it may take effect at any time after `invokeAt`, or
   * never.
   */
  readonly completeAt: number | null;
  readonly input: I;
  /** The result. Ignored if `completeAt` is null. */
  readonly output: O | undefined;
}

interface OpenOperation<I> {
  readonly client: string;
  readonly invokeAt: number;
  readonly input: I;
}

/**
 * Records a history as a test or simulation runs. Call `invoke` for each operation, then `complete`, `fail` or `lose`.
 */
export class History<I = unknown, O = unknown> {
  readonly #ended: Operation<I, O>[] = [];
  readonly #open = new Map<number, OpenOperation<I>>();
  #nextId = 0;

  /** Records an invocation. Returns the id to pass to `complete`, `fail` or `lose`. */
  invoke(client: string, input: I, atMs: number): number {
    const id = this.#nextId;
    this.#nextId += 1;
    this.#open.set(id, { client, invokeAt: atMs, input });
    return id;
  }

  /** Records that the operation succeeded with `output` (Jepsen's `:ok`). */
  complete(id: number, output: O, atMs: number): void {
    this.#ended.push({ ...this.#close(id), completeAt: atMs, output });
  }

  /** Records that the operation definitely had no effect (Jepsen's `:fail`), which removes it from the history. */
  fail(id: number): void {
    this.#close(id);
  }

  /**
   * Records that the outcome is unknown, as after a timeout (Jepsen's `:info`). Operations left pending are treated the
   * same way.
   */
  lose(id: number): void {
    this.#ended.push({ ...this.#close(id), completeAt: null, output: undefined });
  }

  /** The history so far, sorted by invocation time. Pending operations are included as indeterminate. */
  get operations(): Operation<I, O>[] {
    const open = [...this.#open.values()].map((operation) => ({ ...operation, completeAt: null, output: undefined }));
    return [...this.#ended, ...open].sort((a, b) => a.invokeAt - b.invokeAt);
  }

  #close(id: number): OpenOperation<I> {
    const operation = this.#open.get(id);
    if (operation === undefined)
      throw new Error(`operation ${id} is not pending: it was never invoked, or has already completed`);
    this.#open.delete(id);
    return operation;
  }
}

/** Why a history was rejected. */
export type HistoryErrorCode =
  /** The input is not in a supported history format. */
  | 'malformed'
  /** The history contains an operation that the model or check does not support. */
  | 'unsupported'
  /** One client has concurrent operations, so its program order is undefined. */
  | 'overlapping'
  /** A written value is not unique, so a read cannot be matched to its write. */
  | 'ambiguous';

/** Thrown when a history cannot be parsed, or does not meet the requirements of a check. */
export class HistoryError extends Error {
  readonly code: HistoryErrorCode;

  constructor(code: HistoryErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

/**
 * Formats an operation on one line: `put x = 3`, `compareAndSet x from 1 to 2 -> false`, `dequeue, outcome unknown`.
 */
export function describeOperation({ input, output, completeAt }: Operation): string {
  const invocation = describeInput(input);
  if (completeAt === null) return `${invocation}, outcome unknown`;
  return output === undefined ? invocation : `${invocation} -> ${print(output)}`;
}

function describeInput(input: unknown): string {
  if (typeof input !== 'object' || input === null || !('type' in input) || typeof input.type !== 'string') {
    return print(input);
  }
  const { type, key, ...fields } = input as { readonly type: string; readonly key?: unknown };
  const what = key === undefined ? type : `${type} ${typeof key === 'string' ? key : print(key)}`;
  const { value, expected, ...rest } = fields as { readonly value?: unknown; readonly expected?: unknown };
  const others = Object.entries(rest).map(([name, field]) => ` ${name} ${print(field)}`);
  if (expected !== undefined) return `${what} from ${print(expected)} to ${print(value)}${others.join('')}`;
  if (value === undefined) return `${what}${others.join('')}`;
  return `${what} ${key === undefined ? '' : '= '}${print(value)}${others.join('')}`;
}
