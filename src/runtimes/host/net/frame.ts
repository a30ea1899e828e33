/**
 * Size of a frame's header: the payload's length and its CRC-32, each 32 bits and little-endian. The checksum catches
 * corruption that TCP's 16-bit checksum misses. It covers every byte sent, so it uses zlib's native code.
 */
import { crc32 } from 'node:zlib';

export const FRAME_HEAD_BYTES = 8;

export class CorruptFrameError extends Error {
  override readonly name = 'CorruptFrameError';
  readonly code = 'corruptFrame';
  /** `malformed` for a wrong length, `corrupted` for a wrong checksum. */
  readonly fault: 'malformed' | 'corrupted';

  constructor(fault: CorruptFrameError['fault'], message: string) {
    super(message);
    this.fault = fault;
  }
}

/** A frame as a list of consecutive buffers, so that large byte arrays are sent without copying. */
export interface Frame {
  readonly parts: readonly Uint8Array[];
  readonly length: number;
}

/** Writes the length and checksum into the first `FRAME_HEAD_BYTES` of `parts[0]`, which the caller has reserved. */
export function sealFrame(parts: readonly Uint8Array[]): Frame {
  const [head = new Uint8Array(FRAME_HEAD_BYTES)] = parts;
  let length = 0;
  let checksum = 0;
  for (const part of parts) {
    checksum = crc32(length === 0 ? part.subarray(FRAME_HEAD_BYTES) : part, checksum);
    length += part.length;
  }
  for (let byte = 0; byte < 4; byte += 1) {
    head[byte] = (length - FRAME_HEAD_BYTES) >>> (8 * byte);
    head[4 + byte] = checksum >>> (8 * byte);
  }
  return { parts, length };
}

export function frameOf(payload: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(FRAME_HEAD_BYTES + payload.length);
  frame.set(payload, FRAME_HEAD_BYTES);
  sealFrame([frame]);
  return frame;
}

/** Splits a byte stream into frames and verifies their checksums. */
export class FrameReader {
  readonly #head = Buffer.alloc(FRAME_HEAD_BYTES);
  #headBytes = 0;
  /** Buffer for the payload of the incomplete frame, or null until its header has arrived. */
  #payload: Buffer | null = null;
  #payloadBytes = 0;

  /** Memory allocated for the incomplete frame, in bytes. */
  get heldBytes(): number {
    return this.#payload?.length ?? 0;
  }

  /**
   * Yields the payloads that this chunk completes. Each has its own buffer, so retaining part of a message retains only
   * that frame.
   * @throws CorruptFrameError
   */
  *read(chunk: Buffer, payloadBytesMax: () => number): Generator<Buffer, void, undefined> {
    if (this.#headBytes === 0 && isOneFrame(chunk) && chunk.length <= payloadBytesMax()) {
      yield checked(chunk, chunk.subarray(FRAME_HEAD_BYTES));
      return;
    }
    for (let at = 0; at < chunk.length;) {
      if (this.#payload === null) {
        const copied = chunk.copy(this.#head, this.#headBytes, at);
        at += copied;
        this.#headBytes += copied;
        if (this.#headBytes < FRAME_HEAD_BYTES) return;
        this.#payload = this.#allocate(payloadBytesMax());
      }
      const copied = chunk.copy(this.#payload, this.#payloadBytes, at);
      at += copied;
      this.#payloadBytes += copied;
      if (this.#payloadBytes < this.#payload.length) return;
      yield this.#take(this.#payload);
    }
  }

  #allocate(bytesMax: number): Buffer {
    const length = this.#head.readUInt32LE(0);
    if (length <= bytesMax) return Buffer.allocUnsafeSlow(length);
    throw new CorruptFrameError(
      'malformed',
      `a frame announces a length of ${length} bytes in its header, but at most ${bytesMax} are allowed`,
    );
  }

  #take(payload: Buffer): Buffer {
    this.#headBytes = 0;
    this.#payload = null;
    this.#payloadBytes = 0;
    return checked(this.#head, payload);
  }
}

/** Detects the common case of a chunk that is exactly one frame in its own buffer, which needs no copy. */
function isOneFrame(chunk: Buffer): boolean {
  const length = chunk.length - FRAME_HEAD_BYTES;
  return length >= 0 && chunk.readUInt32LE(0) === length && chunk.buffer.byteLength === chunk.length;
}

function checked(head: Buffer, payload: Buffer): Buffer {
  const expected = head.readUInt32LE(4);
  const found = crc32(payload);
  if (found === expected) return payload;
  throw new CorruptFrameError(
    'corrupted',
    `received corrupt data: a frame's checksum is ${found.toString(16)}, expected ${expected.toString(16)}`,
  );
}
