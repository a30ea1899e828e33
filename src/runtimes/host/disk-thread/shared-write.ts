/**
 * Passes one small write to the disk thread in shared memory. Serializing it in a message would make a lone put about a
 * tenth slower than the thread pool does.
 */
const [DESCRIPTOR, AT, LENGTH] = [0, 1, 2];
const HEADER_BYTES = 3 * Float64Array.BYTES_PER_ELEMENT;
const CONTENT_BYTES_MAX = 64 * 1024;

export class SharedWrite {
  readonly memory: SharedArrayBuffer;
  readonly #header: Float64Array;
  readonly #content: Uint8Array;

  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(HEADER_BYTES + CONTENT_BYTES_MAX)) {
    this.memory = memory;
    this.#header = new Float64Array(memory, 0, 3);
    this.#content = new Uint8Array(memory, HEADER_BYTES);
  }

  fits(bytes: Uint8Array): boolean {
    return bytes.length <= this.#content.length;
  }

  /** Copies a write into shared memory. The previously stored write must have finished. */
  store(descriptor: number, bytes: Uint8Array, at: number): void {
    this.#header[DESCRIPTOR] = descriptor;
    this.#header[AT] = at;
    this.#header[LENGTH] = bytes.length;
    this.#content.set(bytes);
  }

  load(): [descriptor: number, bytes: Uint8Array, at: number] {
    const header = this.#header;
    return [Number(header[DESCRIPTOR]), this.#content.subarray(0, header[LENGTH]), Number(header[AT])];
  }
}
