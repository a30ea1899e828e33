import { FRAME_HEAD_BYTES, writeHead } from './frames.ts';

/** Queued frames with at most this total size are copied into one buffer. */
const JOINED_BYTES_MAX = 32 * 1024;
/** When the total exceeds `JOINED_BYTES_MAX`, only payloads up to this size are copied. */
const COPIED_BYTES_MAX = 1_024;

interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly id: number;
  readonly payload: Uint8Array;
}

/** The frames that wait for a connection's next socket write. They are encoded together, which saves a buffer for each. */
export class FrameQueue {
  /** Encoded size of the queued frames. */
  bytes = 0;
  #frames: Frame[] = [];

  /** The payload must not be modified afterwards. */
  push(type: number, flags: number, id: number, payload: Uint8Array): void {
    this.#frames.push({ type, flags, id, payload });
    this.bytes += FRAME_HEAD_BYTES + payload.length;
  }

  /** Removes all frames, and returns their bytes as consecutive parts. */
  take(): Uint8Array[] {
    const frames = this.#frames;
    const copiedBytesMax = this.bytes <= JOINED_BYTES_MAX ? JOINED_BYTES_MAX : COPIED_BYTES_MAX;
    let length = this.bytes;
    for (const { payload } of frames) if (payload.length > copiedBytesMax) length -= payload.length;
    this.#frames = [];
    this.bytes = 0;
    const buffer = Buffer.allocUnsafe(length);
    const parts: Uint8Array[] = [];
    let start = 0;
    let at = 0;
    for (const { type, flags, id, payload } of frames) {
      writeHead(buffer, at, type, flags, id, payload.length);
      at += FRAME_HEAD_BYTES;
      if (payload.length > copiedBytesMax) {
        parts.push(buffer.subarray(start, at), payload);
        start = at;
      } else {
        buffer.set(payload, at);
        at += payload.length;
      }
    }
    if (start < at) parts.push(start === 0 ? buffer : buffer.subarray(start));
    return parts;
  }
}
