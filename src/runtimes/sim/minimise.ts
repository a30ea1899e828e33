import type { AimedFault } from './aimed-faults.ts';
import type { Fault } from './faults.ts';

/**
 * A shrinking search. It yields candidates, receives true for each candidate that still fails, and returns the smallest
 * failing value that it found. The caller runs the candidates and may stop at any time.
 */
export type Minimisation<T> = Generator<T, T, boolean>;

/** Runs a shrinking search to completion. `fails` should rerun the simulation with the candidate and the same seed. */
export function minimise<T>(search: Minimisation<T>, fails: (smaller: T) => boolean): T {
  let next = search.next();
  while (!next.done) next = search.next(fails(next.value));
  return next.value;
}

/**
 * Shrinks a fault schedule: removes faults, then shortens the remaining faults and narrows their targets. The result
 * still fails, but may not be minimal.
 */
export function* fewerFaults<F extends Fault | AimedFault = Fault>(faults: readonly F[]): Minimisation<readonly F[]> {
  let smallest = yield* fewer(faults);
  for (let index = 0; index < smallest.length; index += 1) smallest = yield* shrinkOne(smallest, index);
  return smallest;
}

/**
 * Shrinks a list, such as faults or workload operations, by removing ever smaller chunks. This is `ddmin` with only its
 * complement tests (Zeller and Hildebrandt, "Simplifying and Isolating Failure-Inducing Input", 2002).
 */
export function* fewer<T>(items: readonly T[]): Minimisation<readonly T[]> {
  let smallest = items;
  for (let size = items.length; size >= 1; size = Math.floor(size / 2)) {
    for (let from = 0; from < smallest.length;) {
      const without = smallest.filter((_, index) => index < from || index >= from + size);
      if (yield without) smallest = without;
      else from += size;
    }
  }
  return smallest;
}

function* shrinkOne<F extends Fault | AimedFault>(faults: readonly F[], index: number): Minimisation<readonly F[]> {
  let smallest = faults;
  for (;;) {
    const smaller = yield* firstFailing(smallest, index);
    if (smaller === null) return smallest;
    smallest = smaller;
  }
}

function* firstFailing<F extends Fault | AimedFault>(
  faults: readonly F[],
  index: number,
): Generator<readonly F[], readonly F[] | null, boolean> {
  for (const smaller of smallerThan(faults[index] as F)) {
    const candidate = faults.with(index, smaller);
    if (yield candidate) return candidate;
  }
  return null;
}

/** Returns smaller variants of a fault: half the duration, or one target fewer. */
function smallerThan<F extends Fault | AimedFault>(fault: F): F[] {
  const smaller: F[] = [];
  if ('forMs' in fault && fault.forMs > 1) smaller.push({ ...fault, forMs: Math.floor(fault.forMs / 2) });
  if ('nodes' in fault && fault.nodes.length > 1) {
    for (const left of fault.nodes) smaller.push({ ...fault, nodes: fault.nodes.filter((node) => node !== left) });
  }
  if ('links' in fault && fault.links.length > 1) {
    for (const left of fault.links) smaller.push({ ...fault, links: fault.links.filter((link) => link !== left) });
  }
  return smaller;
}
