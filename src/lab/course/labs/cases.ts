import type { Cluster } from '../cluster.ts';

/** Returns the case of this run. Consecutive seeds go through all cases, and then begin the next round. */
export function caseOf<T>({ seed }: Cluster, cases: readonly T[]): { readonly chosen: T; readonly round: number } {
  return { chosen: cases[(seed - 1) % cases.length] as T, round: Math.ceil(seed / cases.length) };
}
