/**
 * Warns when a namespace shares keys with a collection, or with the reserved keys, of a view outside it. It makes no
 * request, and so knows only what one store object has created. All prefixes here are byte strings.
 *
 * Two prefixes overlap if one starts with the other. A new namespace is compared with the prefixes that the views around
 * it use, and a newly used prefix with the namespaces inside its view. So the order of creation does not matter.
 */
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { toBytes, toText } from '../../client/kv/bytes.ts';
import { describePrefix } from '../../client/kv/scope.ts';
import { warn } from '../../client/kv/warnings.ts';
import { RESERVED_PREFIXES } from '../../recipes/names.ts';
import { enclosingPrefixes } from './open-namespaces.ts';

/** A program may close its view after each request, so this many closed namespaces are remembered too. */
const CLOSED_NAMESPACES_MAX = 1_000;
/** Prefixes can come from data, as in `comments/ID/`. A view remembers this many of its first, and as many of its latest. */
const KEPT_PREFIXES = { store: 500, namespace: 32 };
const WARNINGS_PER_KIND_MAX = 10;

type OverlapKind = 'reserved' | 'containsNamespace' | 'insideNamespace';

export class OverlapWarnings {
  /** The relative prefixes that each known view uses, by the view's whole prefix. */
  readonly #used = new Map<string, string[]>([['', [...RESERVED_PREFIXES.keys()]]]);
  /** The known namespaces, sorted. */
  readonly #namespaces: string[] = [];
  /** The known namespaces that have no open view, in the order of their closing. */
  readonly #closed = new Set<string>();
  readonly #reported = new Map<OverlapKind, Set<string>>();

  onOpened(prefix: Uint8Array): void {
    const namespace = toByteString(prefix);
    if (this.#closed.delete(namespace)) return;
    for (const outer of enclosingPrefixes(namespace)) {
      const relative = namespace.slice(outer.length);
      for (const used of this.#used.get(outer) ?? []) {
        if (relative.startsWith(used) || used.startsWith(relative)) this.#report(outer, used, namespace);
      }
    }
    this.#used.set(namespace, []);
    this.#namespaces.splice(this.#countUpTo(namespace), 0, namespace);
  }

  onClosed(prefix: Uint8Array): void {
    this.#closed.add(toByteString(prefix));
    for (const oldest of this.#closed) {
      if (this.#closed.size <= CLOSED_NAMESPACES_MAX) return;
      this.#closed.delete(oldest);
      this.#used.delete(oldest);
      this.#namespaces.splice(this.#countUpTo(oldest) - 1, 1);
    }
  }

  /** @param prefix  that of a collection, or a reserved one: as text, and relative to the view */
  onUsed(viewPrefix: Uint8Array, prefix: string): void {
    const view = toByteString(viewPrefix);
    const used = toByteString(toBytes(prefix.toWellFormed(), 'a prefix'));
    const known = this.#used.get(view);
    if (known === undefined || known.includes(used)) return;
    const kept = view === '' ? KEPT_PREFIXES.store : KEPT_PREFIXES.namespace;
    if (known.length === 2 * kept) known.splice(kept, 1);
    known.push(used);

    const whole = view + used;
    const around = enclosingPrefixes(whole).findLast((each) => each.length > view.length && this.#used.has(each));
    if (around !== undefined) this.#report(view, used, around);
    const next = this.#namespaces[this.#countUpTo(whole)];
    if (next?.startsWith(whole)) this.#report(view, used, next);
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

  #report(view: string, used: string, namespace: string): void {
    const whole = view + used;
    const kind = kindOf(used, namespace.startsWith(whole));
    // A mistake that is repeated for each tenant counts as one.
    const mistake = kind === 'insideNamespace' ? whole.slice(namespace.length) : used;
    const reported = this.#reported.get(kind) ?? new Set<string>();
    if (reported.has(mistake) || reported.size === WARNINGS_PER_KIND_MAX) return;
    this.#reported.set(kind, reported.add(mistake));
    warn('namespaceOverlap', describeOverlap(kind, view, used, namespace));
  }
}

function kindOf(used: string, containsNamespace: boolean): OverlapKind {
  if (RESERVED_PREFIXES.has(used)) return 'reserved';
  return containsNamespace ? 'containsNamespace' : 'insideNamespace';
}

function describeOverlap(kind: OverlapKind, view: string, used: string, namespace: string): string {
  const outer = describePrefix(fromByteString(view));
  const inner = describePrefix(fromByteString(namespace));
  const collection = `the collection '${toText(fromByteString(used))}' of ${outer}`;
  const remedy = 'keep namespaces below a prefix that nothing else uses, and encode names that can contain "/"';
  switch (kind) {
    case 'reserved':
      return `${inner} overlaps '${used}', which ${outer} reserves for ${RESERVED_PREFIXES.get(used)}, and so can list and delete those keys: ${remedy}`;
    case 'containsNamespace':
      return `${collection} contains ${inner}, and so lists, rewrites and deletes that namespace's keys as its entries: ${remedy}`;
    case 'insideNamespace': {
      const relative = toText(fromByteString((view + used).slice(namespace.length)));
      const problem = `${collection} lies inside ${inner}, so its writes bypass that namespace's indexes`;
      return `${problem}: call collection('${relative}') on the namespace, which also works in a transaction of ${outer}, or choose another prefix`;
    }
  }
}
