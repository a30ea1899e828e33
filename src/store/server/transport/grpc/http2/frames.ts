/** HTTP/2 frame types, flags, settings and error codes (RFC 9113, sections 4, 6 and 7). */
import type { RefusalReason } from '../../../../../runtimes/host/net/refusals.ts';

/** The first bytes that an HTTP/2 client sends (RFC 9113, section 3.4). */
export const PREFACE: Buffer = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
export const FRAME_HEAD_BYTES = 9;
export const FRAME_BYTES_MAX = 16_384;
export const WINDOW_MAX: number = 2 ** 31 - 1;
/** Size of a stream dependency and a weight, in a PRIORITY or HEADERS frame. */
export const PRIORITY_BYTES = 5;

export const DATA = 0x0;
export const HEADERS = 0x1;
export const PRIORITY_FRAME = 0x2;
export const RST_STREAM = 0x3;
export const SETTINGS = 0x4;
export const PUSH_PROMISE = 0x5;
export const PING = 0x6;
export const GOAWAY = 0x7;
export const WINDOW_UPDATE = 0x8;
export const CONTINUATION = 0x9;

export const END_STREAM = 0x1;
export const ACK = 0x1;
export const END_HEADERS = 0x4;
export const PADDED = 0x8;
export const PRIORITY = 0x20;

export const HEADER_TABLE_SIZE = 0x1;
export const ENABLE_PUSH = 0x2;
export const MAX_CONCURRENT_STREAMS = 0x3;
export const INITIAL_WINDOW_SIZE = 0x4;
export const MAX_FRAME_SIZE = 0x5;

export const NO_ERROR = 0x0;
export const PROTOCOL_ERROR = 0x1;
export const INTERNAL_ERROR = 2;
export const FLOW_CONTROL_ERROR = 0x3;
export const STREAM_CLOSED = 0x5;
export const FRAME_SIZE_ERROR = 0x6;
export const REFUSED_STREAM = 0x7;
export const CANCEL = 0x8;
export const COMPRESSION_ERROR = 0x9;
export const ENHANCE_YOUR_CALM = 0xb;

export const EMPTY: Buffer = Buffer.alloc(0);

/** The client violated the protocol or exceeded a limit. The connection is closed with a GOAWAY frame. */
export class ProtocolError extends Error {
  /** The HTTP/2 error code (RFC 9113, section 7). */
  readonly reason: number;
  readonly countedAs: RefusalReason;

  constructor(message: string, reason: number, countedAs: RefusalReason = 'malformed') {
    super(message);
    this.countedAs = countedAs;
    this.reason = reason;
  }
}

export function unexpected(what: string): ProtocolError {
  return new ProtocolError(`unexpected ${what}`, PROTOCOL_ERROR);
}

export function limitExceeded(what: string, countedAs: RefusalReason): ProtocolError {
  return new ProtocolError(what, ENHANCE_YOUR_CALM, countedAs);
}

export function wrongSize(frameName: string, expected: number | string, content: Buffer): ProtocolError {
  return new ProtocolError(`${frameName} payload must be ${expected} bytes (got ${content.length})`, FRAME_SIZE_ERROR);
}

/** Reads a stream id or a window increment: 31 bits that follow a bit to be ignored. */
export function readUInt31(bytes: Buffer, at: number): number {
  return bytes.readUInt32BE(at) & 0x7fffffff;
}

export function unpadded(content: Buffer, flags: number): Buffer {
  if ((flags & PADDED) === 0) return content;
  const end = content.length - (content[0] ?? 0);
  if (end < 1) throw new ProtocolError('frame padding must be shorter than the payload', PROTOCOL_ERROR);
  return content.subarray(1, end);
}

export function frame(type: number, flags: number, id: number, content: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(FRAME_HEAD_BYTES + content.length);
  writeHead(bytes, 0, type, flags, id, content.length);
  bytes.set(content, FRAME_HEAD_BYTES);
  return bytes;
}

export function writeHead(target: Buffer, at: number, type: number, flags: number, id: number, length: number): void {
  target.writeUInt32BE(length * 256 + type, at);
  target[at + 4] = flags;
  target.writeUInt32BE(id, at + 5);
}

export function numberFrame(type: number, id: number, number: number): Buffer {
  return frame(type, 0, id, numberPayload(number));
}

/** The payload of a RST_STREAM or WINDOW_UPDATE frame. */
export function numberPayload(number: number): Buffer {
  const content = Buffer.allocUnsafe(4);
  content.writeUInt32BE(number);
  return content;
}

export function goAwayPayload(lastStream: number, reason: number, why = ''): Buffer {
  return Buffer.concat([numberPayload(lastStream), numberPayload(reason), Buffer.from(why)]);
}
