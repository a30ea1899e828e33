/**
 * The step numbers that users see, in `check`, `sim`, `replay` and the studio.
 *
 * The model checker numbers its actions, and calls the initial state step 0. One action can take several lines of a
 * trace: a restart is a boot, a recovery and a start. Those lines share a number. In any other trace, each line is a
 * step. A position is a count of lines: position 0 is before the first line.
 */
import type { Trace } from '../../kernel/traces/trace.ts';

/** Returns the number of the step that contains the line before `position`. */
export function stepNumberAt({ header, steps }: Trace, position: number): number {
  if (header.origin === 'check') return steps[position - 1]?.at ?? 0;
  // The studio shows only the end of a long recording.
  const { stepsBefore } = (header.options ?? {}) as { readonly stepsBefore?: unknown };
  return position + (typeof stepsBefore === 'number' ? stepsBefore : 0);
}

export function lastStepNumber(trace: Trace): number {
  return stepNumberAt(trace, trace.steps.length);
}

/** Returns the position at the end of a step, or null if the trace has no such step. */
export function positionAfterStep(trace: Trace, number: number): number | null {
  const position =
    trace.header.origin === 'check'
      ? trace.steps.findLastIndex(({ at }) => at <= number) + 1
      : number - stepNumberAt(trace, 0);
  const isInside = Number.isInteger(position) && position >= 0 && position <= trace.steps.length;
  return isInside && stepNumberAt(trace, position) === number ? position : null;
}
