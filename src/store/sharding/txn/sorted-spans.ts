import { assert } from '../../../kernel/assert.ts';
import { ascending } from '../../api/shard.ts';
import { overlap, type Span } from '../../api/span.ts';

/** Key ranges in the order of their starts. They may overlap each other, and may be empty. */
export class SortedSpans {
  private readonly spans: readonly Span[];
  /** Running maximum of the spans' ends. Unlike the ends themselves, it is sorted. */
  private readonly highestEnds: readonly string[];

  constructor(spans: readonly Span[]) {
    this.spans = spans.toSorted((a, b) => (a.from < b.from ? -1 : Number(a.from > b.from)));
    let highest = '';
    this.highestEnds = this.spans.map(({ to }) => {
      [, highest] = ascending(highest, to);
      return highest;
    });
  }

  /**
   * Whether any span overlaps one of the other list. It merges the two lists, and skips through the longer one by binary
   * search, so a few spans are cheap to check against thousands.
   */
  overlaps(other: SortedSpans): boolean {
    if (other.spans.length < this.spans.length) return other.overlaps(this);
    let at = 0;
    for (const span of this.spans) {
      // Among the other list's spans that end after this span starts, the first has the lowest start. If it does not
      // overlap, none does.
      at = other.findFirstEndingAfter(span.from, at);
      const candidate = other.spans[at];
      if (candidate === undefined) return false;
      if (overlap(span, candidate)) return true;
    }
    return false;
  }

  overlapsSpan(span: Span): boolean {
    const candidate = this.spans[this.findFirstEndingAfter(span.from, 0)];
    return candidate !== undefined && overlap(span, candidate);
  }

  /** Returns the spans that overlap no other one in this list, which must have no empty span. */
  findIsolated(): Span[] {
    return this.spans.filter(({ from, to }, at) => {
      const [endBefore = from, startAfter = to] = [this.highestEnds[at - 1], this.spans[at + 1]?.from];
      return endBefore <= from && to <= startAfter;
    });
  }

  /** Returns the index of the first span that ends after `key`, or the length. No span before `start` may do so. */
  private findFirstEndingAfter(key: string, start: number): number {
    let [low, high] = [start, this.spans.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const end = this.highestEnds[middle];
      assert(end !== undefined, 'the binary search must stay within the spans');
      if (end > key) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
