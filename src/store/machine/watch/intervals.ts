import type { Span } from '../../api/span.ts';

interface Interval<X> {
  readonly span: Span;
  readonly members: Set<X>;
}

/**
 * An interval tree that finds the values whose key range (span) includes a given key (Cormen et al., Introduction to
 * Algorithms, 14.3). The spans are a sorted array, treated as a balanced binary tree in which each node records the
 * highest end in its subtree.
 */
export class Intervals<X> {
  /** Single-key spans, which can be very numerous, bypass the tree. */
  private readonly byKey: Map<string, Set<X>> = new Map();
  private readonly inOrder: Interval<X>[] = [];
  /** Highest end in the subtree of `inOrder[i]`, for each i. Null if `inOrder` has changed since it was computed. */
  private maxEnds: string[] | null = null;

  add(span: Span, member: X): void {
    if (span.single) return void this.byKey.set(span.from, (this.byKey.get(span.from) ?? new Set<X>()).add(member));
    const at = this.lowerBound(span);
    const found = this.inOrder[at];
    if (found !== undefined && compareSpans(found.span, span) === 0) found.members.add(member);
    else {
      this.inOrder.splice(at, 0, { span, members: new Set([member]) });
      this.maxEnds = null;
    }
  }

  remove(span: Span, member: X): void {
    if (span.single) {
      const same = this.byKey.get(span.from);
      if (same?.delete(member) && same.size === 0) this.byKey.delete(span.from);
      return;
    }
    const at = this.lowerBound(span);
    const found = this.inOrder[at];
    if (!found?.members.delete(member) || found.members.size > 0) return;
    this.inOrder.splice(at, 1);
    this.maxEnds = null;
  }

  /** Calls `each` for every stored value whose key range includes `key`. */
  visit(key: string, each: (member: X) => void): void {
    if (this.byKey.size > 0) this.byKey.get(key)?.forEach(each);
    if (this.maxEnds === null) {
      this.maxEnds = new Array<string>(this.inOrder.length);
      this.computeMaxEnds(0, this.inOrder.length, this.maxEnds);
    }
    this.visitBetween(0, this.inOrder.length, key, this.maxEnds, each);
  }

  private visitBetween(low: number, high: number, key: string, maxEnds: string[], each: (member: X) => void): void {
    const middle = (low + high) >>> 1;
    const node = this.inOrder[middle];
    if (low >= high || node === undefined || (maxEnds[middle] ?? '') <= key) return;
    this.visitBetween(low, middle, key, maxEnds, each);
    if (node.span.from > key) return;
    if (key < node.span.to) node.members.forEach(each);
    this.visitBetween(middle + 1, high, key, maxEnds, each);
  }

  private computeMaxEnds(low: number, high: number, maxEnds: string[]): string {
    const middle = (low + high) >>> 1;
    const node = this.inOrder[middle];
    if (low >= high || node === undefined) return '';
    const left = this.computeMaxEnds(low, middle, maxEnds);
    const right = this.computeMaxEnds(middle + 1, high, maxEnds);
    let highest = node.span.to;
    if (left > highest) highest = left;
    if (right > highest) highest = right;
    maxEnds[middle] = highest;
    return highest;
  }

  /** Returns the index of a span in `inOrder`, or the index at which to insert it. */
  private lowerBound(span: Span): number {
    let low = 0;
    let high = this.inOrder.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const node = this.inOrder[middle];
      if (node !== undefined && compareSpans(node.span, span) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function compareSpans(a: Span, b: Span): number {
  if (a.from !== b.from) return a.from < b.from ? -1 : 1;
  if (a.to === b.to) return 0;
  return a.to < b.to ? -1 : 1;
}
