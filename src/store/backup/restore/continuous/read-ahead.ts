import { REQUESTS_MAX } from './request-slots.ts';

const BYTES_MAX = 32 * 2 ** 20;
/** Decay factor of the estimated object size, applied with each smaller object. */
const ESTIMATE_DECAY = 0.9;
/** An estimate of the memory that a decoded row takes besides its bytes. */
const ROW_OVERHEAD_BYTES = 100;

/**
 * Reads objects in parallel, and yields them in order. An error is thrown only when its object is next.
 *
 * An object's size is unknown until it arrives. So the number of requests starts at one, grows by one with each
 * object, and is limited to what fits in `BYTES_MAX` if the next objects are as large as the recent ones. So
 * where full segments of 4 MiB follow small ones, up to `REQUESTS_MAX` of them are in memory at once.
 */
export async function* readAhead<Name, Value>(
  names: Iterable<Name>,
  read: (name: Name) => Promise<Value>,
  sizeOf: (value: Value) => number = () => 0,
): AsyncGenerator<Value> {
  const unread = names[Symbol.iterator]();
  const requests: Promise<Value>[] = [];
  let [window, estimatedBytes] = [1, 0];
  for (;;) {
    while (requests.length < window) {
      const next = unread.next();
      if (next.done) break;
      const request = read(next.value);
      request.catch(() => {}); // avoid an unhandled rejection if the consumer stops before this object
      requests.push(request);
    }
    const oldest = requests.shift();
    if (oldest === undefined) return;
    const value = await oldest;
    estimatedBytes = Math.max(sizeOf(value), estimatedBytes * ESTIMATE_DECAY);
    window = Math.min(window + 1, REQUESTS_MAX, Math.ceil(BYTES_MAX / estimatedBytes));
    yield value;
  }
}

export function sizeOfRows(rows: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const row of rows) bytes += row.length + ROW_OVERHEAD_BYTES;
  return bytes;
}

/** Yields the integers from `first` to `last`. */
export function* numbersBetween(first: number, last: number): Generator<number> {
  for (let number = first; number <= last; number += 1) yield number;
}
