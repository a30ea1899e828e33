/** Checks the reads without `tx` of a run that sends no commit, because it has written nothing or has thrown. */
import type { Compare, RangeRequest } from '../../../api/kv_pb.ts';
import { DEFAULT_REQUEST_LIMITS } from '../../../machine/validate.ts';
import { RefusedError } from '../errors.ts';
import type { KeyValueStore } from '../key-value-store.ts';
import type { ReadOptions } from '../options/call-options.ts';
import { commitIf, isTooLarge } from './commit-if.ts';
import type { OutsideCalls } from './outside-calls.ts';
import type { Attempt } from './transact-attempt.ts';

/** Compares per request, within the limit of a sharded store of any format. */
const COMPARES_MAX = 2_048;

/**
 * Resolves with whether the reads without `tx` are still current, and consistent with the snapshot's reads. If they
 * agree with the snapshot, the snapshot need not be current. So a long read-only transaction on busy keys still
 * finishes, even if it reads a setting without `tx`.
 */
export async function areOutsideReadsValid(
  store: KeyValueStore,
  attempt: Attempt,
  options: ReadOptions,
): Promise<boolean> {
  const { outside } = attempt;
  if (outside === null || outside.seen.length === 0) return true;
  const snapshot = await attempt.snapshot();
  const agrees = snapshot !== null && (await agreesWith(store, outside, snapshot, options));
  return allHold(store, agrees ? outside.compares() : attempt.compares(), options);
}

/**
 * Checks any number of compares, in several requests if needed. All the reads preceded the first request, so if they
 * pass, they all held at that moment.
 */
export async function allHold(
  store: KeyValueStore,
  compares: readonly Compare[],
  options: ReadOptions,
): Promise<boolean> {
  try {
    if (compares.length <= COMPARES_MAX) return compares.length === 0 || (await commitIf(store, compares, [], options));
  } catch (error) {
    if (compares.length === 1 || !isTooLarge(error)) throw error;
  }
  const half = Math.ceil(compares.length / 2);
  return (await allHold(store, compares.slice(0, half), options)) && allHold(store, compares.slice(half), options);
}

async function agreesWith(
  store: KeyValueStore,
  outside: OutsideCalls,
  revision: number,
  options: ReadOptions,
): Promise<boolean> {
  const expected = outside.countsAt(revision);
  try {
    return expected !== null && (await sumOf(store, expected.counts, options)) === expected.total;
  } catch (error) {
    if (isTooLarge(error) || (error instanceof RefusedError && error.code === 'compacted')) return false;
    throw error;
  }
}

async function sumOf(store: KeyValueStore, counts: readonly RangeRequest[], options: ReadOptions): Promise<number> {
  const { txnOperationsMax } = DEFAULT_REQUEST_LIMITS;
  let sum = 0;
  for (let start = 0; start < counts.length; start += txnOperationsMax) {
    const { results } = await store.commit({ success: counts.slice(start, start + txnOperationsMax) }, options);
    for (const result of results) if (result.type === 'get') sum += result.count;
  }
  return sum;
}
