import { hashInOrder } from '../../kernel/data/hash.ts';

/** A 64-bit hash of a state, as two unsigned 32-bit words. */
export interface Fingerprint {
  high: number;
  low: number;
}

/**
 * Hashes a sequence of words and strings to a 64-bit fingerprint. It uses two coupled lanes with the mixing and
 * finalization steps of MurmurHash3 (Appleby 2011, public domain). To reuse a hasher, call `reset`, add the input, and
 * call `finish`.
 */
export class Hasher {
  private first = FIRST_SEED;
  private second = SECOND_SEED;
  private length = 0;

  /** Clears the input, to start a new fingerprint. */
  reset(): this {
    this.first = FIRST_SEED;
    this.second = SECOND_SEED;
    this.length = 0;
    return this;
  }

  /** Adds the low 32 bits of an integer. */
  word(value: number): this {
    this.first = mixFirst(this.first, this.second, value);
    this.second = mixSecond(this.second, this.first, value);
    this.length += 1;
    return this;
  }

  /** Adds the low 32 bits of each integer. */
  words(values: ArrayLike<number>): this {
    let { first, second } = this;
    for (let index = 0; index < values.length; index += 1) {
      first = mixFirst(first, second, values[index] as number);
      second = mixSecond(second, first, values[index] as number);
    }
    this.first = first;
    this.second = second;
    this.length += values.length;
    return this;
  }

  /** Adds a string, prefixed by its length so that different sequences of strings give different input. */
  text(value: string): this {
    this.word(value.length);
    for (let index = 0; index < value.length; index += 1) this.word(value.charCodeAt(index));
    return this;
  }

  /** Writes the fingerprint of the input into `into`. */
  finish(into: Fingerprint): void {
    let first = this.first ^ this.length;
    let second = this.second ^ this.length;
    first = (first + second) | 0;
    second = (second + first) | 0;
    first = finalMix(first);
    second = finalMix(second);
    first = (first + second) | 0;
    second = (second + first) | 0;
    into.high = first >>> 0;
    into.low = second >>> 0;
  }
}

const FIRST_SEED = 0x2f1b7a63;
const SECOND_SEED = 0x51ed270b;

function mixFirst(lane: number, other: number, value: number): number {
  const k = Math.imul(value, 0x239b961b);
  const h = lane ^ Math.imul((k << 15) | (k >>> 17), 0xab0e9789);
  return (Math.imul(((h << 19) | (h >>> 13)) + other, 5) + 0x561ccd1b) | 0;
}

function mixSecond(lane: number, other: number, value: number): number {
  const k = Math.imul(value, 0x38b34ae5);
  const h = lane ^ Math.imul((k << 16) | (k >>> 16), 0xa1e38b93);
  return (Math.imul(((h << 17) | (h >>> 15)) + other, 5) + 0x0bcaa747) | 0;
}

function finalMix(value: number): number {
  let h = value;
  h = Math.imul(h ^ (h >>> 16), 0x85ebca6b);
  h = Math.imul(h ^ (h >>> 13), 0xc2b2ae35);
  return h ^ (h >>> 16);
}

/**
 * Estimates the probability that two states had the same 64-bit fingerprint, so that the search skipped a state. This
 * is the birthday bound n²/2 / 2⁶⁴, which assumes uniformly distributed fingerprints.
 */
export function collisionProbability(states: number): number {
  return Math.min(1, (states / 2 ** 32) * (states / 2 ** 32) * 0.5);
}

/**
 * The default fingerprint function, for states that are plain data. The insertion order of keys and set members affects
 * the fingerprint, because a model can observe that order by iterating.
 */
export function fingerprintOfData(state: unknown, into: Fingerprint): void {
  const { high, low } = hashInOrder(state);
  into.high = high;
  into.low = low;
}
