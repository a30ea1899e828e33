import { createHmac, createSecretKey, randomInt, timingSafeEqual } from 'node:crypto';
import { crc32 } from 'node:zlib';
import { CodecError } from '../kernel/data/codec.ts';
import { decode } from '../kernel/data/decode.ts';
import { encode } from '../kernel/data/encode.ts';
import { isCount } from '../kernel/data/plain.ts';
import { isBytes } from '../kernel/realms.ts';
import { countRefusal } from '../runtimes/host/net/refusals.ts';
import { OptionError } from './options.ts';

/** An integrity check: a checksum or MAC over a datagram's content, stored as a tag at its end. */
export interface Seal {
  readonly tagBytes: number;
  write(datagram: Buffer): void;
  isIntact(datagram: Buffer): boolean;
}

/**
 * CRC-32. It detects every burst error of up to 32 bits, every error of up to three bits in a datagram of the size that
 * we send, and all but one in 4 billion other errors. It does not protect against an attacker, who can recompute it.
 */
const CHECKSUM: Seal = {
  tagBytes: 4,
  write: (datagram) => datagram.writeUInt32LE(crc32(datagram.subarray(0, -4)), datagram.length - 4),
  isIntact: (datagram) => crc32(datagram.subarray(0, -4)) === datagram.readUInt32LE(datagram.length - 4),
};

/** Shorter keys could be brute-forced. */
const KEY_BYTES_MIN = 16;

/**
 * Returns the integrity check for a key: HMAC-SHA-256 truncated to 128 bits (RFC 2104, section 5), or CRC-32 without a
 * key. The HMAC prevents forgery but does not encrypt, and an attacker can still drop, delay or replay datagrams. Give
 * each server its own key, so that a datagram cannot be replayed to another server.
 * @throws OptionError  if the key is too short
 */
export function sealBy(key: Uint8Array | undefined): Seal {
  if (key === undefined) return CHECKSUM;
  if (typeof key !== 'string' && !isBytes(key))
    throw new OptionError(
      'invalidArgument',
      `a shared key must be a Uint8Array: got ${key === null ? 'null' : typeof key}`,
    );
  if (!(key.length >= KEY_BYTES_MIN)) {
    throw new OptionError('outOfRange', `a shared key must have at least ${KEY_BYTES_MIN} bytes: got ${key.length}`);
  }
  const secret = createSecretKey(key);
  const tagOf = (datagram: Buffer): Buffer =>
    createHmac('sha256', secret).update(datagram.subarray(0, -16)).digest().subarray(0, 16);
  return {
    tagBytes: 16,
    write: (datagram) => datagram.set(tagOf(datagram), datagram.length - 16),
    isIntact: (datagram) => timingSafeEqual(tagOf(datagram), datagram.subarray(-16)),
  };
}

/** Type tag of a fragment. */
const PART = 'part';
/** Overhead per fragment: the longest integrity tag plus the fragment header. */
export const PART_OVERHEAD_BYTES: number = 16 + 24;
/** Maximum message size, chosen to fit in a socket's default receive buffer. */
export const MESSAGE_BYTES_MAX: number = 128 * 1024;

export interface DatagramLimits {
  /** Maximum payload of one datagram. A longer message is fragmented. */
  readonly partBytesMax: number;
  readonly messageBytesMax: number;
  /** Maximum number of fragments buffered for all incomplete messages. Beyond it, the oldest message is dropped. */
  readonly incompletePartsMax: number;
  readonly incompleteMsMax: number;
}

export const UDP_LIMITS: DatagramLimits = {
  // Every IPv6 path carries a payload of 1,232 bytes.
  partBytesMax: 1_232 - PART_OVERHEAD_BYTES,
  messageBytesMax: MESSAGE_BYTES_MAX,
  incompletePartsMax: 8_000,
  incompleteMsMax: 2_000,
};

/**
 * Id of the last fragmented message sent. It starts at a random value, so that a receiver does not mix our fragments
 * with those of an earlier process that had the same address.
 */
let number = randomInt(2 ** 47);

/**
 * Splits an encoded message into datagrams. A message that does not fit in one is sent as fragments, each with the
 * message id, its index and the fragment count.
 */
export function cut(message: Uint8Array, seal: Seal, { partBytesMax }: DatagramLimits = UDP_LIMITS): Buffer[] {
  if (message.length <= partBytesMax) return [sealed(message, seal)];
  number += 1;
  const count = Math.ceil(message.length / partBytesMax);
  return Array.from({ length: count }, (_, index) => {
    const part = message.subarray(index * partBytesMax, (index + 1) * partBytesMax);
    return sealed(encode([PART, number, index, count, part]), seal);
  });
}

/** Appends the integrity tag (checksum or MAC) to a datagram's content. */
export function sealed(content: Uint8Array, seal: Seal): Buffer {
  const datagram = Buffer.allocUnsafe(content.length + seal.tagBytes);
  datagram.set(content);
  seal.write(datagram);
  return datagram;
}

interface Fragment {
  readonly index: number;
  readonly count: number;
  readonly part: Uint8Array;
}

interface Incomplete {
  readonly parts: Map<number, Uint8Array>;
  readonly sinceMs: number;
}

/** Verifies datagrams, and reassembles fragmented messages. */
export class Reassembler {
  /**
   * Drop counts: datagrams with a bad tag (`corrupted`), datagrams with a good tag but invalid content (`malformed`),
   * and messages with lost fragments (`incomplete`).
   */
  readonly counters: { corrupted: number; malformed: number; incomplete: number } = {
    corrupted: 0,
    malformed: 0,
    incomplete: 0,
  };
  readonly #seal: Seal;
  readonly #limits: DatagramLimits;
  /** Incomplete messages by sender and message id, oldest first. */
  readonly #incomplete = new Map<string, Incomplete>();
  #parts = 0;

  constructor(seal: Seal, limits: DatagramLimits = UDP_LIMITS) {
    this.#limits = limits;
    this.#seal = seal;
  }

  /** Processes one datagram. Returns the decoded message if the datagram completes one, and null otherwise. */
  take(datagram: Buffer, from: string, nowMs: number): readonly unknown[] | null {
    const content = this.unseal(datagram);
    if (content === null) return null;
    const message = decodeArray(content);
    return message?.[0] === PART ? this.#takePart(message, from, nowMs) : (message ?? this.drop('malformed'));
  }

  /**
   * Verifies the integrity tag at the end of `bytes`. Returns the content before the tag, or null if the check fails.
   */
  unseal(bytes: Buffer): Buffer | null {
    const { tagBytes } = this.#seal;
    if (bytes.length < tagBytes || !this.#seal.isIntact(bytes)) return this.drop('corrupted');
    return bytes.subarray(0, -tagBytes);
  }

  #takePart(
    [, number, index, count, part]: readonly unknown[],
    from: string,
    nowMs: number,
  ): readonly unknown[] | null {
    const { partBytesMax, messageBytesMax } = this.#limits;
    const partsMax = Math.ceil(messageBytesMax / partBytesMax);
    const hasValidHeader = isCount(number) && isCount(index) && isCount(count) && index < count && count <= partsMax;
    if (!hasValidHeader || !isBytes(part) || part.length > partBytesMax) return this.drop('malformed');
    const message = this.join(`${number} ${from}`, { index, count, part }, nowMs);
    return message === null ? null : (decodeArray(message) ?? this.drop('malformed'));
  }

  /**
   * Adds a fragment to the incomplete message that `key` identifies. Returns the whole message once all its fragments
   * have arrived, and null until then.
   */
  join(key: string, { index, count, part }: Fragment, nowMs: number): Buffer | null {
    this.#evictIncomplete(nowMs);
    const message = this.#incomplete.get(key) ?? { parts: new Map<number, Uint8Array>(), sinceMs: nowMs };
    this.#incomplete.set(key, message);
    if (message.parts.has(index)) return null; // a duplicate
    message.parts.set(index, new Uint8Array(part)); // copy, because a view would retain the whole datagram
    this.#parts += 1;
    if (message.parts.size < count) return null;
    this.#forget(key, message);
    const parts = [...message.parts].sort(([a], [b]) => a - b);
    return Buffer.concat(parts.map(([, each]) => each));
  }

  drop(why: keyof Reassembler['counters']): null {
    this.counters[why] += 1;
    countRefusal('requestReply', why === 'incomplete' ? 'tooSlow' : 'malformed');
    return null;
  }

  #evictIncomplete(nowMs: number): void {
    const { incompletePartsMax, incompleteMsMax } = this.#limits;
    for (const [key, message] of this.#incomplete) {
      if (this.#parts < incompletePartsMax && nowMs - message.sinceMs <= incompleteMsMax) return;
      this.#forget(key, message);
      this.drop('incomplete');
    }
  }

  #forget(key: string, { parts }: Incomplete): void {
    this.#incomplete.delete(key);
    this.#parts -= parts.size;
  }
}

/**
 * Decodes an array that was serialized with the kernel's binary `encode`. Returns null if the bytes are malformed or do
 * not hold an array.
 */
function decodeArray(bytes: Uint8Array): readonly unknown[] | null {
  try {
    const value = decode(bytes);
    return Array.isArray(value) ? value : null;
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}
