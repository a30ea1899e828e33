/**
 * Evaluates linked modules in the order of ECMA-262, section 16.2.1.5.3 ("Evaluate").
 *
 * A depth-first search runs each module after its dependencies, and finds cycles as Tarjan's algorithm does. A module
 * that has a top-level `await`, or depends on one, is asynchronous: it runs once its last dependency has finished, and
 * does not delay its siblings. Modules that become ready together run in the order in which the search left them.
 */
import type { ModuleRecord } from './record.ts';

interface Evaluation {
  readonly record: ModuleRecord;
  /** Whether the module is on Tarjan's stack, because its cycle is not finished yet. */
  isOnStack: boolean;
  /** Lowest depth-first index that the module reaches on the stack. */
  ancestorIndex: number;
  cycleRoot: Evaluation | null;
  /** Position among the asynchronous modules, or null if the module is synchronous or has finished. */
  asyncOrder: number | null;
  pendingDependencyCount: number;
  readonly asyncParents: Evaluation[];
  failure: { readonly error: unknown } | null;
  completion: PromiseWithResolvers<void> | null;
}

export class Evaluator {
  readonly #evaluations = new Map<ModuleRecord, Evaluation>();
  #asyncCount = 0;

  isEvaluating(record: ModuleRecord): boolean {
    return this.#evaluations.get(record)?.isOnStack ?? false;
  }

  /** Returns a promise only if the module has not finished yet. */
  evaluate(record: ModuleRecord): Promise<void> | undefined {
    const stack: Evaluation[] = [];
    try {
      const visited = this.#visit(record, stack);
      const root = visited.cycleRoot ?? visited;
      if (root.failure !== null) throw root.failure.error;
      if (root.asyncOrder === null) return undefined;
      root.completion ??= Promise.withResolvers();
      return root.completion.promise;
    } catch (error) {
      for (const evaluation of stack) Object.assign(evaluation, { isOnStack: false, failure: { error } });
      throw error;
    }
  }

  #visit(record: ModuleRecord, stack: Evaluation[]): Evaluation {
    const known = this.#evaluations.get(record);
    if (known?.failure) throw known.failure.error;
    if (known !== undefined) return known;
    const index = this.#evaluations.size;
    const evaluation: Evaluation = {
      record,
      isOnStack: true,
      ancestorIndex: index,
      cycleRoot: null,
      asyncOrder: null,
      pendingDependencyCount: 0,
      asyncParents: [],
      failure: null,
      completion: null,
    };
    this.#evaluations.set(record, evaluation);
    const depth = stack.push(evaluation) - 1;

    for (const dependency of record.dependencies) {
      const visited = this.#visit(dependency, stack);
      // Only this search's stack counts. A module on the stack of an outer search, which got here through `require`,
      // forms no cycle here.
      if (visited.isOnStack && stack.includes(visited)) {
        evaluation.ancestorIndex = Math.min(evaluation.ancestorIndex, visited.ancestorIndex);
      }
      const awaited = visited.cycleRoot ?? visited;
      if (awaited.failure !== null) throw awaited.failure.error;
      if (awaited.asyncOrder === null) continue;
      evaluation.pendingDependencyCount += 1;
      awaited.asyncParents.push(evaluation);
    }

    if (evaluation.pendingDependencyCount > 0 || record.hasTopLevelAwait) evaluation.asyncOrder = this.#asyncCount++;
    if (evaluation.pendingDependencyCount === 0) this.#execute(evaluation);
    if (evaluation.ancestorIndex === index) {
      for (const member of stack.splice(depth)) Object.assign(member, { isOnStack: false, cycleRoot: evaluation });
    }
    return evaluation;
  }

  #execute(evaluation: Evaluation): void {
    const result = evaluation.record.execute();
    if (!evaluation.record.hasTopLevelAwait) return;
    (result as Promise<unknown>).then(
      () => this.#onFulfilled(evaluation),
      (error) => reject(evaluation, error),
    );
  }

  #onFulfilled(evaluation: Evaluation): void {
    if (evaluation.failure !== null) return;
    fulfil(evaluation);
    for (const ready of readyAncestors(evaluation).sort((a, b) => (a.asyncOrder ?? 0) - (b.asyncOrder ?? 0))) {
      if (ready.failure !== null) continue;
      try {
        this.#execute(ready);
        if (!ready.record.hasTopLevelAwait) fulfil(ready);
      } catch (error) {
        reject(ready, error);
      }
    }
  }
}

function readyAncestors(finished: Evaluation): Evaluation[] {
  return finished.asyncParents.flatMap((parent) => {
    if (parent.failure !== null || parent.cycleRoot?.failure) return [];
    parent.pendingDependencyCount -= 1;
    if (parent.pendingDependencyCount > 0) return [];
    return parent.record.hasTopLevelAwait ? [parent] : [parent, ...readyAncestors(parent)];
  });
}

function fulfil(evaluation: Evaluation): void {
  evaluation.asyncOrder = null;
  evaluation.completion?.resolve();
}

function reject(evaluation: Evaluation, error: unknown): void {
  if (evaluation.failure !== null) return;
  evaluation.failure = { error };
  evaluation.completion?.reject(error);
  for (const parent of evaluation.asyncParents) reject(parent, error);
}
