import type { Client } from '@grpc/grpc-js';
import type { Method } from '../../src/store/api/codec.ts';
import { kvService } from '../../src/store/api/kv_pb.ts';
import { put } from '../../src/store/machine/requests.ts';

const TIMEOUT_MS = 120_000;
const WRITERS = 8;

export const LARGE_VALUE_BYTES = 100_000;
export const LARGE_PREFIX = 'large/';

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
export const largeKey = (index: number): Uint8Array => bytes(`${LARGE_PREFIX}${String(index).padStart(8, '0')}`);

/** Writes large values under the first `keys` keys of `largeKey`. */
export async function putLargeValues(client: Client, keys: number): Promise<void> {
  const value = new Uint8Array(LARGE_VALUE_BYTES).fill(7);
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < keys) await call(client, kvService.put, put(largeKey(next++), value));
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

/** Makes a unary gRPC call, and returns the size of the response without decoding it. */
export function call<Q, S>(client: Client, { path, request: { encode } }: Method<Q, S>, request: Q): Promise<number> {
  const { promise, resolve, reject } = Promise.withResolvers<number>();
  client.makeUnaryRequest(
    path,
    Buffer.from,
    (response: Buffer) => response.length,
    Buffer.from(encode(request)),
    { deadline: Date.now() + TIMEOUT_MS },
    (error, length) => (length === undefined ? reject(error) : resolve(length)),
  );
  return promise;
}
