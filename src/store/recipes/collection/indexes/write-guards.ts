/**
 * Caches whether a collection that declares no index has any in the store. The result lives in the store's caches, so
 * it outlives a collection object. It is only a hint: a stale guard fails its compare, and the write then reads the
 * definitions.
 */
import { isDeepStrictEqual } from 'node:util';
import { setBounded } from '../bounded-cache.ts';
import type { CollectionCaches, StoredDefinitions } from '../caches.ts';
import type { WriteGuard } from '../write-guard.ts';
import type { IndexDefinitions } from './definitions.ts';
import { isUnchanged } from './differences.ts';

export class WriteGuards {
  readonly #guards: CollectionCaches['guards'];
  readonly #definitions: IndexDefinitions;
  /** The guard for a collection that has never had an index, or null until a write needs it. */
  #withoutDefinitions: WriteGuard | null = null;

  constructor({ guards }: CollectionCaches, definitions: IndexDefinitions) {
    this.#guards = guards;
    this.#definitions = definitions;
  }

  /**
   * Returns the compares that let a write skip reading the index definitions, or null if the collection has indexes.
   */
  current(): WriteGuard | null {
    const known = this.#guards.get(this.#definitions.id);
    if (known !== undefined) return known;
    this.#withoutDefinitions ??= this.#guardOf([]);
    return this.#withoutDefinitions;
  }

  onRead(stored: StoredDefinitions, hasLiveIndex: boolean): void {
    const { id } = this.#definitions;
    if (stored.every((kv) => kv === null)) {
      this.#guards.delete(id);
      return;
    }
    const guard = hasLiveIndex ? null : this.#guardOf(stored);
    // Keep the cached guard if it is equal, because writes are pipelined only if they share the same guard object.
    if (!isDeepStrictEqual(this.#guards.get(id), guard)) setBounded(this.#guards, id, guard);
  }

  #guardOf(stored: StoredDefinitions): WriteGuard {
    return { compares: this.#definitions.keys.map((key, at) => isUnchanged(key, stored[at] ?? null)) };
  }
}
