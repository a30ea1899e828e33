import type { Scope } from '../scope.ts';
import { FAULT_BUDGETS, type FaultBudget } from './check-options.ts';
import type { SystemOptions } from './options.ts';

/**
 * Returns the faults and bounds of a process model, with the defaults filled in.
 * @param exploredMax  the number of faults per run that a search has covered. Default: all that the model allows
 */
export function scopeOf(
  options: SystemOptions,
  exploredMax: (kind: FaultBudget) => number = (kind) =>
    options.prunedFaults?.includes(kind) ? 0 : Number.POSITIVE_INFINITY,
): Scope {
  const nodes = [...options.nodes.keys()];
  const { budgets = {}, inputs = [], network = 'multiset', disk = 'immediate', timely = false } = options;
  const { crashing = nodes, cuts = nodes.map((node) => [node]) } = options;
  const requestedMax = (kind: FaultBudget): number =>
    network === 'set' && (kind === 'drops' || kind === 'duplicates') ? Number.POSITIVE_INFINITY : (budgets[kind] ?? 0);
  const maxOf = (kind: FaultBudget): number => {
    if ((kind === 'crashes' && crashing.length === 0) || (kind === 'partitions' && cuts.length === 0)) return 0;
    return Math.min(requestedMax(kind), exploredMax(kind));
  };
  const tried = FAULT_BUDGETS.filter((kind) => maxOf(kind) > 0);
  const faultsLeftOut = FAULT_BUDGETS.filter((kind) => maxOf(kind) < requestedMax(kind));
  const timers = limitOf(budgets.timers ?? Number.POSITIVE_INFINITY);
  return {
    faultsTried: Object.fromEntries(tried.map((kind) => [kind, limitOf(maxOf(kind))])),
    faultsNotTried: FAULT_BUDGETS.filter((kind) => !tried.includes(kind)),
    ...(faultsLeftOut.length > 0 && { faultsLeftOut }),
    bounds: { nodes, inputs: inputs.length, timers, network, disk, timely, crashing, cuts },
  };
}

/** JSON has no infinity. */
function limitOf(max: number): number | 'unlimited' {
  return max === Number.POSITIVE_INFINITY ? 'unlimited' : max;
}
