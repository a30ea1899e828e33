/**
 * The stored form of a job's value, which also encodes the position of its first state key.
 *
 * State keys sort by time, so finding a job by id needs the time at which it was queued. A generated id begins with
 * that time. For other jobs, the time and the priority follow the JSON text as whitespace, which every JSON parser
 * skips. Only a job that is moved later gets an index key, which saves most jobs a write.
 */
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { microsInId } from './job-ids.ts';
import { PRIORITY_MAX } from './job-keys.ts';

export const SMALL_BODY_BYTES_MAX: number = 4 * 1024;

/** Where a job was first queued. It is only a hint, because retries move the job. */
export interface FirstPosition {
  readonly micros: number;
  readonly priority: number;
}

export function toBody(id: string, json: string, { micros, priority }: FirstPosition): string {
  if (priority === 0 && microsInId(id) === micros) return json;
  return `${json}\n${toWhitespace(micros)}${priority === 0 ? '' : `\n${toWhitespace(priority + PRIORITY_MAX)}`}`;
}

export function firstPosition(id: string, { valueText }: Pick<KeyValue, 'valueText'>): FirstPosition | null {
  const [, time, shiftedPriority] = valueText.slice(jsonIn(valueText).length).split('\n');
  const micros = time === undefined ? microsInId(id) : fromWhitespace(time);
  const priority = shiftedPriority === undefined ? 0 : fromWhitespace(shiftedPriority) - PRIORITY_MAX;
  return Number.isInteger(micros) && micros >= 0 ? { micros, priority } : null;
}

/**
 * Returns the size of a large body, or undefined for a small one. The state key records it, so that workers can limit
 * the size of a claim's response.
 */
export function largeBodyBytes({ length }: Uint8Array): number | undefined {
  return length > SMALL_BODY_BYTES_MAX ? length : undefined;
}

/** Returns the JSON text of a body, without its position. */
export function jsonIn(body: string): string {
  return body.trimEnd();
}

/** Whether the body is only a deduplication record for a completed job's id. */
export function isBlank(body: KeyValue): boolean {
  return body.value.length <= 1 && body.valueText.trim() === '';
}

/** Writes a number in binary, with a space for 0 and a tab for 1. */
function toWhitespace(value: number): string {
  return value.toString(2).replaceAll('0', ' ').replaceAll('1', '\t');
}

function fromWhitespace(text: string): number {
  return Number.parseInt(text.replaceAll(' ', '0').replaceAll('\t', '1'), 2);
}
