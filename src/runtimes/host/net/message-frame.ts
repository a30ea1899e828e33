import { decode } from '../../../kernel/data/decode.ts';
import { encodeParts } from '../../../kernel/data/encode.ts';
import { writeText } from '../../../kernel/data/text.ts';
import type { Message } from '../../../kernel/process.ts';
import { FRAME_HEAD_BYTES, type Frame, sealFrame } from './frame.ts';

/** A message between two nodes. `to` and `from` are process names, without the node. */
export interface AddressedMessage {
  readonly to: string;
  readonly from: string;
  readonly message: Message;
  /**
   * Number of batches in the sender's write-ahead log when it sent this message. The receiver remembers it, to detect
   * later whether the sender has lost data. See directory/incarnations.ts.
   */
  readonly walBatches: number;
}

const HEAD_BYTES = 8; // the lengths of `to` and `from` (1 byte each), and `walBatches` (6 bytes)

let lastTo = '';
let lastFrom = '';

/**
 * Encodes a message. Node names are implied by the connection and omitted, so one frame can be sent to several peers.
 */
export function encodeMessageFrame({ to, from, message, walBatches }: AddressedMessage): Frame {
  const toBytes = Buffer.byteLength(to);
  const fromBytes = Buffer.byteLength(from);
  const parts = encodeParts(message, FRAME_HEAD_BYTES + HEAD_BYTES + toBytes + fromBytes);
  const frame = parts[0] as Uint8Array;
  frame[FRAME_HEAD_BYTES] = toBytes;
  frame[FRAME_HEAD_BYTES + 1] = fromBytes;
  for (let at = 2, rest = walBatches; at < HEAD_BYTES; at += 1, rest = Math.floor(rest / 256))
    frame[FRAME_HEAD_BYTES + at] = rest;
  writeText(from, frame, writeText(to, frame, FRAME_HEAD_BYTES + HEAD_BYTES));
  return sealFrame(parts);
}

export function decodeMessageFrame(payload: Buffer): AddressedMessage {
  const toEnd = HEAD_BYTES + (payload[0] ?? 0);
  const fromEnd = toEnd + (payload[1] ?? 0);
  const message = decode(new Uint8Array(payload.buffer, payload.byteOffset + fromEnd, payload.length - fromEnd));
  if (!isMessage(message))
    throw new Error(
      'a peer sent a malformed frame: it must contain a message, which is an object with a string "type"',
    );
  lastTo = readName(payload, HEAD_BYTES, toEnd, lastTo);
  lastFrom = readName(payload, toEnd, fromEnd, lastFrom);
  return { to: lastTo, from: lastFrom, message, walBatches: payload.readUIntLE(2, 6) };
}

/**
 * Decodes a process name, reusing `previous` if it is equal. Consecutive messages mostly have the same names, and
 * comparing is cheaper than allocating.
 */
function readName(payload: Buffer, start: number, end: number, previous: string): string {
  let isSame = previous.length === end - start;
  for (let at = start; isSame && at < end; at += 1) {
    const unit = previous.charCodeAt(at - start);
    isSame = unit < 0x80 && unit === payload[at];
  }
  return isSame ? previous : payload.toString('utf8', start, end);
}

function isMessage(value: unknown): value is Message {
  return typeof value === 'object' && value !== null && 'type' in value && typeof value.type === 'string';
}
