import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import { toByteString } from '../../api/byte-string.ts';
import { prefixProblem } from '../../api/namespace-prefix.ts';
import { type Bytes, toBytes, toText } from '../../client/kv/bytes.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';

/** Validates the argument of `namespace()`, and returns it appended to the outer namespace's prefix. */
export function nestedPrefix(outer: Uint8Array, prefix: Bytes): Uint8Array {
  const inner = toBytes(prefix, 'the prefix of a namespace');
  const problem = prefixProblem(toText(inner));
  if (problem !== null) throw new InvalidArgumentError(`the prefix of a namespace ${problem}`);
  return concatBytes([outer, inner]);
}

/** The open namespaces of one store, at all levels of nesting. */
export class OpenNamespaces<View> {
  /** The namespaces by their full prefix, as a byte string. */
  readonly #views = new Map<string, View>();
  /** The views at or below each prefix, so that closing one view does not visit all the others. */
  readonly #within = new Map<string, Set<View>>();

  get(prefix: Uint8Array): View | undefined {
    return this.#views.get(toByteString(prefix));
  }

  /** Returns the view with this prefix and those nested in it. The empty prefix selects all. */
  within(prefix: Uint8Array): View[] {
    return [...(this.#within.get(toByteString(prefix)) ?? [])];
  }

  add(prefix: Uint8Array, view: View): void {
    this.#views.set(toByteString(prefix), view);
    for (const outer of enclosingPrefixes(toByteString(prefix)))
      this.#within.set(outer, (this.#within.get(outer) ?? new Set<View>()).add(view));
  }

  delete(prefix: Uint8Array, view: View): void {
    if (this.get(prefix) !== view) return;
    this.#views.delete(toByteString(prefix));
    for (const outer of enclosingPrefixes(toByteString(prefix))) {
      const views = this.#within.get(outer);
      views?.delete(view);
      if (views?.size === 0) this.#within.delete(outer);
    }
  }
}

/** For `a/b/`, returns the empty string, `a/` and `a/b/`. */
export function enclosingPrefixes(text: string): string[] {
  const prefixes = [''];
  for (let at = text.indexOf('/'); at !== -1; at = text.indexOf('/', at + 1)) prefixes.push(text.slice(0, at + 1));
  return prefixes;
}
