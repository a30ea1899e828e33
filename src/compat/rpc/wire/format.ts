/**
 * The datagrams of version 0.1. Their first byte is `c3` or `c4`, while today's begin with an array tag (`a0` to `af`),
 * so one socket serves both. The integrity tag at the end is the same in both formats.
 *
 * | bytes   | whole message | fragment                                            |
 * |---------|---------------|-----------------------------------------------------|
 * | 1       | `c3`          | `c4`                                                |
 * | 4, 2, 2 | –             | message number, fragment index and fragment count   |
 * | n       | message       | a part of the message, which has its own tag        |
 * | 4 or 16 | tag           | tag                                                 |
 */
import { randomInt } from 'node:crypto';
import {
  type DatagramLimits,
  PART_OVERHEAD_BYTES,
  type Reassembler,
  type Seal,
  sealed,
} from '../../../rpc/datagrams.ts';
import type { AlternateFormat, AlternateMessage } from '../../../rpc/transport.ts';
import { decodeMessage, encodeResponse, type ToClient } from './codec.ts';

const WHOLE = 0xc3;
const FRAGMENT = 0xc4;
const FRAGMENT_HEAD_BYTES = 9;
const NUMBERS = 2 ** 32;
const FRAGMENTS_MAX = 2 ** 16 - 1;

export class LegacyFormat implements AlternateFormat {
  readonly #seal: Seal;
  readonly #reassembler: Reassembler;
  readonly #datagramBytesMax: number;
  readonly #messageBytesMax: number;
  /**
   * Id of the last fragmented message sent. It starts at a random value, so that a receiver does not mix our fragments
   * with those of an earlier process that had the same address.
   */
  #number = randomInt(NUMBERS);

  constructor(seal: Seal, limits: DatagramLimits, reassembler: Reassembler) {
    this.#seal = seal;
    this.#reassembler = reassembler;
    this.#datagramBytesMax = limits.partBytesMax + PART_OVERHEAD_BYTES;
    this.#messageBytesMax = limits.messageBytesMax;
  }

  matches([first]: Buffer): boolean {
    return first === WHOLE || first === FRAGMENT;
  }

  decode(datagram: Buffer, from: string, nowMs: number): AlternateMessage | null {
    const content = this.#reassembler.unseal(datagram);
    if (content === null) return null;
    const bytes = content[0] === WHOLE ? content.subarray(1) : this.#reassemble(content, from, nowMs);
    if (bytes === null) return null;
    const message = decodeMessage(bytes);
    return message === null ? this.#reassembler.drop('malformed') : { type: 'alternate', message };
  }

  #reassemble(fragment: Buffer, from: string, nowMs: number): Buffer | null {
    const reassembler = this.#reassembler;
    const part = fragment.subarray(FRAGMENT_HEAD_BYTES);
    if (part.length === 0 || fragment.length > this.#datagramBytesMax) return reassembler.drop('malformed');
    const [number, index, count] = [fragment.readUInt32LE(1), fragment.readUInt16LE(5), fragment.readUInt16LE(7)];
    const bytesMax = this.#messageBytesMax + this.#seal.tagBytes;
    if (index >= count || (count - 1) * part.length > bytesMax) return reassembler.drop('malformed');
    const message = reassembler.join(`0.1 ${number} ${from}`, { index, count, part }, nowMs);
    if (message === null) return null;
    return message.length > bytesMax ? reassembler.drop('incomplete') : reassembler.unseal(message);
  }

  encode({ message }: AlternateMessage): Buffer[] {
    const bytes = this.#encodeWithinLimit(message as ToClient);
    const seal = this.#seal;
    if (1 + bytes.length + seal.tagBytes <= this.#datagramBytesMax) {
      return [sealed(Buffer.concat([Uint8Array.of(WHOLE), bytes]), seal)];
    }
    const whole = sealed(bytes, seal);
    const partBytes = this.#datagramBytesMax - FRAGMENT_HEAD_BYTES - seal.tagBytes;
    const count = Math.ceil(whole.length / partBytes);
    this.#number = (this.#number + 1) % NUMBERS;
    return Array.from({ length: count }, (_, index) => {
      const head = Buffer.alloc(FRAGMENT_HEAD_BYTES);
      head[0] = FRAGMENT;
      head.writeUInt32LE(this.#number, 1);
      head.writeUInt16LE(index, 5);
      head.writeUInt16LE(count, 7);
      return sealed(Buffer.concat([head, whole.subarray(index * partBytes, (index + 1) * partBytes)]), seal);
    });
  }

  #encodeWithinLimit(response: ToClient): Uint8Array {
    const bytes = encodeResponse(response);
    const partBytes = this.#datagramBytesMax - FRAGMENT_HEAD_BYTES - this.#seal.tagBytes;
    const bytesMax = Math.min(this.#messageBytesMax, FRAGMENTS_MAX * partBytes - this.#seal.tagBytes);
    if (bytes.length <= bytesMax || response.type === 'refused') return bytes;
    const message = `the reply has ${bytes.length} bytes, and at most ${bytesMax} are sent: ask for less`;
    return encodeResponse({ ...response, result: { type: 'failed', message } });
  }
}
