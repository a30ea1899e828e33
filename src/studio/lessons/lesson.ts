import type { Trace } from '../../kernel/traces/trace.ts';
import { explore } from '../../runtimes/check/explore.ts';
import { type ProcessModel, processModel } from '../../runtimes/check/process/process-model.ts';
import { traceOfRun } from '../../runtimes/check/process/run-trace.ts';
import { type NothingFound, nothingFound } from '../analysis/verdict.ts';
import type { ProtocolModule } from '../runs/system.ts';

/**
 * Finds the shortest counterexample of a buggy protocol, as `coterie check` does. If the counterexample is an infinite
 * loop (a liveness violation), the trace ends with one iteration of the loop.
 */
export function findCounterexample(subject: string, module: ProtocolModule): Trace {
  const model = modelOf(module);
  const found = explore(model).violations.find(({ type }) => type !== 'goal');
  if (found === undefined || found.type === 'goal')
    throw new Error(`the model checker found no violation in ${subject}, so there is no counterexample to show`);
  const { start, steps } = found.run;
  const around = found.type === 'eventually' ? found.cycle : [];
  const why = around.length > 0 ? 'the run can loop like this forever' : 'the run can end without reaching it';
  const reason = found.type === 'eventually' ? `'${found.property}': ${why}` : reasonOf(found);
  return traceOfRun(model, { start, steps: [...steps, ...around] }, { subject, reason });
}

function reasonOf(found: { readonly property?: string; readonly reason: string }): string {
  return found.property === undefined ? found.reason : `'${found.property}': ${found.reason}`;
}

/** Drops the last `stepsLeft` actions of a counterexample, so that the learner can predict them. */
export function withoutLastSteps(trace: Trace, stepsLeft: number): Trace {
  const { reason: _, ...header } = trace.header;
  const last = lastOf(trace) - stepsLeft;
  return { header, steps: trace.steps.filter(({ at }) => at <= last) };
}

/** Drops all actions of a counterexample, which leaves its initial state. */
export function withoutSteps(trace: Trace): Trace {
  return withoutLastSteps(trace, lastOf(trace));
}

/** Returns the position in a checker's trace at which all nodes have started, and nothing else has happened. */
export function initialPosition({ steps }: Trace): number {
  return steps.filter(({ at }) => at === 0).length;
}

function lastOf({ steps }: Trace): number {
  return steps.at(-1)?.at ?? 0;
}

const STATES_MAX = 400_000;

/** Model checks the correct version of a protocol, up to `STATES_MAX` states. Throws if it finds a violation. */
export function searchWhole(module: ProtocolModule): NothingFound {
  const result = explore(modelOf(module), { limits: { states: STATES_MAX } });
  if (result.violations.length > 0)
    throw new Error(
      'the model checker found a violation in the version of the protocol that is meant to be correct; run `coterie check` on it to see the counterexample',
    );
  return nothingFound(result);
}

/** Returns the model that `coterie check` explores for a module. */
export function modelOf({ nodes, spec, inputs = [], check }: ProtocolModule): ProcessModel<unknown> {
  const all = nodes instanceof Map ? nodes : new Map(Object.entries(nodes));
  return processModel({ inputs, ...spec, ...check, nodes: all });
}
