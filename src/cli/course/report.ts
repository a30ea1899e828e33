/** Formats the results of `lab test` for students, for graders' scripts and for Gradescope. */
import { errorMessage } from '../../kernel/realms.ts';
import { printable } from '../../kernel/text/printable.ts';
import type { TestResult } from '../../lab/course/grade.ts';
import { type Lab, SubmissionError } from '../../lab/course/lab.ts';
import { describeMeasurement } from '../../lab/course/measurement.ts';
import { scoreOf } from '../../lab/course/score.ts';
import { counted, grouped } from '../../runtimes/check/describe.ts';

/** A test's result, with the path of its counterexample trace. The path is null if the test passed or saving failed. */
export type SavedResult = TestResult & {
  readonly traceFile: string | null;
  /** The command that opens `traceFile` in the studio, with the solution. */
  readonly studio: string | null;
  /** The command that runs this test again, with the same grading seed. */
  readonly command: string;
};

/** The outcome of `lab test`. */
export interface Report {
  readonly lab: Lab;
  readonly gradingSeed: number | undefined;
  readonly results: readonly SavedResult[];
}

function earnedPoints({ test, failure }: TestResult): number {
  return failure === null ? test.points : 0;
}

/** Returns one line with the verdict, the points and what was explored. */
export function describeResult(result: TestResult, nameWidth: number, isFirstStep: boolean): string {
  const { test, failure } = result;
  const points = isFirstStep ? '' : `${`${earnedPoints(result)}/${test.points}`.padStart(5)}  `;
  const verdict = failure === null ? 'pass' : 'FAIL';
  return `${verdict}  ${test.name.padEnd(nameWidth)}  ${points}${failure?.property ?? describeExplored(result)}\n`;
}

function describeExplored({ seeds, steps, states, measurements }: TestResult): string {
  const explored = [counted(seeds, 'run'), counted(steps, 'step'), ...(states > 0 ? [counted(states, 'state')] : [])];
  const costs = [...measurements].map(([what, measurement]) => describeMeasurement(what, measurement));
  return [explored.join(', '), ...costs].join('; ');
}

/** Returns whether a test failed waiting for a reply, before any operation had completed. */
function isSilent({ failure, completed }: TestResult): boolean {
  return failure?.isWaiting === true && completed === 0;
}

/** Explains each failed test. Identical failures share one explanation. */
export function describeFailures(results: readonly SavedResult[]): string {
  const failed = results.filter(({ failure }) => failure !== null);
  const groups = Map.groupBy(failed, (result) => (isSilent(result) ? null : signatureOf(result)));
  return [...groups.values()]
    .flatMap(([first, ...others]) => {
      if (first === undefined) return [];
      const explanation = `\n── ${first.test.name} ──\n${describeFailure(first)}`;
      if (others.length === 0) return explanation;
      const how = isSilent(first) ? 'without a reply to any operation' : 'in the same way';
      const names = others.map(({ test }) => test.name).join(', ');
      return `${explanation}\nAlso failed ${how}: ${names}. To see one of these, use --only NAME.\n`;
    })
    .join('');
}

/** Returns the key by which identical failures are grouped. For a program error, it omits the node and the event. */
function signatureOf({ failure }: TestResult): string | undefined {
  return failure?.property === 'program' ? failure.message.replace(/^node .*?: /, '') : failure?.message;
}

/** Returns the explanation of a failed test, or the empty string. */
function describeFailure({ test, failure, studio, command }: SavedResult): string {
  if (failure === null) return '';
  const { property, message, run, originalSteps, excerpt, trace } = failure;
  const size = counted(trace.steps.length, 'step');
  const isShrunk = originalSteps > trace.steps.length;
  const change = property === 'flood' ? 'cut' : 'shrunk';
  return [
    `${test.description}\n`,
    `${property}: ${message.split('\n').map(printable).join('\n')}\n`,
    `Run ${run}, ${isShrunk ? `${change} from ${grouped(originalSteps)} to ${size}` : size}. ${excerpt}`,
    `to run it again: ${command}\n${studio === null ? '' : `to debug: ${studio}\n`}`,
  ].join('\n');
}

export function describeScore({ lab, gradingSeed, results }: Report): string {
  const { points, earned, possible, unsafe } = scoreOf(lab, results);
  const passed = results.filter(({ failure }) => failure === null).length;
  const score = `${points} of ${counted(possible, 'point')}`;
  const skipped = lab.tests.length - results.length;
  const rest = skipped === 0 ? '' : `, ${skipped} not run`;
  const seed = gradingSeed === undefined ? '' : `; --seed ${gradingSeed}`;
  const change = points < earned ? `capped from ${earned} to ${points} points` : `at most ${lab.safetyCap} points`;
  const isCapped = lab.safetyCap !== undefined && unsafe.length > 0;
  const cap = isCapped ? `safety cap: ${change}, because of a safety failure in ${unsafe.join(', ')}\n` : '';
  return `${cap}${lab.name}: ${score}; ${passed} of ${counted(results.length, 'test')} passed${rest}${seed}\n`;
}

export function describeFirstSteps({ lab, results }: Report): string {
  const passed = results.filter(({ failure }) => failure === null).length;
  const skipped = (lab.firstSteps?.length ?? 0) - results.length;
  const rest = skipped === 0 ? '' : `, ${skipped} not run`;
  return `${lab.name}: ${passed} of ${counted(results.length, 'first step')} passed${rest}; they earn no points\n`;
}

export function resultsToJson({ lab, gradingSeed, results }: Report): object {
  const tests = results.map((result) => {
    const { test, seeds, steps, states, measurements, failure, traceFile, studio, command } = result;
    return {
      name: test.name,
      passed: failure === null,
      score: earnedPoints(result),
      maxScore: test.points,
      runs: seeds,
      seeds, // the former name of `runs`
      steps,
      states,
      costs: Object.fromEntries(measurements),
      failure: failure && {
        property: failure.property,
        message: failure.message,
        run: failure.run,
        seed: failure.run, // the former name of `run`
        counterexample: failure.excerpt,
        command,
        trace: traceFile,
        studio,
      },
    };
  });
  const { points, earned, possible, unsafe } = scoreOf(lab, results);
  return {
    lab: lab.name,
    seed: gradingSeed ?? null,
    score: points,
    maxScore: possible,
    uncappedScore: earned,
    safetyCap: lab.safetyCap ?? null,
    safetyFailures: unsafe,
    tests,
  };
}

/** The format is specified at https://gradescope-autograders.readthedocs.io/en/latest/specs/. */
export function resultsToGradescope(report: Report): object {
  const { lab, results } = report;
  const tests = results.map((result) => ({
    name: result.test.name,
    number: String(lab.tests.indexOf(result.test) + 1),
    score: earnedPoints(result),
    max_score: result.test.points,
    status: result.failure === null ? 'passed' : 'failed',
    // Omit the studio command: students cannot open the grader's traces, and can reproduce the failure by running the
    // test.
    output: result.failure === null ? describeExplored(result) : describeFailure({ ...result, studio: null }),
    visibility: 'visible',
  }));
  return { score: scoreOf(lab, results).points, output: describeScore(report).trimEnd(), tests };
}

const NOT_GRADED =
  'NOT GRADED: the grader could not run, so this submission has no score. Please show this message to the course staff.';

/**
 * Formats an error for Gradescope. Only an error known to be the student's fault gets a score (0). Without a score, the
 * format requires `tests`.
 */
export function errorToGradescope(error: unknown): object {
  if (error instanceof SubmissionError) return { score: 0, output: error.message, tests: [] };
  return { output: `${NOT_GRADED}\n\n${errorMessage(error)}`, tests: [] };
}
