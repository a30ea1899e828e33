/** Tries the fault points of one seed. */
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import type { TrackedRun } from '../run-record.ts';
import type { CallPoint, FaultPoint } from './calls.ts';
import { type LateRun, listClockPoints, listOvertakenPoints, listPoints, nameOf, namesOvertaken } from './choice.ts';
import type { PointSettings } from './options.ts';
import type { PointSummary } from './summary.ts';

/** Runs the seed again, with one fault point. */
export interface PointRunner {
  /**
   * Runs the seed with one fault point. Rejects if the test fails. `hasFaultStarted` is false if the test ended before
   * the fault.
   */
  try(point: FaultPoint): Promise<{ readonly tracked: TrackedRun; readonly hasFaultStarted: boolean }>;
  /** Like `try`, but ignores a test failure, and only returns what the run tracked. */
  observe(point: FaultPoint): Promise<TrackedRun>;
}

/**
 * Tries the fault points at calls, then the wrong clocks, and then the overtaken calls. Those come last because the run
 * of each delayed call lists the calls that can overtake it.
 *
 * @param listed  the calls and machines found by a passing run without a fault point
 */
export async function searchPoints(
  listed: TrackedRun,
  settings: PointSettings,
  summary: PointSummary,
  runner: PointRunner,
): Promise<void> {
  const { faults, only, callRunsMax, runsMax, overtakenRunsMax } = settings;
  const atCalls = listPoints(listed.calls, faults);
  const atClocks = faults.includes('wrongClock') ? listClockPoints(listed.machines) : [];
  summary.addRun(listed);
  summary.addPoints([...atCalls, ...atClocks]);
  if (only !== undefined) {
    const overtaken = await listForReplay(atCalls, only, runner);
    summary.addPoints(overtaken);
    const point = findPoint([...atCalls, ...atClocks, ...overtaken], only);
    return summary.addTrial(point, (await runner.try(point)).hasFaultStarted);
  }

  const lateRuns: LateRun[] = [];
  let runCount = 0;
  const tryPoints = async (points: readonly FaultPoint[], totalMax: number): Promise<void> => {
    const chosen = points.slice(0, totalMax - runCount);
    if (chosen.length < points.length) summary.addLimit('runsMax');
    runCount += chosen.length;
    for (const point of chosen) {
      const { tracked, hasFaultStarted } = await runner.try(point);
      summary.addTrial(point, hasFaultStarted);
      if (point.fault === 'lateCall') lateRuns.push({ point, overtakers: tracked.overtakers });
    }
  };
  await tryPoints(atCalls, callRunsMax);
  const overtakenMax = overtakenRunsMax(runCount);
  await tryPoints(atClocks, runsMax);
  if (!faults.includes('overtakenCall')) return;
  const overtaken = listOvertakenPoints(lateRuns);
  summary.addPoints(overtaken);
  if (overtaken.length > overtakenMax) summary.addLimit('sample');
  await tryPoints(overtaken.slice(0, overtakenMax), runsMax);
}

/** Returns the points of the overtaken call that `only` names, or none if it names another kind of fault. */
async function listForReplay(atCalls: readonly CallPoint[], only: string, runner: PointRunner): Promise<FaultPoint[]> {
  const point = atCalls.find(({ fault, call }) => fault === 'lateCall' && namesOvertaken(only, call));
  if (point === undefined) return [];
  const { overtakers } = await runner.observe(point);
  return listOvertakenPoints([{ point, overtakers }]);
}

function findPoint(points: readonly FaultPoint[], name: string): FaultPoint {
  const point = points.find((each) => nameOf(each) === name);
  if (point !== undefined) return point;
  throw new InvalidArgumentError(
    `this run has no fault point "${name}": a name holds only for the same code and options, so remove faultPoints.only`,
  );
}
