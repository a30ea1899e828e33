/** Opens the runs of a lesson. Each is put into the URL as a trace, so it can be reloaded and shared like any run. */
import { formatTrace, type Trace } from '../../kernel/trace.ts';
import type { Lesson } from '../../protocols/entry.ts';
import { initialPosition, questionStep, withoutLastSteps, withoutSteps } from '../lesson.ts';
import { formatLink, linkedPosition, NO_LINK } from '../run-link.ts';
import { findLessonRun } from './ask.ts';
import { loader } from './consent.ts';

/** A lesson first shows the correct protocol, and then its buggy variant. */
export type LessonPart = 'protocol' | 'bug';

export function lessonLink(name: string, part: LessonPart): string {
  return part === 'bug' ? `#lesson=${name}&part=bug` : `#lesson=${name}`;
}

/**
 * Opens the part of a lesson that the URL names: the correct protocol's run at its start, or the counterexample without
 * its last steps, which the learner is asked to predict.
 */
export async function openLesson(name: string): Promise<void> {
  const { hash } = location;
  const lesson = await lessonOf(name); // load here first: a web worker cannot ask for consent to run the module
  const isBug = new URLSearchParams(hash.slice(1)).get('part') === 'bug';
  const whole = await runOf(name, isBug ? 'bug' : 'protocol');
  const trace = isBug ? withoutLastSteps(whole, lesson.stepsLeft) : whole;
  const link = await linkToTrace(trace, isBug ? trace.steps.length : initialPosition(trace));
  if (location.hash !== hash) return; // the user has moved on during the search
  history.replaceState(null, '', link);
  dispatchEvent(new HashChangeEvent('hashchange'));
}

/** Shows the whole counterexample, at the step of the question. */
export async function showCounterexample(name: string, { stepsLeft }: Lesson): Promise<void> {
  const whole = await runOf(name, 'bug');
  location.hash = await linkToTrace(whole, questionStep(whole, stepsLeft));
}

/** Opens the buggy variant in the counterexample's initial state. From another one, the bug may be unreachable. */
export async function startOver(name: string): Promise<void> {
  const start = withoutSteps(await runOf(name, 'bug'));
  location.hash = await linkToTrace(start, start.steps.length);
}

export async function lessonOf(name: string): Promise<Lesson> {
  const { lesson } = await loader.module(`${name}/mistake`);
  return lesson as Lesson; // a test checks that every `/mistake` module exports a lesson
}

function linkToTrace(trace: Trace, at: number): Promise<string> {
  return formatLink({ ...NO_LINK, trace: formatTrace(trace), ...linkedPosition(trace, at) });
}

const known = new Map<string, Promise<Trace>>();

function runOf(name: string, part: LessonPart): Promise<Trace> {
  const key = lessonLink(name, part);
  const found = known.get(key) ?? findLessonRun(name, part === 'bug' ? 'mistake' : 'working').result;
  known.set(key, found);
  return found;
}
