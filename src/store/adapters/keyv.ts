import type { Store } from '../client/index.ts';
import { decodeEntry, encodeEntry } from './cache-entry.ts';
import { Expiry } from './expiry.ts';

export interface KeyvCoterieOptions {
  /** Stands before every key. Default `keyv/`. */
  readonly prefix?: string;
}

/**
 * Keeps the entries of a Keyv in a store, and so those of every cache that is built on one, such as NestJS's.
 *
 * @example
 * ```ts
 * const cache = new Keyv({ store: new KeyvCoterie(store), ttl: 60_000 });
 * ```
 */
export class KeyvCoterie {
  /** Keyv 5 iterates over stores of the dialects that it knows, which this is one of. */
  readonly opts: { readonly dialect: 'etcd'; readonly url: string } = { dialect: 'etcd', url: '' };
  /** Keyv sets it, and puts it before each key. */
  namespace: string | undefined;
  readonly #store: Store;
  readonly #prefix: string;
  readonly #expiry: Expiry;

  constructor(store: Store, { prefix = 'keyv/' }: KeyvCoterieOptions = {}) {
    this.#store = store;
    this.#prefix = prefix;
    this.#expiry = new Expiry(store);
  }

  async get(key: string): Promise<string | undefined> {
    const kv = await this.#store.get(this.#prefix + key);
    return kv === null ? undefined : decodeEntry(kv, Date.now());
  }

  /** An entry with a TTL is not returned after its deadline by this machine's clock. A lease deletes it some time later. */
  async set(key: string, value: string, ttlMs?: number): Promise<void> {
    const name = this.#prefix + key;
    // Keyv's compression adapters may pass bytes.
    const deadlineMs = ttlMs === undefined ? null : Date.now() + ttlMs;
    const stored = typeof value === 'string' ? encodeEntry(value, deadlineMs) : value;
    if (ttlMs === undefined) await this.#store.put(name, stored);
    else await this.#expiry.write(ttlMs, (lease) => this.#store.put(name, stored, { lease }));
  }

  async delete(key: string): Promise<boolean> {
    return (await this.#store.delete(this.#prefix + key)).deleted > 0;
  }

  async clear(): Promise<void> {
    await this.#store.delete({ prefix: this.#prefixOf(this.namespace) });
  }

  async *iterator(namespace?: string): AsyncGenerator<[key: string, value: string]> {
    for await (const kv of this.#store.range({ prefix: this.#prefixOf(namespace) })) {
      const value = decodeEntry(kv, Date.now());
      if (value !== undefined) yield [kv.keyText.slice(this.#prefix.length), value];
    }
  }

  #prefixOf(namespace: string | undefined): string {
    return namespace === undefined ? this.#prefix : `${this.#prefix}${namespace}:`;
  }
}
