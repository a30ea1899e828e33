/** Describes a failed run for the terminal. The studio shows all of it. */

import { printable } from '../../kernel/text/printable.ts';
import type { MessageFate, Trace, TraceStep } from '../../kernel/traces/trace.ts';
import { counted } from '../../runtimes/check/describe.ts';
import { describeStep } from '../scenarios/describe-trace.ts';
import { SEARCH_NOTE } from './explanation.ts';
import { APP } from './lab.ts';
import {
  type FoldedStep,
  foldSteps,
  isFault,
  isRequestOrReply,
  isRoutine,
  kindOf,
  startOfWait,
} from './repeated-steps.ts';

/** A run with at most this many steps is shown whole. */
const STEPS_SHOWN = 45;
const LAST_STEPS_SHOWN = 8;
const SEARCHED_STEPS_SHOWN = 60;
const EVENTS_SHOWN = 20;
const FAULTS_SHOWN_IF_STUCK = 40;
const WAIT_STEPS_SHOWN = 12;
const INDENT = ' '.repeat(23);
const DETAILS_SHOWN = 5;
const LINE_LENGTH_MAX = 150;
/** A long line keeps this much of its end, which names the sender or the fault. */
const LINE_END_KEPT = 50;

/**
 * Returns the last steps in full, after the requests, replies and faults that came before them. Repetitions are folded.
 * @param isStuck  whether the run lacks progress. Its cause then comes before a long wait, and may be any lost message.
 */
export function describeCounterexample({ steps }: Trace, isStuck = false): string {
  const waitStart = isStuck ? startOfWait(steps) : steps.length;
  // The last step of any other run is the one that fails, and must not be folded away.
  const folded = foldSteps(isStuck ? steps : steps.slice(0, -1), waitStart);
  const last = steps.at(-1);
  if (!isStuck && last !== undefined)
    folded.push({ index: steps.length - 1, step: last, repetitions: 0, lastAtMs: last.at });
  const shown = folded.filter(({ step }) => !isRoutine(step));
  const start = startOfLastSteps(shown, waitStart);
  const lines = describeEvents(shown.slice(0, start), isStuck);
  const isWait = isStuck && shown[start]?.index === shown.find(({ index }) => index >= waitStart)?.index;
  lines.push(start === 0 ? 'Steps:' : isWait ? 'Then, until the deadline:' : 'Last steps:');
  const lastSteps = shown.slice(start, start > 0 && isWait ? start + WAIT_STEPS_SHOWN : undefined);
  for (const each of lastSteps) lines.push(headline(each), ...details(each.step), ...repetitions(each));
  const more = shown.length - start - lastSteps.length;
  if (more > 0) lines.push(`  … ${counted(more, 'other kind')} of step`);
  return lines.map((line) => `${shortened(printable(line))}\n`).join('');
}

function startOfLastSteps(shown: readonly FoldedStep[], waitStart: number): number {
  const searchStart = shown.findIndex(({ step }) => 'text' in step && step.text === SEARCH_NOTE);
  if (searchStart !== -1) return Math.max(searchStart, shown.length - SEARCHED_STEPS_SHOWN);
  if (shown.length <= STEPS_SHOWN) return 0;
  const wait = shown.findIndex(({ index }) => index >= waitStart);
  return wait === -1 ? shown.length - LAST_STEPS_SHOWN : wait;
}

/** Requests, faults and the losses that faults cause each have their own limit, so that none crowds out another. */
function describeEvents(earlier: readonly FoldedStep[], isStuck: boolean): string[] {
  const requests = earlier.filter(({ step }) => isRequestOrReply(step));
  const faults = earlier.filter(({ step }) => isFault(step));
  const losses = isStuck ? lossesByKind(earlier) : [];
  const latestByClient = new Map(
    requests.flatMap((each) =>
      'process' in each.step && each.step.process !== APP ? [[each.step.process, each]] : [],
    ),
  );
  const kept = new Set([
    ...requests.slice(-EVENTS_SHOWN),
    ...(isStuck ? latestByClient.values() : []),
    ...faults.slice(isStuck ? -FAULTS_SHOWN_IF_STUCK : -EVENTS_SHOWN),
    ...losses.slice(-EVENTS_SHOWN),
  ]);
  if (kept.size === 0) return [];
  const omitted = requests.length + faults.length + losses.length - kept.size;
  return [
    'Requests, replies and faults:',
    ...(omitted > 0 ? [`  … without ${counted(omitted, 'earlier event')}`] : []),
    ...[...kept].sort((a, b) => a.index - b.index).flatMap((each) => [headline(each), ...repetitions(each)]),
  ];
}

/** Returns the messages that a cut link or a crash has lost, with one entry for each type, link and reason. */
function lossesByKind(earlier: readonly FoldedStep[]): FoldedStep[] {
  const losses = earlier.filter(({ step }) => 'reason' in step && step.type === 'lost' && !isFault(step));
  return [...Map.groupBy(losses, ({ step }) => kindOf(step)).values()].map((group) =>
    group.reduce((first, next) => ({
      index: first.index,
      step: first.step,
      repetitions: first.repetitions + next.repetitions + 1,
      lastAtMs: Math.max(first.lastAtMs, next.lastAtMs),
    })),
  );
}

function repetitions({ repetitions: count, lastAtMs }: FoldedStep): string[] {
  return count === 0 ? [] : [`${INDENT}(${counted(count, 'more time')}, until ${lastAtMs.toFixed(1)} ms)`];
}

function headline({ index, step }: FoldedStep): string {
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
  return [...lines.slice(0, DETAILS_SHOWN), ...more].map((line) => `${INDENT}${line}`);
}

function shortened(line: string): string {
  if (line.length <= LINE_LENGTH_MAX) return line;
  return `${line.slice(0, LINE_LENGTH_MAX - LINE_END_KEPT - 1)}…${line.slice(-LINE_END_KEPT)}`;
}
