/** Finds out which of the faults that a process model allows a search has explored. */
import type { Coverage, Scope } from '../scope.ts';
import { FAULT_BUDGETS, type FaultBudget } from './check-options.ts';
import type { WorldState } from './layout.ts';
import * as layout from './layout.ts';
import type { SystemOptions } from './options.ts';
import { scopeOf } from './scope-of.ts';
import type { TransitionCache } from './transition-cache.ts';

const COUNTER_OF: Readonly<Record<FaultBudget, number>> = {
  crashes: layout.CRASHES,
  drops: layout.DROPS,
  duplicates: layout.DUPLICATES,
  partitions: layout.PARTITIONS,
  corruptions: layout.CORRUPTIONS,
};

const FAULT_COUNTERS = FAULT_BUDGETS.map((kind) => COUNTER_OF[kind]);

export class FaultCoverage implements Coverage<WorldState> {
  readonly #options: SystemOptions;
  readonly #cache: TransitionCache;
  readonly #skipsUseless: boolean;
  /** The highest value of each counter in an explored state. */
  readonly #highest = new Int32Array(layout.COUNTERS);

  /** @param skipsUseless  whether the model omits the actions that no process can notice */
  constructor(options: SystemOptions, cache: TransitionCache, skipsUseless: boolean) {
    this.#options = options;
    this.#cache = cache;
    this.#skipsUseless = skipsUseless;
  }

  add(state: WorldState): void {
    const first = this.#cache.nodes.length;
    for (const counter of FAULT_COUNTERS) {
      const count = state[first + counter] as number;
      if (count > (this.#highest[counter] as number)) this.#highest[counter] = count;
    }
  }

  scope(isComplete: boolean, violating: readonly WorldState[]): Scope {
    const first = this.#cache.nodes.length;
    return scopeOf(this.#options, (kind) => {
      const inCounterexamples = violating.map((state) => state[first + COUNTER_OF[kind]] as number);
      return Math.max(this.#exploredMax(kind, isComplete), ...inCounterexamples);
    });
  }

  #exploredMax(kind: FaultBudget, isComplete: boolean): number {
    if (this.#options.prunedFaults?.includes(kind)) return 0;
    const highest = this.#highest[COUNTER_OF[kind]] as number;
    // If a complete search has not used up a budget, no run can, so its verdict holds for the whole budget.
    return this.#needsNoAction(kind) || (isComplete && highest > 0) ? Number.POSITIVE_INFINITY : highest;
  }

  /**
   * Whether a search covers a fault without counting it. A message that is never delivered stands for a lost one, and
   * the delivery of a corrupted message is omitted if the receiver ignores it.
   */
  #needsNoAction(kind: FaultBudget): boolean {
    const isSet = this.#options.network === 'set';
    const hasMessages = this.#cache.messages.size > 0;
    switch (kind) {
      case 'crashes':
        return false;
      case 'drops':
        return hasMessages && (isSet || this.#skipsUseless);
      case 'partitions':
        return this.#skipsUseless;
      case 'duplicates':
        return hasMessages && isSet;
      case 'corruptions':
        return this.#cache.hasOmittedCorruption;
      default:
        return kind satisfies never;
    }
  }
}
