/**
 * Estimates the memory that a large response holds until it is sent, and defines the errors for an oversized response.
 */
import type { KeyValue } from '../../api/kv_pb.ts';
import type { StoreResult, Unfinished } from '../../machine/outcome.ts';
import { KEY_VALUE_OVERHEAD_BYTES } from '../../machine/watch/watches.ts';

/** A single response needs more memory than the member allows. A retry cannot help. */
export class ResponseTooLargeError extends Error {
  readonly code = 'responseTooLarge';
}

export function exceedsHalfOfSetting(bytesMax: number): ResponseTooLargeError {
  return new ResponseTooLargeError(
    `the response is larger than ${toMiB(bytesMax)} MiB, half of this member's memory setting: ` +
      'read in pages with a limit, or raise the setting (--memory)',
  );
}

export function exceedsThirdOfMachine(bytesMax: number): ResponseTooLargeError {
  return new ResponseTooLargeError(
    `the response is larger than ${toMiB(bytesMax)} MiB, a third of the memory of this member's machine or container: ` +
      'read in pages with a limit, or give the member more memory',
  );
}

export function hasTooManyKeys(): ResponseTooLargeError {
  return new ResponseTooLargeError(
    "the response has too many keys for this member's memory: read in pages with a limit",
  );
}

/** Estimates the encoded size of the keys and values in a response. */
export function responseBytes(response: StoreResult | Unfinished): number {
  switch (response.type) {
    case 'range':
      return sumBytes(response.kvs);
    case 'put':
      return response.previous === null ? 0 : sumBytes([response.previous]);
    case 'delete':
      return sumBytes(response.previous);
    case 'txn':
      return response.responses.reduce((sum, nested) => sum + responseBytes(nested), 0);
    default:
      return 0;
  }
}

function sumBytes(kvs: readonly KeyValue[]): number {
  return kvs.reduce((sum, { key, value }) => sum + key.length + value.length + KEY_VALUE_OVERHEAD_BYTES, 0);
}

function toMiB(bytes: number): number {
  return Math.round(bytes / 2 ** 20);
}
