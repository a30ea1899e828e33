const ENTRIES_MAX = 10_000;

/**
 * Caches recently verified passwords, and the client addresses that sent them. The cache key ("proof") is a keyed hash
 * of the password and the stored hash, so a password change invalidates it. Eviction only costs time.
 */
export class VerifiedPasswords {
  readonly #proofs = new Set<string>();
  readonly #bySource = new Map<string, Set<string>>();
  /** Entries added since the cache was last empty, which bounds the size of both collections. */
  #added = 0;

  has(proof: string): boolean {
    return this.#proofs.has(proof);
  }

  hasFrom(source: string, proof: string): boolean {
    return this.#bySource.get(source)?.has(proof) === true;
  }

  add(source: string, proof: string): void {
    if (this.hasFrom(source, proof)) return;
    if (this.#added >= ENTRIES_MAX) {
      this.#proofs.clear();
      this.#bySource.clear();
      this.#added = 0;
    }
    this.#added += 1;
    this.#proofs.add(proof);
    this.#bySource.set(source, (this.#bySource.get(source) ?? new Set<string>()).add(proof));
  }

  forgetSource(source: string): void {
    this.#bySource.delete(source);
  }
}
