import type { KeyValueInput } from '../../../lab/histories/index.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { Compare, type KeyValue, type PutRequest, type RangeRequest } from '../../api/kv_pb.ts';
import * as requests from '../../machine/requests.ts';

const PADDING = '_';

/**
 * Converts an operation of the key-value model to a store request, padding values to `valueBytes`. Keys and values are
 * ASCII.
 */
export function toRequest(input: KeyValueInput, valueBytes: number): StoreRequest {
  const key = fromByteString(input.key);
  const long = (value: unknown): string => String(value).padEnd(valueBytes, PADDING);
  switch (input.type) {
    case 'get':
      return range(input.key);
    case 'put':
      return put(input.key, long(input.value));
    case 'delete':
      return requests.remove(key);
    case 'compareAndSet':
      return requests.txn(
        [Compare.of({ target: 'value', key, value: fromByteString(long(input.expected)) })],
        [put(input.key, long(input.value))],
      );
    default:
      throw new Error(
        `cannot convert operation '${input.type}' to a store request: expected get, put, delete or compareAndSet`,
      );
  }
}

/**
 * Converts a store response to the output that the linearizability checker's key-value model expects, and strips the
 * padding that `toRequest` added to values. Corrupted padding is not stripped, so that the checker rejects the value.
 */
export function toOutput(response: StoreResponse, valueBytes: number): unknown {
  switch (response.type) {
    case 'range': {
      const [found] = response.kvs;
      if (found === undefined) return null;
      const value = textOf(found);
      const short = value.slice(0, value.indexOf(PADDING));
      return value.includes(PADDING) && short.padEnd(valueBytes, PADDING) === value ? short : value;
    }
    case 'put':
      return undefined;
    case 'delete':
      return response.deleted > 0;
    case 'txn':
      return response.succeeded;
    default:
      throw new Error(
        `the store answered a simulated single-key operation with '${response.type}': expected range, put, delete or txn`,
      );
  }
}

export function textOf({ value }: KeyValue): string {
  return toByteString(value);
}

export function keyOf({ key }: KeyValue): string {
  return toByteString(key);
}

/** Builds a read of one key, or of the range from `key` up to but excluding `end`. */
export function range(key: string, end = ''): RangeRequest {
  return requests.range(fromByteString(key), { end: fromByteString(end) });
}

export function put(key: string, value: string): PutRequest {
  return requests.put(fromByteString(key), fromByteString(value));
}
