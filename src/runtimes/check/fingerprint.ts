import { hashInOrder } from '../../kernel/index.ts';

/** A fingerprint stands for a state: it is two unsigned words, 64 bits together. */
export interface Fingerprint {
  high: number;
  low: number;
}

/**
 * Hashes a sequence of words and strings to 64 bits. Two lanes feed each other at every word, each mixed and finished
 * as MurmurHash3 does (public domain, Appleby 2011). One hasher is reused for all states: `reset`, feed, `finish`.
 */
export class Hasher {
  private first = FIRST_SEED;
  private second = SECOND_SEED;
  private length = 0;

  reset(): this {
    this.first = FIRST_SEED;
    this.second = SECOND_SEED;
    this.length = 0;
    return this;
  }

  /** Feeds the low 32 bits of a whole number. */
  word(value: number): this {
    this.first = mixFirst(this.first, this.second, value);
    this.second = mixSecond(this.second, this.first, value);
    this.length += 1;
    return this;
  }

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

  /** Feeds a string and its length, so that no two sequences of strings run together. */
  text(value: string): this {
    this.word(value.length);
    for (let index = 0; index < value.length; index += 1) this.word(value.charCodeAt(index));
    return this;
  }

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
 * Estimates how likely it is that two of so many states shared one fingerprint of 64 bits, so that one of them was
 * taken for seen and left out: the birthday bound n²/2 over 2⁶⁴, which holds if fingerprints spread like random
 * numbers.
 */
export function collisionProbability(states: number): number {
  return Math.min(1, (states / 2 ** 32) * (states / 2 ** 32) * 0.5);
}

/** Takes the kernel's hash of plain data, with the order of insertion, since a model can tell that order. */
export function fingerprintOfData(state: unknown, into: Fingerprint): void {
  const { high, low } = hashInOrder(state);
  into.high = high;
  into.low = low;
}
