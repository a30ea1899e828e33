import type { Socket } from 'node:net';
import { decode } from '../../../kernel/data/decode.ts';
import { encodeParts } from '../../../kernel/data/encode.ts';
import { asError, isBytes } from '../../../kernel/realms.ts';
import { defer } from '../time.ts';
import { FRAME_HEAD_BYTES, FrameReader, sealFrame } from './frame.ts';
import { writeParts } from './write.ts';

/**
 * The first bytes that each side sends. It is longer than the HTTP/2 preface and ends like an HTTP/1 header, so that
 * HTTP servers reject it immediately.
 */
export const PREFACE: Buffer = Buffer.from('coterie native protocol 1\r\n\r\n');

/** The other side did not start with the native protocol's preface. */
export class OtherProtocolError extends Error {
  readonly code = 'otherProtocol';
}

export interface ChannelOptions {
  readonly frameBytesMax: number;
  /** Receives the messages of one frame, decoded but not validated. If it throws, the channel closes. */
  readonly onMessages: (messages: readonly unknown[]) => void;
  /** Backpressure: called before each frame. If it returns false, reading pauses until `resumeReading`. */
  readonly mayRead?: () => boolean;
  /** Whether a frame waits for the messages of a whole turn of the event loop, instead of one tick. Default: false. */
  readonly batchesWholeTurn?: () => boolean;
  /** Reports the memory held in the channel's receive and send buffers. */
  readonly onBufferedBytes?: (bytes: number) => void;
  /** Called once, with the error, or with null after a normal close by either side. */
  readonly onClosed: (reason: Error | null) => void;
}

/**
 * A batch of messages is sent as a frame as soon as it reaches this message count or the byte limit below, so that the
 * receiver can start working on it.
 */
const FRAME_MESSAGES_MAX = 128;
const FRAME_BYTES = 256 * 1024;

/** A connection between a native client and a node. Messages sent in the same tick are batched into one frame. */
export class Channel<Sent extends readonly unknown[]> {
  readonly #socket: Socket;
  readonly #options: ChannelOptions;
  readonly #reader = new FrameReader();
  /** Number of preface bytes received so far. */
  #prefaceBytes = 0;
  #queue: Sent[] = [];
  #queuedBytes = 0;
  /** Frames that were received while reading is paused. Null if it is not paused. */
  #unread: { readonly first: Buffer; readonly rest: Iterator<Buffer, void> } | null = null;
  #isClosed = false;

  constructor(socket: Socket, options: ChannelOptions) {
    this.#socket = socket;
    this.#options = options;
    socket.on('data', (chunk: Buffer) => this.#receive(this.#payloadsOf(chunk)));
    socket.on('drain', () => this.#reportMemory());
    socket.on('error', (error) => this.close(error));
    socket.on('close', () => this.close(null));
    socket.setNoDelay(true).resume().write(PREFACE);
  }

  /** Bytes written to the socket but not yet accepted by the operating system. */
  get backlogBytes(): number {
    return this.#socket.writableLength;
  }

  /** Bytes received so far, including those of an incomplete frame. */
  get receivedBytes(): number {
    return this.#socket.bytesRead;
  }

  /** Queues a message, which is a tuple. Only its byte arrays are counted when deciding whether the frame is full. */
  send(message: Sent): void {
    if (this.#queue.push(message) === 1) this.#scheduleFlush();
    for (const part of message) if (typeof part === 'object' && isBytes(part)) this.#queuedBytes += part.length;
    if (this.#queue.length >= FRAME_MESSAGES_MAX || this.#queuedBytes >= FRAME_BYTES) this.flush();
  }

  #scheduleFlush(): void {
    if (this.#options.batchesWholeTurn?.()) defer(() => this.flush());
    else process.nextTick(() => this.flush());
  }

  flush(): void {
    const messages = this.#queue;
    this.#queue = [];
    this.#queuedBytes = 0;
    if (messages.length > 0) this.#write(messages);
  }

  /** Sends an empty frame as a keep-alive. */
  ping(): void {
    this.#write([]);
  }

  resumeReading(): void {
    this.#reportMemory();
    if (this.#unread === null) return;
    const { first, rest } = this.#unread;
    this.#unread = null;
    this.#receive(rest, first);
    if (this.#unread === null) this.#socket.resume();
  }

  #write(messages: readonly Sent[]): void {
    if (this.#isClosed) return;
    writeParts(this.#socket, sealFrame(encodeParts(messages, FRAME_HEAD_BYTES)).parts);
    this.#reportMemory();
  }

  close(reason: Error | null): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#socket.destroy();
    this.#reportMemory();
    this.#options.onClosed(reason);
  }

  #receive(rest: Iterator<Buffer, void>, first?: Buffer): void {
    try {
      let payload = first ?? rest.next().value;
      for (; payload && !this.#isClosed && this.#options.mayRead?.() !== false; payload = rest.next().value) {
        this.#options.onMessages(decodeMessages(payload));
      }
      if (payload) {
        this.#unread = { first: payload, rest };
        this.#socket.pause();
      }
    } catch (error) {
      this.close(asError(error));
    }
    this.#reportMemory();
  }

  #reportMemory(): void {
    const arriving = this.#reader.heldBytes + (this.#unread?.first.length ?? 0);
    this.#options.onBufferedBytes?.(this.#isClosed ? 0 : arriving + this.backlogBytes);
  }

  *#payloadsOf(chunk: Buffer): Iterator<Buffer, void> {
    yield* this.#reader.read(this.#stripPreface(chunk), () => this.#options.frameBytesMax);
  }

  #stripPreface(chunk: Buffer): Buffer {
    if (this.#prefaceBytes === PREFACE.length) return chunk;
    const expected = PREFACE.subarray(this.#prefaceBytes, this.#prefaceBytes + chunk.length);
    if (!expected.equals(chunk.subarray(0, expected.length)))
      throw new OtherProtocolError(
        "the other side speaks another protocol: its first bytes are not those of Coterie's native protocol",
      );
    this.#prefaceBytes += expected.length;
    return chunk.subarray(expected.length);
  }
}

function decodeMessages(payload: Buffer): readonly unknown[] {
  const messages = decode(payload);
  if (Array.isArray(messages) && messages.length <= FRAME_MESSAGES_MAX) return messages;
  throw new Error(`received a malformed frame: it must be a list of at most ${FRAME_MESSAGES_MAX} messages`);
}
