/** Remembers the namespaces, collections and reserved keys that one client uses. All prefixes here are byte strings. */
import { toByteString } from '../../api/byte-string.ts';
import type { Span } from '../../api/span.ts';
import type { IndexLayout } from '../../recipes/collection/indexes/layout.ts';
import { enclosingPrefixes } from './open-namespaces.ts';

/** A collection, or one of the reserved prefixes. */
export interface Use {
  /** The full prefix of the namespace through which the collection was opened. Empty for the root store. */
  readonly view: string;
  /** The full key prefix, which starts with `view`. */
  readonly prefix: string;
  /** The schemas with which the collection was opened, or null for reserved keys. */
  readonly schemas: WeakSet<object> | null;
  /** The indexes of the latest collection object that has declared any. */
  indexes: readonly IndexLayout[];
}

interface ViewUses {
  readonly reserved: Use[];
  readonly collections: Map<string, Use>;
  /** The prefixes of the collections that may be evicted, oldest first. */
  readonly latest: string[];
}

/**
 * Number of closed or collected namespaces that are still tracked for overlaps, because a program may close or drop its
 * namespace after each request.
 */
const CLOSED_NAMESPACES_MAX = 1_000;
/**
 * A store or namespace tracks this many of its first collection prefixes, and as many of its latest. The limit is
 * needed because prefixes can come from data, as in `comments/ID/`.
 */
const KEPT_PREFIXES = { store: 500, namespace: 32 };

export class UsedPrefixes {
  /** The collections and reserved prefixes of each known namespace, by its full prefix. */
  readonly #views = new Map<string, ViewUses>([['', noUses()]]);
  /** The known namespaces, sorted. */
  readonly #namespaces: string[] = [];
  /** The known namespaces that have no open view, in the order of their closing. */
  readonly #closed = new Set<string>();
  /** The length of the longest namespace so far. It bounds the work for a key with many slashes. */
  #longestNamespace = 0;
  /**
   * The lengths of the indexed collections' prefixes, relative to their namespaces. A write looks up only prefixes of
   * these lengths.
   */
  readonly #indexedLengths = new Set<number>();

  onOpened(prefix: Uint8Array): void {
    const namespace = toByteString(prefix);
    this.#closed.delete(namespace);
    if (this.#views.has(namespace)) return;
    this.#views.set(namespace, noUses());
    this.#namespaces.splice(this.#countUpTo(namespace), 0, namespace);
    this.#longestNamespace = Math.max(this.#longestNamespace, namespace.length);
  }

  onClosed(prefix: Uint8Array): void {
    this.#closed.add(toByteString(prefix));
    for (const oldest of this.#closed) {
      if (this.#closed.size <= CLOSED_NAMESPACES_MAX) return;
      this.#closed.delete(oldest);
      this.#views.delete(oldest);
      this.#namespaces.splice(this.#countUpTo(oldest) - 1, 1);
    }
  }

  /**
   * Records a reserved prefix for as long as its namespace is tracked.
   * @param prefix  one of `RESERVED_PREFIXES`
   */
  addReserved(viewPrefix: Uint8Array, prefix: string): void {
    const view = toByteString(viewPrefix);
    const reserved = this.#views.get(view)?.reserved;
    if (reserved === undefined || reserved.some((use) => use.prefix === view + prefix)) return;
    reserved.push({ view, prefix: view + prefix, schemas: null, indexes: [] });
  }

  addCollection(view: string, prefix: string, schema: object, indexes: readonly IndexLayout[]): Use {
    const uses = this.#views.get(view);
    const known = uses?.collections.get(prefix);
    const use: Use = known ?? { view, prefix, schemas: new WeakSet(), indexes };
    use.schemas?.add(schema);
    if (indexes.length > 0) {
      use.indexes = indexes;
      this.#indexedLengths.add(prefix.length - view.length);
    }
    if (uses === undefined || known !== undefined) return use;
    const kept = view === '' ? KEPT_PREFIXES.store : KEPT_PREFIXES.namespace;
    uses.collections.set(prefix, use);
    if (uses.collections.size > kept) uses.latest.push(prefix);
    for (const oldest of uses.latest.splice(0, uses.latest.length - kept)) uses.collections.delete(oldest);
    return use;
  }

  /** Returns the collections that have indexes and contain the key. */
  indexedAround(key: string): Use[] {
    const found: Use[] = [];
    for (const view of this.#viewsAround(key)) {
      const collections = this.#views.get(view)?.collections;
      for (const length of this.#indexedLengths) {
        const use = collections?.get(key.slice(0, view.length + length));
        if (use !== undefined && use.indexes.length > 0) found.push(use);
      }
    }
    return found;
  }

  /** Returns the first collection or reserved prefix that passes `test`, in the namespace `inner` or its parents. */
  findUse(inner: string, test: (use: Use) => boolean): Use | undefined {
    for (const view of this.#viewsAround(inner)) {
      const uses = this.#views.get(view);
      const found = uses?.reserved.find(test) ?? uses?.collections.values().find(test);
      if (found !== undefined) return found;
    }
    return undefined;
  }

  /** Returns a namespace that is nested in `view` and has keys in the span, which must lie in `view`. */
  findNamespace(view: string, { from, to }: Span): string | undefined {
    const around = this.#viewsAround(from).find((each) => each.length > view.length);
    const next = this.#namespaces[this.#countUpTo(from)];
    return around ?? (next !== undefined && next < to ? next : undefined);
  }

  #viewsAround(inner: string): string[] {
    return enclosingPrefixes(inner.slice(0, this.#longestNamespace)).filter((each) => this.#views.has(each));
  }

  /** Returns the number of known namespaces that sort before `prefix`, or equal it. */
  #countUpTo(prefix: string): number {
    let low = 0;
    let high = this.#namespaces.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const namespace = this.#namespaces[middle];
      if (namespace !== undefined && namespace <= prefix) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function noUses(): ViewUses {
  return { reserved: [], collections: new Map(), latest: [] };
}
