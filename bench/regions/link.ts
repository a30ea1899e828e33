import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';

/** Connections take turns on a link in segments of this size. */
const SEGMENT_BYTES = 16 * 1024;
/** Length of the link's queue. Further data waits in the sockets' buffers, and then blocks its sender. */
const QUEUE_MS = 20;

/** One direction of a wide-area link, whose bandwidth all connections share. It has no loss and no slow start. */
export class Link {
  readonly #delayMs: number;
  readonly #bytesPerMs: number;
  /** When the last queued segment will have been sent. */
  #idleAtMs = 0;
  sentBytes = 0;

  constructor(delayMs: number, megabitsPerSecond: number) {
    this.#delayMs = delayMs;
    this.#bytesPerMs = (1_000 * megabitsPerSecond) / 8;
  }

  /** Copies one direction of a connection, and closes `to` when the end of `from` has crossed the link. */
  async carry(from: Socket, to: Socket): Promise<void> {
    let delivered = Promise.resolve();
    const transmit = (bytes: number, deliver: () => void): void => {
      this.sentBytes += bytes;
      this.#idleAtMs = Math.max(this.#idleAtMs, performance.now()) + bytes / this.#bytesPerMs;
      const arrivalMs = this.#idleAtMs + this.#delayMs;
      delivered = delivered.then(() => until(arrivalMs)).then(deliver);
    };
    for await (const segment of segmentsOf(from)) {
      transmit(segment.length, () => to.write(segment));
      await until(this.#idleAtMs - QUEUE_MS);
      while (to.writableNeedDrain) await delay(QUEUE_MS);
    }
    transmit(0, () => to.destroySoon());
  }
}

async function* segmentsOf(socket: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  try {
    for await (const chunk of socket)
      for (let at = 0; at < chunk.length; at += SEGMENT_BYTES) yield chunk.subarray(at, at + SEGMENT_BYTES);
  } catch {
    // A connection that was reset or refused ends like one that was closed.
  }
}

/** Waits until `performance.now()` reaches a time. */
export async function until(timeMs: number): Promise<void> {
  const remainingMs = timeMs - performance.now();
  if (remainingMs > 0) await delay(Math.ceil(remainingMs));
}
