/** The answers that a student can choose for a question, and their marking. */
import type { Observation, QuestionResult } from './answer.ts';
import type { Question } from './question.ts';

const REPORTS = ['success', 'no key', 'timeout', 'failure'];

export function describeOutcome(observed: readonly Observation[]): string {
  return observed
    .map((each) => ('value' in each ? each.value : each.report === 'noKey' ? 'no key' : each.report))
    .join(', ');
}

/** Returns the choices that make up the right answer. */
export function rightAnswer({ data: { possible = [], isPossible } }: QuestionResult): readonly string[] {
  if (isPossible !== undefined) return [isPossible ? 'yes' : 'no'];
  return possible.map(({ observed }) => describeOutcome(observed));
}

/** Returns every outcome that the program suggests, so that the list does not give the answer away. */
export function candidatesOf(question: Question, result: QuestionResult): readonly string[] {
  const { asks, program = [] } = question;
  if (asks === 'generals') return ['yes', 'no'];
  const observations =
    asks === 'outcomes'
      ? program.map(() => REPORTS)
      : program.filter((call) => 'get' in call).map(() => valuesOf(question));
  const combinations = observations.reduce((earlier, values) =>
    earlier.flatMap((prefix) => values.map((value) => `${prefix}, ${value}`)),
  );
  return [...new Set([...combinations, ...rightAnswer(result)])];
}

function valuesOf({ program = [] }: Question): readonly string[] {
  const increments = program.reduce((sum, call) => sum + ('increment' in call ? (call.times ?? 1) : 0), 0);
  // A counter is offered a little beyond two executions of each increment.
  if (increments > 0) return Array.from({ length: 2 * increments + 3 }, (_, count) => String(count));
  return ['no key', ...program.flatMap(({ value }) => (value === undefined ? [] : [String(value)]))];
}

export interface Marking {
  /** `undecided`: the search stopped at its limit, and the answer has every outcome that it found. */
  readonly verdict: 'right' | 'wrong' | 'undecided';
  readonly missing: readonly string[];
  /** The chosen outcomes that the search has ruled out. */
  readonly impossible: readonly string[];
}

export function mark(chosen: readonly string[], result: QuestionResult): Marking {
  const right = rightAnswer(result);
  const missing = right.filter((each) => !chosen.includes(each));
  const impossible = result.complete ? chosen.filter((each) => !right.includes(each)) : [];
  if (missing.length + impossible.length > 0) return { verdict: 'wrong', missing, impossible };
  return { verdict: result.complete ? 'right' : 'undecided', missing, impossible };
}
