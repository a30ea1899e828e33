/**
 * Key layout. Keyv normally prefixes each key with `NAMESPACE:`, and such a key is stored unchanged. With
 * `useKeyPrefix: false` it passes bare keys, which are stored under `~bare/NAMESPACE/`.
 *
 * Version 0.2 stored bare keys without their namespace. Those old entries stay readable until the key is written or
 * deleted. `clear` cannot know their namespace, so it hides them by writing the marker key `~bare/NAMESPACE`.
 */
import type { KeyValue } from '../client/kv/key-value.ts';
import { op } from '../client/kv/operations.ts';
import { type OptionNames, warnOfUnknownOptions } from '../client/kv/options/unknown-options.ts';
import { scan } from '../client/kv/scan.ts';
import { ttlOrForever } from '../client/kv/ttl.ts';
import { warnOnce } from '../client/kv/warnings.ts';
import type { Namespace } from '../client/store.ts';
import { decodeEntry, encodeEntry } from './cache-entry.ts';

export interface KeyvCoterieOptions {
  /** Prefix for all keys. Default: `keyv/`. */
  readonly prefix?: string;
}

const OPTIONS: OptionNames<KeyvCoterieOptions> = { prefix: true };
const BARE = '~bare/';
const SHARED_ADAPTER =
  'Keyv instances with different namespaces share a KeyvCoterie, so clear() and iterator() use the last namespace: give each its own';

/**
 * A Keyv storage adapter backed by a `Store`. It also works for caches built on Keyv, such as NestJS's.
 *
 * @example
 * ```ts
 * const cache = new Keyv({ store: new KeyvCoterie(store), ttl: 60_000 });
 * ```
 */
export class KeyvCoterie {
  /** Keyv 5 enables iteration only for dialects that it knows, so this adapter reports `etcd`. */
  readonly opts: { readonly dialect: 'etcd'; readonly url: string } = { dialect: 'etcd', url: '' };
  /** Set by Keyv. */
  namespace: string | undefined;
  readonly #store: Namespace;
  readonly #prefix: string;
  /** Earlier values of `namespace`. Keyv instances that share an adapter overwrite each other's namespace. */
  readonly #earlierNamespaces = new Set<string>();

  constructor(store: Namespace, options: KeyvCoterieOptions = {}) {
    warnOfUnknownOptions('KeyvCoterie', options, OPTIONS);
    this.#store = store;
    this.#prefix = options.prefix ?? 'keyv/';
  }

  /**
   * Keyv calls this to listen for errors, just before it sets `namespace`. The adapter emits no events: a failed call
   * rejects.
   */
  on(_event: string, _listener: (...values: never[]) => void): this {
    if (this.namespace) this.#earlierNamespaces.add(this.namespace);
    return this;
  }

  async get(key: string): Promise<string | undefined> {
    const namespace = this.#missingNamespace(key);
    const kv = await (namespace === null ? this.#store.get(this.#prefix + key) : this.#getBare(namespace, key));
    return kv === null ? undefined : decodeEntry(kv, Date.now());
  }

  /** An entry with a TTL is not returned after its deadline by this machine's clock. The store deletes it a little later. */
  async set(key: string, value: string, ttlMs?: number): Promise<void> {
    if (ttlMs !== undefined && ttlMs < 0) return void (await this.delete(key));
    const [name, ...oldNames] = this.#storedKeys(key);
    // Keyv's compression adapters may pass bytes.
    const stored = typeof value === 'string' ? encodeEntry(value, ttlMs ? Date.now() + ttlMs : null) : value;
    const expiry = { ttlMs: ttlMs ? ttlOrForever(ttlMs) : undefined };
    if (oldNames.length === 0) await this.#store.put(name, stored, expiry);
    else
      await this.#store.commit({ success: [op.put(name, stored, expiry), ...oldNames.map((old) => op.delete(old))] });
  }

  async delete(key: string): Promise<boolean> {
    const [name, ...oldNames] = this.#storedKeys(key);
    if (oldNames.length === 0) return (await this.#store.delete(name)).deleted > 0;
    const { results } = await this.#store.commit({ success: [name, ...oldNames].map((each) => op.delete(each)) });
    return results.some((result) => result.type === 'delete' && result.deleted > 0);
  }

  async clear(): Promise<void> {
    const { namespace } = this;
    const success = this.#namespaceRanges(namespace).map(({ prefix }) => op.delete({ prefix }));
    if (!namespace) return void (await this.#store.commit({ success }));
    const others = op.get({ prefix: this.#prefix }, { keysOnly: true, limit: 1 });
    const left = (await this.#store.commit({ success: [...success, others] })).results.at(-1);
    if (left?.type === 'get' && left.kvs.length > 0) await this.#store.put(this.#clearedMarker(namespace), '');
  }

  async *iterator(namespace?: string): AsyncGenerator<[key: string, value: string]> {
    for (const { prefix, keyStart } of this.#namespaceRanges(namespace)) {
      for await (const kv of scan(this.#store, { prefix })) {
        const key = kv.keyText.slice(keyStart);
        const value = !namespace && key.startsWith(BARE) ? undefined : decodeEntry(kv, Date.now());
        if (value !== undefined) yield [key, value];
      }
    }
  }

  /**
   * Returns the namespace that must be added to a key that Keyv passed without one (`useKeyPrefix: false`). Returns
   * null if the key can be stored unchanged.
   */
  #missingNamespace(key: string): string | null {
    if (this.#earlierNamespaces.values().some((other) => other !== this.namespace))
      warnOnce('sharedAdapter', this.#prefix, SHARED_ADAPTER);
    if (!this.namespace) return null;
    const candidates = [this.namespace, ...this.#earlierNamespaces];
    return candidates.some((namespace) => key.startsWith(`${namespace}:`)) ? null : this.namespace;
  }

  /** Returns the store key for a Keyv key, followed by the key that version 0.2 used if that differs. */
  #storedKeys(key: string): readonly [string, ...string[]] {
    const namespace = this.#missingNamespace(key);
    return namespace === null ? [this.#prefix + key] : [this.#barePrefix(namespace) + key, this.#prefix + key];
  }

  /**
   * Reads a key that Keyv passed without a namespace prefix. Version 0.2 stored such keys elsewhere, so both places are
   * read. The 0.2 entry wins if it is newer than both the current entry and the last `clear`.
   */
  async #getBare(namespace: string, key: string): Promise<KeyValue | null> {
    const marker = this.#clearedMarker(namespace);
    const { results } = await this.#store.commit({
      success: [...this.#storedKeys(key), marker].map((name) => op.get(name)),
    });
    const [own, old, cleared] = results.map((result) => (result.type === 'get' ? result.kvs[0] : undefined));
    const isOldLatest =
      old !== undefined && [own, cleared].every((kv) => kv === undefined || kv.modRevision < old.modRevision);
    return isOldLatest ? old : (own ?? null);
  }

  /**
   * Returns the store prefixes that hold a namespace's entries. For each, `keyStart` is the offset in a stored key at
   * which the key that Keyv passed begins.
   */
  #namespaceRanges(namespace: string | undefined): { readonly prefix: string; readonly keyStart: number }[] {
    if (!namespace) return [{ prefix: this.#prefix, keyStart: this.#prefix.length }];
    const bare = this.#barePrefix(namespace);
    return [
      { prefix: `${this.#prefix}${namespace}:`, keyStart: this.#prefix.length },
      { prefix: bare, keyStart: bare.length },
    ];
  }

  #barePrefix(namespace: string): string {
    return `${this.#clearedMarker(namespace)}/`;
  }

  #clearedMarker(namespace: string): string {
    return `${this.#prefix}${BARE}${encodeURIComponent(namespace)}`;
  }
}
