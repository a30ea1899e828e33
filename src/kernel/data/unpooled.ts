/**
 * Encoders, decoders and Node's `Buffer` return views of larger buffers, and a view keeps its whole buffer alive. Limits
 * count only the views' lengths, so bytes that outlive their request must first leave those buffers.
 */

/** About what a buffer of its own costs anyway. */
const SLACK_BYTES = 256;
const SLAB_BYTES = 8 * 1024;
const SLAB_ITEM_BYTES_MAX = SLAB_BYTES / 4;

/**
 * Returns `bytes`, or a copy if they would keep a much larger buffer alive.
 * @param keptBytes  how much of that buffer the caller keeps in all
 */
export function unpooled(bytes: Uint8Array, keptBytes: number = bytes.length): Uint8Array {
  return bytes.buffer.byteLength <= 2 * keptBytes + SLACK_BYTES ? bytes : new Uint8Array(bytes);
}

/** A private pool for byte arrays that die at about the same time. It is cheaper than a buffer for each. */
export class Slab {
  #buffer = new ArrayBuffer(0);
  #freeBytes = 0;

  /** Returns null if the array is large enough for a buffer of its own. */
  allocate(length: number): Uint8Array | null {
    if (length > SLAB_ITEM_BYTES_MAX) return null;
    if (length > this.#freeBytes) {
      this.#buffer = new ArrayBuffer(SLAB_BYTES);
      this.#freeBytes = SLAB_BYTES;
    }
    this.#freeBytes -= length;
    return new Uint8Array(this.#buffer, this.#freeBytes, length);
  }

  keep(bytes: Uint8Array): Uint8Array {
    const copy = this.allocate(bytes.length);
    copy?.set(bytes);
    return copy ?? unpooled(bytes);
  }
}
