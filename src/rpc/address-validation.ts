import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import { encode } from '../kernel/data/encode.ts';
import { isBytes } from '../kernel/realms.ts';
import { countRefusal } from '../runtimes/host/net/refusals.ts';

/** Type tags of the two messages that validate an address: a challenge carries a token, and a proof echoes it back. */
const CHALLENGE = 'challenge';
const PROOF = 'proof';
const TOKEN_BYTES = 16;
/**
 * Maximum size of a reply to a source address that is not validated yet, and so may be forged. It is about three times
 * the size of a short request, like QUIC's amplification limit.
 */
const UNPROVEN_BYTES_MAX = 200;
const HELD_MS_MAX = 2_000;
const HELD_BYTES_MAX = 8 * 1024 * 1024;
/** How long an address stays validated. It is limited because the address may be reassigned to another machine. */
const PROVEN_MS_MAX = 600_000;
const PROVEN_MAX = 100_000;

type Send = (to: string, message: Uint8Array) => void;

/**
 * Prevents amplification attacks. An attacker can forge a victim's source address on a request, or on a replay of an
 * authenticated one. So a large reply is held until the address has echoed a token that was sent to it, as in QUIC (RFC
 * 9000, section 8).
 */
export class AddressValidation {
  readonly #send: Send;
  readonly #secret = randomBytes(32);
  /** Expiry time of each validated address. */
  readonly #proven = new Map<string, number>();
  readonly #held = new Map<string, { readonly replies: Uint8Array[]; readonly timer: NodeJS.Timeout }>();
  #heldBytes = 0;

  constructor(send: Send) {
    this.#send = send;
  }

  reply(to: string, reply: Uint8Array): void {
    if (reply.length <= UNPROVEN_BYTES_MAX || performance.now() < (this.#proven.get(to) ?? 0))
      return this.#send(to, reply);
    this.#send(to, encode([CHALLENGE, this.#tokenFor(to)]));
    // Drop the reply if too many bytes are already held for unvalidated addresses. The challenge was still sent, so the
    // client can validate its address and get the reply on its next retry.
    if (this.#heldBytes + reply.length > HELD_BYTES_MAX) return countRefusal('requestReply', 'tooMuchMemory');
    const held = this.#held.get(to) ?? { replies: [], timer: setTimeout(() => this.#giveUp(to), HELD_MS_MAX).unref() };
    this.#held.set(to, held);
    held.replies.push(reply);
    this.#heldBytes += reply.length;
  }

  /**
   * Answers a challenge by echoing its token, or marks the sender's address as validated if it echoed our token.
   * Returns false for any other message.
   */
  handle([type, token]: readonly unknown[], from: string): boolean {
    if (!isBytes(token) || token.length !== TOKEN_BYTES) return false;
    if (type === CHALLENGE) this.#send(from, encode([PROOF, token]));
    else if (type === PROOF && timingSafeEqual(token, this.#tokenFor(from))) this.#onProven(from);
    else return false;
    return true;
  }

  #onProven(at: string): void {
    if (this.#proven.size >= PROVEN_MAX) this.#proven.clear();
    this.#proven.set(at, performance.now() + PROVEN_MS_MAX);
    for (const reply of this.#release(at)) this.#send(at, reply);
  }

  #giveUp(at: string): void {
    for (const _ of this.#release(at)) countRefusal('requestReply', 'unprovenAddress');
  }

  #release(at: string): readonly Uint8Array[] {
    const { replies = [], timer } = this.#held.get(at) ?? {};
    clearTimeout(timer);
    this.#held.delete(at);
    for (const { length } of replies) this.#heldBytes -= length;
    return replies;
  }

  #tokenFor(at: string): Buffer {
    return createHmac('sha256', this.#secret).update(at).digest().subarray(0, TOKEN_BYTES);
  }
}
