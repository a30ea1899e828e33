import { isObject } from '../../kernel/is-object.ts';
import type { OperationResult, TxnResult } from '../../store/client/kv/results.ts';
import type { Arguments } from '../arguments.ts';
import { EXIT } from '../command.ts';
import type { Terminal } from '../terminal.ts';

/** Formats a value as one line of JSON. Bigints become strings, sets become arrays, and maps become arrays of pairs. */
export function toJsonLine(value: unknown): string {
  return `${JSON.stringify(value, (_, field) => toJsonValue(field))}\n`;
}

/** Yields the text of `toJsonLine` in pieces, each of which has at most one element of an array. */
export function* toJsonPieces(value: unknown): Generator<string> {
  yield* piecesOf(value);
  yield '\n';
}

function* piecesOf(value: unknown): Generator<string> {
  if (Array.isArray(value)) {
    yield '[';
    for (const [at, element] of value.entries()) {
      if (at > 0) yield ',';
      yield* piecesOf(element ?? null);
    }
    yield ']';
  } else if (isObject(value) && value.constructor === Object && !('toJSON' in value)) {
    yield '{';
    const fields = Object.entries(value).filter(([, field]) => field !== undefined);
    for (const [at, [name, field]] of fields.entries()) {
      yield `${at > 0 ? ',' : ''}${JSON.stringify(name)}:`;
      yield* piecesOf(field);
    }
    yield '}';
  } else {
    yield toJsonLine(value).trimEnd();
  }
}

/** Prints a command's result, as JSON with `--json` and as text otherwise, and returns the exit code for success. */
export async function printResult(
  given: Arguments,
  terminal: Terminal,
  json: object,
  text: string,
): Promise<typeof EXIT.ok> {
  await terminal.write(given.has('json') ? toJsonLine(json) : text);
  return EXIT.ok;
}

/** Prints a warning on stderr. With `--json` it is the line `{"warning": "…"}`. */
export function printWarning(given: Arguments, terminal: Terminal, warning: string): void {
  terminal.progress(null);
  terminal.warn(given.has('json') ? JSON.stringify({ warning }) : `coterie: warning: ${warning}`);
}

function toJsonValue(field: unknown): unknown {
  if (typeof field === 'bigint') return String(field);
  return field instanceof Set || field instanceof Map ? [...field] : field;
}

export function txnToJson({ succeeded, revision, results }: TxnResult): Record<string, unknown> {
  return { succeeded, revision, results: results.map(resultToJson) };
}

function resultToJson(result: OperationResult): Record<string, unknown> {
  switch (result.type) {
    case 'get':
      return { type: 'get', kvs: result.kvs, count: result.count };
    case 'put':
      return { type: 'put' };
    case 'delete':
      return { type: 'delete', deleted: result.deleted };
    case 'txn':
      return { type: 'txn', ...txnToJson(result) };
    default:
      return result satisfies never;
  }
}
