/** Finds the keys that occur twice in an import, with a hash table of a fixed size. */
import { hash } from 'node:crypto';

/** Maximum number of keys tracked for duplicate detection. At this size the table takes 26 MB. */
const KEYS_MAX = 2_000_000;
const SLOTS_PER_KEY = 1.1;

/**
 * Stores 64 bits of each key's SHA-256 as a fingerprint. Other bits of the hash choose the slot, with linear probing.
 */
export class SeenKeys {
  readonly #fingerprints: BigUint64Array;
  /** Line number of the key in each slot, or 0 for a free slot. */
  readonly #lines: Uint32Array;
  #keysLeft: number;

  /** @param keysMax  capacity. Once it is reached, new keys are still checked for duplicates, but not added */
  constructor(keysMax: number = KEYS_MAX) {
    const slots = Math.ceil(keysMax * SLOTS_PER_KEY);
    this.#fingerprints = new BigUint64Array(slots);
    this.#lines = new Uint32Array(slots);
    this.#keysLeft = keysMax;
  }

  /** Returns the number of the first line that had this key, or null if the key is new. Lines count from 1. */
  add(key: string | Uint8Array, line: number): number | null {
    const digest = hash('sha256', key, 'buffer');
    const fingerprint = digest.readBigUint64LE(0);
    let slot = digest.readUint32LE(8) % this.#lines.length;
    for (let first = this.#lines[slot]; first; first = this.#lines[slot]) {
      if (this.#fingerprints[slot] === fingerprint) return first;
      slot = (slot + 1) % this.#lines.length;
    }
    if (this.#keysLeft > 0) {
      this.#keysLeft -= 1;
      this.#fingerprints[slot] = fingerprint;
      this.#lines[slot] = line;
    }
    return null;
  }
}
