/** Finds the steps of a run that only repeat earlier ones, such as retries and heartbeats. The studio runs this file too. */

import type { TraceStep } from '../../kernel/traces/trace.ts';
import { counted, grouped } from '../../runtimes/check/counted.ts';
import { describeStep } from '../scenarios/describe-trace.ts';
import { APP } from './lab.ts';

/** A step, which also stands for its later repetitions. */
export interface FoldedStep {
  readonly index: number;
  readonly step: TraceStep;
  repetitions: number;
  lastAtMs: number;
}

export function isRequestOrReply(step: TraceStep): boolean {
  return 'process' in step && (step.process === APP || (step.event.type === 'message' && step.event.from === APP));
}

/** Whether a step is a crash, a boot, a change of links, or a fault that the network chose for one message. */
export function isFault(step: TraceStep): boolean {
  return !('process' in step) && (!('reason' in step) || step.reason.startsWith('the network'));
}

/** Whether a step is a part of every boot, or only the consequence of a fault that is shown. */
export function isRoutine(step: TraceStep): boolean {
  if ('process' in step) {
    const isQuietStart = step.event.type === 'start' && step.effects.length === 0 && step.error === undefined;
    return isQuietStart || step.event.type === 'recover';
  }
  return (step.type === 'boot' && step.at === 0) || step.type === 'delayed';
}

/** Returns the index from which a run has no more requests, replies or faults. */
export function startOfWait(steps: readonly TraceStep[]): number {
  return steps.findLastIndex((step) => isRequestOrReply(step) || isFault(step)) + 1;
}

/**
 * Folds each step into an equal one before it, unless a request, a reply or a change to nodes or links lies between.
 * @param similarFrom  index from which steps need only be of the same kind, since retries may carry a counter
 */
export function foldSteps(steps: readonly TraceStep[], similarFrom: number): FoldedStep[] {
  const folded: FoldedStep[] = [];
  const seen = new Map<string, FoldedStep>();
  for (const [index, step] of steps.entries()) {
    if (isRequestOrReply(step) || !('process' in step || 'reason' in step)) seen.clear();
    const key = index >= similarFrom ? kindOf(step) : textOf(step);
    const first = seen.get(key);
    if (first === undefined) {
      const entry = { index, step, repetitions: 0, lastAtMs: step.at };
      folded.push(entry);
      seen.set(key, entry);
    } else {
      first.repetitions += 1;
      first.lastAtMs = step.at;
    }
  }
  return folded;
}

/** A shorter wait is kept whole. */
const WAIT_STEPS_KEPT = 20;

/** Cuts a run that waits in vain where nothing new happens any more, and ends it with a note at the deadline. */
export function withoutRepeatedEnd(steps: readonly TraceStep[], deadlineMs: number): readonly TraceStep[] {
  const start = startOfWait(steps);
  const lastNew = foldSteps(steps, start).at(-1)?.index ?? 0;
  const end = Math.max(start, lastNew + 1) + WAIT_STEPS_KEPT;
  if (end + 1 >= steps.length) return steps;
  const omitted = `${counted(steps.length - end, 'more step')} of the same kinds`;
  const text = `${omitted} follow until the deadline at ${grouped(Math.round(deadlineMs))} ms, and are left out`;
  return [...steps.slice(0, end), { at: deadlineMs, type: 'note', text }];
}

/** Describes a step without the contents of its messages. */
export function kindOf(step: TraceStep): string {
  if ('reason' in step) return `${step.type} ${step.message.type} ${step.from} ${step.to} ${step.reason}`;
  if (!('process' in step)) return textOf(step);
  const { event, effects } = step;
  const timer = event.type === 'timer' ? String(event.timer).replace(/\d+/g, '') : '';
  const cause = event.type === 'message' ? `${event.message.type} ${event.from}` : `${event.type} ${timer}`;
  const sent = new Set(effects.flatMap((effect) => (effect.type === 'send' ? effect.message.type : [])));
  return `${step.process} ${cause} ${[...sent]}`;
}

function textOf(step: TraceStep): string {
  const { what, details } = describeStep(step, 0);
  return [what, ...details].join('\n');
}
