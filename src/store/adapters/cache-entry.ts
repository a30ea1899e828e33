/**
 * Encodes a Keyv cache entry together with its wall-clock expiry time. Keyv's default serializer already includes that
 * time in the value, so such values are stored unchanged. Any other value with a TTL is prefixed with a header that
 * holds the time.
 */
import type { KeyValue } from '../client/kv/key-value.ts';

const HEADER_START = '\0expires:';
const HEADER_END = '\n';
/**
 * Matches the deadline at the end of a value from Keyv's serializer. Only the last `KEYV_DEADLINE_LENGTH_MAX`
 * characters are searched.
 */
const KEYV_DEADLINE = /[{,]"expires":(\d+(?:\.\d+)?)\}$/;
const KEYV_DEADLINE_LENGTH_MAX = 48;
/**
 * The expiry time inside a Keyv value may differ from the adapter's by this much and still count as the same. Keyv
 * computes its time a moment before it calls the adapter.
 */
const KEYV_DEADLINE_TOLERANCE_MS = 1_000;

export function encodeEntry(value: string, deadlineMs: number | null): string {
  const own = parseKeyvDeadline(value);
  const hasDeadline = deadlineMs === null || (own !== null && Math.abs(own - deadlineMs) <= KEYV_DEADLINE_TOLERANCE_MS);
  if (hasDeadline && !value.startsWith(HEADER_START)) return value;
  return `${HEADER_START}${deadlineMs ?? Number.POSITIVE_INFINITY}${HEADER_END}${value}`;
}

/**
 * Returns the entry's value, or undefined if it has expired. An entry without a deadline is valid until it is deleted.
 */
export function decodeEntry({ valueText, lease }: KeyValue, nowMs: number): string | undefined {
  if (valueText.startsWith(HEADER_START)) {
    const end = valueText.indexOf(HEADER_END);
    return nowMs > Number(valueText.slice(HEADER_START.length, end)) ? undefined : valueText.slice(end + 1);
  }
  const deadlineMs = lease === 0n ? null : parseKeyvDeadline(valueText);
  return deadlineMs !== null && nowMs > deadlineMs ? undefined : valueText;
}

function parseKeyvDeadline(value: string): number | null {
  const match = KEYV_DEADLINE.exec(value.slice(-KEYV_DEADLINE_LENGTH_MAX));
  return match === null ? null : Number(match[1]);
}
