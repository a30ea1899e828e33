/** Describes a failed run for the terminal. The studio shows all of it. */

import { printable } from '../../kernel/printable.ts';
import type { MessageFate, Trace, TraceStep } from '../../kernel/trace.ts';
import { counted } from '../../runtimes/check/describe.ts';
import { describeStep } from '../scenarios/describe-trace.ts';
import { APP } from './lab.ts';
import { SEARCH_NOTE } from './run.ts';

/** A run with at most this many steps is shown whole. */
const STEPS_SHOWN = 45;
const LAST_STEPS_SHOWN = 8;
const SEARCHED_STEPS_SHOWN = 60;
const EVENTS_SHOWN = 20;
const DETAILS_SHOWN = 5;
const LINE_LENGTH_MAX = 150;
/** A long line keeps this much of its end, which names the sender or the fault. */
const LINE_END_KEPT = 40;

type Numbered = readonly [index: number, step: TraceStep];

/** Returns the last steps in full, after the requests, replies and faults that came before them. */
export function describeCounterexample({ steps }: Trace): string {
  const shown = [...steps.entries()].filter(([, step]) => !isRoutine(step));
  const start = startOfLastSteps(shown);
  const events = shown.slice(0, start).filter(([, step]) => isRequestReplyOrFault(step));
  const lines: string[] = [];
  if (events.length > 0) {
    lines.push('Requests, replies and faults:');
    if (events.length > EVENTS_SHOWN) lines.push(`  … ${counted(events.length - EVENTS_SHOWN, 'earlier event')}`);
    lines.push(...events.slice(-EVENTS_SHOWN).map(headline));
  }
  lines.push(start > 0 ? 'Last steps:' : 'Steps:');
  for (const numbered of shown.slice(start)) lines.push(headline(numbered), ...details(numbered[1]));
  return lines.map((line) => `${shortened(printable(line))}\n`).join('');
}

function startOfLastSteps(shown: readonly Numbered[]): number {
  const searchStart = shown.findIndex(([, step]) => 'text' in step && step.text === SEARCH_NOTE);
  if (searchStart !== -1) return Math.max(searchStart, shown.length - SEARCHED_STEPS_SHOWN);
  return shown.length <= STEPS_SHOWN ? 0 : shown.length - LAST_STEPS_SHOWN;
}

/** Whether a step is a part of every boot, or only the consequence of a fault that is shown. */
function isRoutine(step: TraceStep): boolean {
  if ('process' in step) {
    const isQuietStart = step.event.type === 'start' && step.effects.length === 0 && step.error === undefined;
    return isQuietStart || step.event.type === 'recover';
  }
  return (step.type === 'boot' && step.at === 0) || step.type === 'delayed';
}

function isRequestReplyOrFault(step: TraceStep): boolean {
  if ('process' in step) return step.process === APP || (step.event.type === 'message' && step.event.from === APP);
  return 'reason' in step ? step.reason.startsWith('the network') : true;
}

function headline([index, step]: Numbered): string {
  const { number, atMs, what } = describeStep('reason' in step ? withShortReason(step) : step, index + 1);
  return `${String(number).padStart(6)}. ${atMs.toFixed(1).padStart(8)} ms  ${what.replace(/: $/, '')}`;
}

/** Leaves out a reason that only repeats the kind of fault. */
function withShortReason(fate: MessageFate): MessageFate {
  const isObvious = fate.type !== 'corrupted' && fate.reason.startsWith('the network');
  return { ...fate, reason: isObvious ? '' : fate.reason.replace('the network changes ', '') };
}

function details(step: TraceStep): string[] {
  if (!('process' in step) || step.process === APP) return [];
  // The failure's message already has the whole error.
  const lines = step.error === undefined ? describeStep(step, 0).details : [`${step.process} fails`];
  const more = lines.length > DETAILS_SHOWN ? [`… ${lines.length - DETAILS_SHOWN} more`] : [];
  return [...lines.slice(0, DETAILS_SHOWN), ...more].map((line) => `${' '.repeat(23)}${line}`);
}

function shortened(line: string): string {
  if (line.length <= LINE_LENGTH_MAX) return line;
  return `${line.slice(0, LINE_LENGTH_MAX - LINE_END_KEPT - 1)}…${line.slice(-LINE_END_KEPT)}`;
}
