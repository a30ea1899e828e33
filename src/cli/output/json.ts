import type { OperationResult, TxnResult } from '../../store/client/kv/results.ts';
import type { Arguments } from '../arguments.ts';
import { EXIT } from '../command.ts';
import type { Terminal } from '../terminal.ts';

/** Formats a value as one line of JSON. Bigints become strings, sets become arrays, and maps become arrays of pairs. */
export function toJsonLine(value: unknown): string {
  return `${JSON.stringify(value, (_, field) => toJsonValue(field))}\n`;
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
