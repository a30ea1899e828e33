import type { NodeId } from '../../kernel/address.ts';
import type { Fault } from '../../runtimes/sim/faults.ts';

/** Limits on the crashes that a seed generates. */
export interface CrashLimits {
  /** The nodes that may crash. */
  readonly crashing: readonly NodeId[];
  /** Maximum number of crashes in a run, over all nodes. */
  readonly crashesMax: number;
}

/** Removes the crashes that exceed the limits, latest first. A memory limit can kill its nodes any number of times. */
export function withinCrashLimits(faults: readonly Fault[], { crashing, crashesMax }: CrashLimits): Fault[] {
  let left = crashesMax;
  return faults.flatMap((fault): Fault[] => {
    if (fault.type !== 'crash' && fault.type !== 'limitMemory') return [fault];
    if (fault.type === 'limitMemory' && crashesMax < Number.POSITIVE_INFINITY) return [];
    const nodes = fault.nodes.filter((node) => crashing.includes(node)).slice(0, left);
    left -= nodes.length;
    return nodes.length === 0 ? [] : [{ ...fault, nodes }];
  });
}
