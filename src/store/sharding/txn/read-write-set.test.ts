import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import type { Lock } from '../../api/read-write-set.ts';
import { overlap, type Span } from '../../api/span.ts';
import { locksConflict, singleKeySpan } from './read-write-set.ts';
import { SortedSpans } from './sorted-spans.ts';

/** The pairwise conflict check of version 0.10. Replicas of both releases must agree. */
function conflictsPairwise(some: readonly Lock[], others: readonly Lock[]): boolean {
  return some.some((a) => others.some((b) => (a.isExclusive || b.isExclusive) && overlap(a.span, b.span)));
}

const key = fc.string({ unit: fc.constantFrom(...'\0abcd\xff'), minLength: 1, maxLength: 4, size: 'max' });
const rangeOf = (from: string, to: string): Span => ({ single: false, from, to });
const nonEmptySpan = fc.oneof(
  { arbitrary: key.map(singleKeySpan), weight: 20 },
  { arbitrary: key.map((from) => rangeOf(from, `${from}c`)), weight: 4 },
  key.map((from) => rangeOf(from, MAX_KEY)),
);
/** A range may end before it starts. */
const span = fc.oneof(
  { arbitrary: nonEmptySpan, weight: 10 },
  fc.tuple(key, key).map(([from, to]) => rangeOf(from, to)),
  key.map((from) => rangeOf(from, from)),
);

test('two lock lists, in any order, conflict if and only if some pair of their locks does', async () => {
  const lock = fc.record({ span, isExclusive: fc.nat(7).map((number) => number === 0) });
  const locks = fc.array(lock, { maxLength: 40, size: 'max' });
  const answers: boolean[] = [];
  const holds = fc.property(locks, locks, (some, others) => {
    const stored = JSON.stringify([some, others]);
    const expected = conflictsPairwise(some, others);
    assert.deepEqual([locksConflict(some, others), locksConflict(others, some)], [expected, expected]);
    for (const one of some) assert.equal(locksConflict([one], others), conflictsPairwise([one], others));
    assert.equal(JSON.stringify([some, others]), stored);
    answers.push(expected);
  });
  await fc.assert(holds, { seed: 1, numRuns: 1_000 });
  for (const outcome of [true, false]) assert(answers.filter((answer) => answer === outcome).length > 100);
});

test('SortedSpans finds the same overlaps as a linear scan', async () => {
  const holds = fc.property(fc.array(nonEmptySpan, { maxLength: 20, size: 'max' }), span, (spans, other) => {
    const sorted = new SortedSpans(spans);
    assert.equal(
      sorted.overlapsSpan(other),
      spans.some((one) => overlap(one, other)),
    );
    const isolated = spans.filter((one) => spans.filter((each) => overlap(each, one)).length === 1);
    assert.deepEqual(new Set(sorted.findIsolated()), new Set(isolated));
  });
  await fc.assert(holds, { seed: 1, numRuns: 500 });
});

test('comparing long lists is not quadratic, and a list is sorted only once', () => {
  let visits = 0;
  const locksOf = (length: number, suffix: string): Lock[] =>
    Array.from({ length }, (_, at) => {
      const { from, to } = singleKeySpan(`${(at * 7_919) % length} ${suffix}`);
      const counted = {
        single: true,
        to,
        get from() {
          visits += 1;
          return from;
        },
      };
      return { span: counted, isExclusive: true };
    });
  const held = locksOf(5_000, 'held');
  assert.equal(locksConflict(held, locksOf(5_000, 'wanted')), false);
  assert(visits < 1_000_000, `${visits} visits`);
  visits = 0;
  assert.equal(locksConflict(locksOf(1, 'wanted'), held), false);
  assert(visits < 100, `${visits} visits`);
});
