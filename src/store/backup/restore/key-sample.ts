import { toByteString } from '../../api/byte-string.ts';
import { owns, type Shard } from '../../api/shard.ts';
import { BOUND_BYTES_MAX } from '../../sharding/map.ts';

const SAMPLES_MAX = 8_192;
/**
 * Maximum number of splits before a restore, since each takes a few round trips. Ranges that are still too large split
 * automatically afterwards.
 */
const SPLITS_MAX = 256;

/** Estimates how a stream's bytes are spread over the key space, in bounded memory. */
export class KeySample {
  bytes = 0;
  /** Number of bytes that each sample represents. */
  #stride = 1;
  /** The key at every multiple of `#stride` bytes into the stream. */
  #samples: string[] = [];

  add(key: Uint8Array, bytes: number): void {
    this.bytes += bytes;
    while (this.bytes > SAMPLES_MAX * this.#stride) {
      this.#samples = this.#samples.filter((_, index) => index % 2 === 0);
      this.#stride *= 2;
    }
    if (this.#samples.length * this.#stride >= this.bytes) return;
    const bound = toByteString(key.subarray(0, BOUND_BYTES_MAX));
    while (this.#samples.length * this.#stride < this.bytes) this.#samples.push(bound);
  }

  /** Returns the keys at which to split the ranges that would exceed `splitBytes`, into parts of about half that size. */
  splitKeys(shards: readonly Shard[], splitBytes: number): string[] {
    const limit = Math.max(splitBytes, (2 * this.bytes) / SPLITS_MAX) / this.#stride;
    const sorted = this.#samples.toSorted();
    return shards.flatMap((shard) => {
      const own = shard.partition === null ? sorted.filter((key) => owns(shard, key)) : [];
      if (own.length <= limit) return [];
      const parts = Math.ceil((2 * own.length) / limit);
      const step = Math.ceil(own.length / parts);
      return [...new Set(own.filter((key, index) => index % step === 0 && key !== own[0]))];
    });
  }
}
