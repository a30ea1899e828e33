/** Converts between a namespace's key ranges and ranges of the root store, which are the same for all namespaces. */
import { afterPrefix, MAX_KEY } from '../../../../kernel/storage/storage.ts';
import { fromByteString, toByteString } from '../../../api/byte-string.ts';
import { spanInside } from '../../../api/namespace-prefix.ts';
import { justAfter, type KeyRange, overlap, type Span, spanOf } from '../../../api/span.ts';
import { NO_BYTES } from '../../../api/wire.ts';
import { prefixedRange, type RootRange } from '../../backends/prefixed.ts';
import { prefixOf } from '../scope.ts';

export function toRootSpan(view: object, range: KeyRange): Span {
  const prefix = prefixOf(view);
  return spanOf(prefix.length === 0 ? range : prefixedRange(prefix, range));
}

export function toRootName(view: object, key: Uint8Array): string {
  return toByteString(prefixOf(view)) + toByteString(key);
}

export function singleSpan(name: string): Span {
  return { single: true, from: name, to: justAfter(name) };
}

/** Returns the part of a span that lies in `view`, relative to that view, or null if there is none. */
export function partInside(view: object, span: Span): Span | null {
  const prefix = toByteString(prefixOf(view));
  if (prefix === '') return span;
  const inside = spanInside(prefix, span);
  // The key that equals the prefix is outside the namespace.
  return inside?.from === '' ? { ...inside, from: justAfter('') } : inside;
}

/**
 * Converts a root span to the ranges for a request of the namespace `view`. Parts outside the namespace become
 * `RootRange`s.
 */
export function rangesIn(view: object, span: Span): (KeyRange | RootRange)[] {
  const prefix = toByteString(prefixOf(view));
  if (prefix === '') return [toRange(span)];
  const namespace = { single: false, from: justAfter(prefix), to: afterPrefix(prefix) };
  const outside = subtract(span, [namespace]).map((part): RootRange => ({ ...toRange(part), isOfRoot: true }));
  const inside = partInside(view, span);
  return inside === null ? outside : [toRange(inside), ...outside];
}

/** Returns the parts of `span` that lie in none of the `holes`. */
export function subtract(span: Span, holes: readonly Span[]): Span[] {
  const parts: Span[] = [];
  let { from } = span;
  for (const hole of holes.filter((each) => overlap(each, span)).sort((a, b) => (a.from < b.from ? -1 : 1))) {
    if (from < hole.from) parts.push({ ...span, from, to: hole.from });
    if (from < hole.to) from = hole.to;
  }
  if (from < span.to) parts.push({ ...span, from });
  return parts;
}

function toRange({ single, from, to }: Span): KeyRange {
  const key = fromByteString(from);
  if (single) return { key, end: NO_BYTES };
  return { key, end: to === MAX_KEY ? Uint8Array.of(0) : fromByteString(to) };
}

/** A set of keys and ranges, with constant-time lookup of single keys. */
export class SpanSet {
  readonly #keys = new Set<string>();
  readonly #ranges: Span[] = [];

  get isEmpty(): boolean {
    return this.#keys.size + this.#ranges.length === 0;
  }

  add(span: Span): void {
    if (span.single) this.#keys.add(span.from);
    else this.#ranges.push(span);
  }

  overlapping(span: Span): Span[] {
    const keys = span.single ? [span.from].filter((name) => this.#keys.has(name)) : [...this.#keys];
    return [...keys.map(singleSpan), ...this.#ranges].filter((each) => overlap(each, span));
  }
}
