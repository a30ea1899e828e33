/** Evaluates compares at a fixed revision in steps of bounded size, so that a compare over many keys blocks nothing. */
import type { Compare } from '../../api/kv_pb.ts';
import type { Span } from '../../api/span.ts';
import type { Version } from '../mvcc/index-nodes.ts';
import type { Versions } from '../mvcc/versions.ts';
import { holdsFor, holdsForValue, keysForBytes, needsValue } from './compare.ts';
import { readValue, type ValueCache } from './value-cache.ts';

/** The remaining work budget of the current step, in visited keys. */
export interface StepBudget {
  keysLeft: number;
}

export interface CompareScan {
  readonly compare: Compare;
  /** The keys still to compare, or null when `result` is final. */
  rest: Span | null;
  /** Whether the compare is true for all keys visited so far, or null if there were none. */
  result: boolean | null;
}

/** Cost of visiting an index leaf. It bounds a step over leaves that hold few or no keys at the revision read. */
export const KEYS_PER_LEAF = 4;

export function stepBudget({ limits }: Versions): StepBudget {
  return { keysLeft: limits.keysPerStep };
}

/**
 * Continues a scan until the budget is used up, and returns whether the scan is finished. If a damaged index makes it
 * throw, it can be called again after the repair.
 */
export function continueScan(
  scan: CompareScan,
  versions: Versions,
  revision: number,
  budget: StepBudget,
  cache: ValueCache | null = null,
): boolean {
  while (scan.rest !== null && budget.keysLeft > 0) {
    const span = scan.rest;
    const found: Version[] = [];
    const rest = versions.index.findSome(span, revision, false, found);
    for (const version of found) {
      if (budget.keysLeft <= 0) {
        scan.rest = { ...span, from: version.key };
        return false;
      }
      scan.result = compareKey(scan.compare, version, versions, budget, cache);
      if (!scan.result) break;
    }
    scan.rest = scan.result === false ? null : rest;
    if (!span.single) budget.keysLeft -= KEYS_PER_LEAF;
  }
  return scan.rest === null;
}

function compareKey(
  compare: Compare,
  version: Version,
  versions: Versions,
  budget: StepBudget,
  cache: ValueCache | null,
): boolean {
  budget.keysLeft -= 1;
  if (!needsValue(compare.target)) return holdsFor(compare, version, versions, cache);
  const value = readValue(version, versions, cache);
  budget.keysLeft -= keysForBytes(value.length);
  return holdsForValue(compare, value);
}
