import type { TraceStep } from '../kernel/traces/trace.ts';
import { lastStepNumber, positionAfterStep, stepNumberAt } from '../lab/scenarios/step-numbers.ts';
import type { RunLink } from './run-link.ts';
import type { Branch, Run } from './runs/run.ts';

/** Goes to the step that a link names, after its edits have been followed. */
export function goToLinked(run: Run, { step, at, edits }: Pick<RunLink, 'step' | 'at' | 'edits'>): void {
  if (at !== null) run.goTo(at);
  else if (step !== null) run.goTo(requireStep(run.branch, step));
  else if (edits.length === 0) run.goTo(openingPosition(run.branch));
}

function requireStep({ trace }: Branch, step: number): number {
  const position = positionAfterStep(trace, step);
  if (position !== null) return position;
  throw new Error(`step must be between ${stepNumberAt(trace, 0)} and ${lastStepNumber(trace)} (got ${step})`);
}

/** A failing run opens at its violation, and any other at its first fault. */
function openingPosition({ trace: { header, steps }, violations }: Branch): number {
  const [violation] = violations;
  if (violation !== undefined) return violation.shownAt ?? violation.at;
  // A part of a counterexample is there to be continued.
  if (header.origin === 'check') return steps.length;
  const fault = steps.findIndex(isFault);
  if (fault !== -1) return fault + 1;
  // A recording is opened to see what happened last.
  if (header.origin === 'host') return steps.length;
  const first = steps.findIndex((step) => 'process' in step && ['message', 'timer'].includes(step.event.type));
  return first === -1 ? steps.length : first + 1;
}

/** Matches the simulator's notes about the end of a fault or about a route. Its other notes start a fault. */
const NOT_A_FAULT = /^heal |^the network is whole|^\S+ sends to |^the disk of \S+ holds /;

export function isFault(step: TraceStep | undefined): boolean {
  if (step === undefined || 'process' in step) return false;
  if ('node' in step) return step.type === 'crash';
  if (step.type !== 'note') return true;
  // Notes at time 0 describe the setting of the whole run, such as the speed of each node.
  return (step.at > 0 || step.cut !== undefined) && !NOT_A_FAULT.test(step.text);
}
