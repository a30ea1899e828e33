import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { prefixProblem } from '../../api/namespace-prefix.ts';
import { type Bytes, toBytes, toText } from '../../client/kv/bytes.ts';
import type { Clock } from '../../client/kv/clock.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';

/** Validates the argument of `namespace()`, and returns it appended to the outer namespace's prefix. */
export function nestedPrefix(outer: Uint8Array, prefix: Bytes): Uint8Array {
  const inner = toBytes(prefix, 'the prefix of a namespace');
  const problem = prefixProblem(toText(inner));
  if (problem !== null) throw new InvalidArgumentError(`the prefix of a namespace ${problem}`);
  return concatBytes([outer, inner]);
}

/**
 * The open namespaces of one store, at all levels of nesting. They are held weakly, because prefixes can come from
 * requests. Whatever runs in a namespace refers to its view, so a view that is collected had nothing to close.
 */
export class OpenNamespaces<View extends object> {
  readonly #clock: Clock;
  /** The namespaces by their full prefix, as a byte string. */
  readonly #views = new Map<string, WeakRef<View>>();
  /** The prefixes at or below each prefix, so that closing one view does not visit all the others. */
  readonly #within = new Map<string, Set<string>>();
  /** The views that are held strongly, and until when on the monotonic clock. */
  readonly #kept = new Map<View, number>();
  /** Size of `#kept` at which its expired entries are next removed. */
  #sweepSize = 0;
  readonly #finalizer: FinalizationRegistry<string>;

  /** @param onCollected  is called with the prefix of a namespace that was collected without being closed */
  constructor(clock: Clock, onCollected: (prefix: Uint8Array) => void) {
    this.#clock = clock;
    this.#finalizer = new FinalizationRegistry((name) => {
      const current = this.#views.get(name);
      if (current === undefined || current.deref() !== undefined) return; // closed, or opened again
      this.#remove(name);
      onCollected(fromByteString(name));
    });
  }

  get(prefix: Uint8Array): View | undefined {
    return this.#views.get(toByteString(prefix))?.deref();
  }

  /** Returns the view with this prefix and those nested in it. The empty prefix selects all. */
  within(prefix: Uint8Array): View[] {
    return [...(this.#within.get(toByteString(prefix)) ?? [])].flatMap((name) => this.#views.get(name)?.deref() ?? []);
  }

  add(prefix: Uint8Array, view: View): void {
    const name = toByteString(prefix);
    this.#views.set(name, new WeakRef(view));
    for (const outer of enclosingPrefixes(name))
      this.#within.set(outer, (this.#within.get(outer) ?? new Set<string>()).add(name));
    // A new view has forgotten which keys were contended, so a simulated run would depend on the garbage collector.
    if (this.#clock.isSimulated) this.keep(prefix, view, Number.POSITIVE_INFINITY);
    else this.#finalizer.register(view, name);
  }

  /** Prevents an open view from being collected for at least `durationMs`. */
  keep(prefix: Uint8Array, view: View, durationMs: number): void {
    if (this.get(prefix) !== view) return;
    const nowMs = this.#clock.now();
    this.#kept.set(view, Math.max(this.#kept.get(view) ?? nowMs, nowMs + durationMs));
    if (this.#kept.size < this.#sweepSize) return;
    for (const [kept, untilMs] of this.#kept) if (untilMs < nowMs) this.#kept.delete(kept);
    this.#sweepSize = 2 * this.#kept.size;
  }

  delete(prefix: Uint8Array, view: View): void {
    this.#kept.delete(view);
    if (this.get(prefix) === view) this.#remove(toByteString(prefix));
  }

  #remove(name: string): void {
    this.#views.delete(name);
    for (const outer of enclosingPrefixes(name)) {
      const names = this.#within.get(outer);
      names?.delete(name);
      if (names?.size === 0) this.#within.delete(outer);
    }
  }
}

/** For `a/b/`, returns the empty string, `a/` and `a/b/`. */
export function enclosingPrefixes(text: string): string[] {
  const prefixes = [''];
  for (let at = text.indexOf('/'); at !== -1; at = text.indexOf('/', at + 1)) prefixes.push(text.slice(0, at + 1));
  return prefixes;
}
