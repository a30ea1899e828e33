import { createHmac, randomBytes } from 'node:crypto';

/**
 * A stamp is a 53-bit signed timestamp. Its high 21 bits are the time in milliseconds, which wraps every 35 minutes,
 * and its low 32 bits are a MAC.
 */
const TIMES = 2 ** 21;
const MACS = 2 ** 32;
/** Stamps expire because an address can be reassigned. Must be less than `TIMES`. */
const AGE_MS_MAX = 600_000;

/**
 * Validates the source addresses of version 0.1 clients, which do not support the current challenge message. Each 0.1
 * request echoes a timestamp ("stamp") from an earlier reply of the server. So the stamp doubles as a cookie, as in
 * TCP's SYN cookies: it includes a MAC of the time and of the address that it was sent to.
 *
 * A client echoes the highest stamp that it has received, for up to a minute. Newer stamps must therefore be higher:
 * the time is in the high bits, and is based on the wall clock so that it keeps growing across server restarts. When
 * the time wraps around, the client keeps its older, higher stamp, which is still valid.
 */
export class Stamps {
  readonly #secret = randomBytes(32);
  #offsetMs: number | null = null;

  issue(peer: string, nowMs: number): number {
    return this.#stampOf(peer, this.#timeOf(nowMs));
  }

  /** Returns when the stamp was issued, rounded down, or null if it is too old or was not issued to this peer. */
  verify(stamp: number, peer: string, nowMs: number): number | null {
    const time = this.#timeOf(nowMs);
    const ageMs = (time - Math.floor(stamp / MACS)) % TIMES;
    const isValid = ageMs <= AGE_MS_MAX && stamp === this.#stampOf(peer, time - ageMs);
    return isValid ? Math.floor(nowMs) - ageMs : null;
  }

  #timeOf(nowMs: number): number {
    this.#offsetMs ??= Date.now() - Math.floor(nowMs);
    return this.#offsetMs + Math.floor(nowMs);
  }

  #stampOf(peer: string, time: number): number {
    return (time % TIMES) * MACS + createHmac('sha256', this.#secret).update(`${time} ${peer}`).digest().readUInt32LE();
  }
}
