/**
 * Encodes large responses in slices, so that the event loop can run other work in between. This relies on protobuf
 * merging concatenated messages: their repeated fields are appended.
 */
import { encodeFieldHead } from '../../api/codec.ts';
import type { StoreResponse } from '../../api/command_pb.ts';
import {
  DeleteResponse,
  type KeyValue,
  OperationResponse,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from '../../api/kv_pb.ts';
import { withExpectedSize } from '../../api/wire.ts';
import type { Slices } from '../../machine/mvcc/history-reader.ts';
import { KEY_VALUE_OVERHEAD_BYTES } from '../../machine/watch/watches.ts';
import { responseBytes } from '../keyspace/response-size.ts';

/** Protobuf field number of `TxnResponse.responses`. */
const RESPONSES = 3;

const SLICE_KEYS = 250;
const SLICE_BYTES = 1024 * 1024;

/** An already encoded message, as consecutive chunks. */
export class EncodedChunks {
  readonly chunks: Uint8Array[];
  /** The message without its key-values, for the audit log. */
  readonly summary: OperationResponse;

  constructor(chunks: Uint8Array[], summary: OperationResponse) {
    this.summary = summary;
    this.chunks = chunks;
  }
}

/** Returns true if a response is too large to encode in one slice. */
export function isLong(response: StoreResponse): response is RangeResponse | DeleteResponse | TxnResponse {
  switch (response.type) {
    case 'range':
      return lastSliceStart(response.kvs) > 0;
    case 'delete':
      return lastSliceStart(response.previous) > 0;
    case 'txn':
      return response.responses.some(isLong) || responseBytes(response) > SLICE_BYTES;
    default:
      return false; // other responses hold at most one value
  }
}

/**
 * Encodes a response as consecutive chunks, yielding after each slice. It empties the response's key-value arrays as it
 * goes, so that a large response is not held in memory twice.
 */
export function* encodeInSlices(response: OperationResponse): Slices<Uint8Array[]> {
  switch (response.type) {
    case 'range':
      // The fields stay in the order of their numbers, which is their order in the gateway's JSON.
      return [
        RangeResponse.encode({ ...response, kvs: [], more: false, count: 0 }),
        ...(yield* encodeKeyValues(response.kvs, (kvs) => RangeResponse.encodePart({ kvs }))),
        RangeResponse.encodePart({ more: response.more, count: response.count }),
      ].filter((chunk) => chunk.length > 0);
    case 'delete':
      return [
        DeleteResponse.encode({ ...response, previous: [] }),
        ...(yield* encodeKeyValues(response.previous, (kvs) => DeleteResponse.encodePart({ previous: kvs }))),
      ];
    case 'put':
      return [PutResponse.encode(response)];
    case 'txn': {
      const chunks = [TxnResponse.encode({ ...response, responses: [] })];
      for (const nested of response.responses) {
        const inner = yield* encodeInSlices(nested);
        const head = OperationResponse.encodeHead(nested.type, totalLength(inner));
        chunks.push(encodeFieldHead(RESPONSES, head.length + totalLength(inner)), head);
        for (const chunk of inner) chunks.push(chunk);
      }
      return chunks;
    }
    default:
      return response satisfies never;
  }
}

export function totalLength(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((length, chunk) => length + chunk.length, 0);
}

function* encodeKeyValues(
  kvs: readonly KeyValue[],
  encode: (slice: readonly KeyValue[]) => Uint8Array,
): Slices<Uint8Array[]> {
  const left = kvs as KeyValue[]; // safe to modify: the response is not shared
  const chunks: Uint8Array[] = [];
  while (left.length > 0) {
    const slice = left.splice(lastSliceStart(left));
    const bytes = slice.reduce((sum, { key, value }) => sum + key.length + value.length + KEY_VALUE_OVERHEAD_BYTES, 0);
    chunks.push(withExpectedSize(bytes, () => encode(slice)));
    yield 0;
  }
  return chunks.reverse();
}

/** Returns the index where the last slice starts. It is 0 if the whole list fits in one slice. */
function lastSliceStart(kvs: readonly KeyValue[]): number {
  let bytes = 0;
  let at = kvs.length;
  while (at > 0 && kvs.length - at < SLICE_KEYS && bytes < SLICE_BYTES) {
    at -= 1;
    bytes += kvs[at]?.value.length ?? 0;
  }
  return at;
}
