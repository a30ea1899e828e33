/** Describes for a student at which point a failed run had its fault. */
import type { TraceNote, TraceStep } from '../../../kernel/traces/trace.ts';

/** The point that a run has reached. The texts complete the sentences of `describeFaultPoint`. */
export interface ReachedPoint {
  /** Number of steps in the trace, up to and including the arrival. */
  readonly stepsBefore: number;
  readonly atMs: number;
  readonly arrival: string;
  readonly event: string;
  readonly fault: string;
}

const COPIES_SHOWN = 3;

/** @param steps  the steps of the run up to its failure */
export function describeFaultPoint(point: ReachedPoint, steps: readonly TraceStep[]): string {
  const { stepsBefore, atMs, arrival, event, fault } = point;
  const copies = new Set(
    steps
      .slice(stepsBefore)
      .flatMap((step) =>
        'reason' in step && step.type === 'duplicated' ? `'${step.message.type}' from ${step.from} to ${step.to}` : [],
      ),
  );
  const more = copies.size > COPIES_SHOWN ? `, and ${copies.size - COPIES_SHOWN} more` : '';
  return [
    `Fault point: at ${atMs.toFixed(1)} ms, after ${event}, ${arrival}.`,
    `Then ${fault}.`,
    ...(copies.size === 0
      ? []
      : [`Old messages arrive again: ${[...copies].slice(0, COPIES_SHOWN).join(', ')}${more}.`]),
  ].join('\n');
}

/** Returns the steps with a note just after the arrival. */
export function withFaultPointNote(point: ReachedPoint, steps: readonly TraceStep[]): TraceStep[] {
  const note: TraceNote = { at: point.atMs, type: 'note', text: `fault point: ${point.arrival}` };
  return steps.toSpliced(point.stepsBefore, 0, note);
}
