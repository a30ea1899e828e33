/** Deprecated exports of `coterie/sim`, kept from version 0.1. See docs/reference/deprecated.md. */
import type { Minimisation } from '../../runtimes/sim/minimise.ts';
import type { Simulation } from '../../runtimes/sim/simulation.ts';

/** @deprecated Use `Simulation`. */
export type Faulty = Simulation;

/** @deprecated Count the runs in the callback of `minimise`. */
export interface MinimiseLimits {
  /** Maximum number of runs. Default: 200. */
  readonly runs?: number;
}

/**
 * Limits a shrinking search to `runs` candidates. Further candidates are not run, and are treated as not reproducing
 * the failure.
 * @deprecated Count the runs in the callback of `minimise`, and return false beyond the limit.
 */
export function* limited<T>(search: Minimisation<T>, { runs = 200 }: MinimiseLimits = {}): Minimisation<T> {
  let next = search.next();
  for (let left = runs; !next.done; left -= 1) next = search.next(left > 0 ? yield next.value : false);
  return next.value;
}
