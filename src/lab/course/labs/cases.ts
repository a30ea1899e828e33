import type { Cluster } from '../cluster.ts';

/** Returns the `seeds` and `run` of a test that has one seed for each of these runs, in order. */
export function inTurn<Rest extends unknown[]>(
  runs: readonly ((cluster: Cluster, ...rest: Rest) => void)[],
): { readonly seeds: number; readonly run: (cluster: Cluster, ...rest: Rest) => void } {
  return { seeds: runs.length, run: (cluster, ...rest) => caseOf(cluster, runs).chosen(cluster, ...rest) };
}

/** Returns the case of this run. Consecutive seeds go through all cases, and then begin the next round. */
export function caseOf<T>({ seed }: Cluster, cases: readonly T[]): { readonly chosen: T; readonly round: number } {
  return { chosen: cases[(seed - 1) % cases.length] as T, round: Math.ceil(seed / cases.length) };
}

/** Returns a run `count` times, for `inTurn`. */
export function repeated<Run>(count: number, run: Run): Run[] {
  return Array.from({ length: count }, () => run);
}
