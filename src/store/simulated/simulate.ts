import { assert } from '../../kernel/assert.ts';
import { print } from '../../kernel/data/print.ts';
import type { OptionTypes } from '../../kernel/options.ts';
import { describe } from '../../kernel/text/describe-value.ts';
import { printable } from '../../kernel/text/printable.ts';
import { givenPath } from '../../runtimes/host/given-path.ts';
import { replacePlatform } from '../../runtimes/programs/platform.ts';
import { currentProgram } from '../../runtimes/programs/program.ts';
import { FAULT_KINDS } from '../../runtimes/sim/swarm.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { checkOptions } from '../client/kv/options/check-options.ts';
import { toDate } from '../client/kv/options/date-option.ts';
import { SIMULATED_CONNECT } from '../facade/simulated-connect.ts';
import { runOnce, type TestFunction } from './cluster.ts';
import type { FaultPoint } from './points/calls.ts';
import { nameOf } from './points/choice.ts';
import { replayOptions } from './points/options.ts';
import { type PointRunner, searchPoints } from './points/search.ts';
import { connectOf } from './program-machine.ts';
import { explainFailure } from './report/explain.ts';
import { headlineOf } from './report/failed-history.ts';
import { saveTrace } from './report/trace.ts';
import type { RunRecord, TrackedRun } from './run-record.ts';
import { type Stage, stagesOf } from './stages.ts';
import type { SimulatedCluster, SimulateOptions } from './types.ts';
import { Verdict } from './verdict.ts';

const SHRINK_RUNS_MAX = 100;

const SIMULATE_OPTIONS: OptionTypes<SimulateOptions> = {
  seed: 'number',
  seeds: 'number',
  members: 'number',
  hosts: 'object',
  startDate: 'custom',
  setup: 'function',
  thorough: 'boolean',
  faults: 'array',
  faultPoints: 'custom',
  faultKinds: 'array',
  faultsUntilMs: 'number',
  withinMs: 'number',
  shrink: 'boolean',
  trace: 'string',
};

/** A simulated run has failed. The message shows what led to the failure, and how to reproduce it. */
export class SimulationError extends Error {
  override readonly name = 'SimulationError';
  readonly code = 'simulationFailed';
  readonly seed: number;

  constructor(what: string, options: SimulateOptions, cause?: unknown) {
    const { setup, seeds: _, ...printable } = options;
    const call = setup === undefined ? print(printable) : print(printable).replace(/}$/, ', setup}');
    super(`${what}\nto reproduce: simulate(${call}, …)`, { cause });
    this.seed = options.seed;
  }
}

/**
 * Runs a test against simulated machines with faults, in virtual time, once for each seed. The machines run ordinary
 * Node programs and the real store; only time, randomness, the network and the members' disks are simulated. A seed that
 * fails is run again, so `program` must keep its state inside. Resolves with the last seed's result. With
 * `thorough` or `faultPoints`, a pass prints what it has tried, and what it has not tried.
 *
 * @throws SimulationError  if the program throws (its error is the `cause`) or does not finish, if a machine's program
 *   fails, or if any of them depends on the real world
 *
 * @example
 * ```ts
 * import { simulate } from 'coterie/testing';
 *
 * for (let seed = 1; seed <= 10; seed += 1) {
 *   await simulate({ seed }, async ({ connect }) => {
 *     await connect('service-1').put('greeting', 'hello');
 *   });
 * }
 * ```
 */
export async function simulate<R>(
  options: Partial<SimulateOptions>,
  program: (cluster: SimulatedCluster) => Promise<R>,
): Promise<R> {
  checkArguments(options, program);
  const stages = stagesOf(withStartAsText(options));
  const verdict = new Verdict(stages);
  const tracePath = options.trace === undefined ? undefined : givenPath(options.trace).path;
  const run = async (stage: Stage, seed: number): Promise<R | undefined> => {
    const seeded = { ...stage.options, seed };
    const { record, result } = await runReplaced(seeded, program, null);
    if (record.failure !== null) throw await errorOf(record, seeded, program, tracePath);
    verdict.addRun(record);
    if (tracePath !== undefined) await saveTrace(record, tracePath);
    if (stage.points !== null) {
      const runner = pointRunner(seeded, program, tracePath, verdict);
      await searchPoints(trackedOf(record), stage.points, verdict.points, runner);
    }
    return result;
  };
  const { seed: first = 1 } = options;
  let result: R | undefined;
  for (const stage of stages) {
    result = await run(stage, first);
    for (let index = 1; index < stage.seedCount; index += 1) result = await run(stage, first + index);
  }
  const line = verdict.describe();
  if (line !== null) console.log(`simulate: ${line}`);
  return result as R;
}

/** Runs a test once, with Node's built-in functions replaced by simulated ones. */
export const runReplaced: typeof runOnce = async (options, program, repetition) => {
  using _platform = replacePlatform((replacements) => {
    const get = () => {
      const running = currentProgram();
      return running && connectOf(running);
    };
    replacements.define(globalThis, SIMULATED_CONNECT, { get });
  });
  return await runOnce(options, program, repetition);
};

function pointRunner(
  options: SimulateOptions,
  program: TestFunction<unknown>,
  tracePath: string | undefined,
  verdict: Verdict,
): PointRunner {
  const run = async (point: FaultPoint): Promise<RunRecord> =>
    (await runReplaced(options, program, { faults: undefined, point })).record;
  return {
    observe: async (point) => trackedOf(await run(point)),
    async try(point) {
      const record = await run(point);
      if (record.failure !== null) throw await errorOf(record, options, program, tracePath, point);
      verdict.addRun(record);
      const tracked = trackedOf(record);
      if (tracked.hasReachedPoint) return { tracked, hasFaultStarted: hasFaultStarted(point, record) };
      const missing = printable(point.fault === 'wrongClock' ? `the start of ${point.machine}` : point.callText);
      const problem = `this test does not repeat: a later run of the same seed did not come to ${missing}`;
      throw new SimulationError(`seed ${options.seed}: ${problem}. Keep all state inside the test's function`, options);
    },
  };
}

function trackedOf({ tracked }: RunRecord): TrackedRun {
  assert(tracked !== null && tracked !== undefined, 'a run with faultPoints must track its calls');
  return tracked;
}

function hasFaultStarted({ fault }: FaultPoint, { events }: RunRecord): boolean {
  if (fault === 'wrongClock') return true;
  const struck = events.flatMap((event) =>
    event.type === 'fault' && 'point' in event.fault ? [event.fault.type] : [],
  );
  return fault === 'lateCall' || fault === 'overtakenCall' ? struck.includes('lateArrival') : struck.length > 0;
}

/**
 * Builds the error that explains a failed run. A run with a fault point is not shrunk, because the point's number would
 * then refer to a different call.
 */
async function errorOf(
  record: RunRecord,
  options: SimulateOptions,
  program: TestFunction<unknown>,
  tracePath: string | undefined,
  point?: FaultPoint,
): Promise<SimulationError> {
  const { failure } = record;
  assert(failure !== null, 'only a failed run has an error');
  const explanation = await explainFailure(record, {
    rerun: async (faults) => (await runReplaced(options, program, { faults, point })).record,
    shrinkRunsMax: options.shrink === false || point !== undefined ? 0 : SHRINK_RUNS_MAX,
    tracePath,
  });
  const headline = `seed ${options.seed}, after ${failure.atMs} ms: ${headlineOf(failure)}`;
  const note = options.faultPoints && point === undefined ? ['the test fails before any fault point is tried'] : [];
  const replay = point === undefined ? options : replayOptions(options, nameOf(point));
  return new SimulationError([headline, ...note, ...explanation].join('\n'), replay, failure.cause);
}

/**
 * Normalizes `startDate` to an ISO string, which can be pasted from a failure's message, and which the test cannot
 * mutate between runs.
 */
function withStartAsText(options: Partial<SimulateOptions>): Partial<SimulateOptions> {
  const { startDate } = options;
  return startDate === undefined ? options : { ...options, startDate: toDate(startDate, 'startDate').toISOString() };
}

function checkArguments(options: Partial<SimulateOptions>, program: unknown): void {
  if (options === undefined || typeof program !== 'function')
    throw new InvalidArgumentError('simulate() needs options and a function, as in simulate({}, async (cluster) => …)');
  checkOptions('simulate()', options, SIMULATE_OPTIONS);
  const { seeds = 1, members = 0, faultKinds = [], hosts = {}, faultsUntilMs, trace } = options;
  if (!Number.isInteger(seeds) || seeds < 1)
    throw new InvalidArgumentError(`seeds must be the number of seeds, at least 1: got ${describe(seeds)}`);
  if (!Number.isInteger(members) || members < 0)
    throw new InvalidArgumentError(`members must be a whole number, at least 0: got ${describe(members)}`);
  if (faultsUntilMs !== undefined && !(faultsUntilMs > 0 && Number.isFinite(faultsUntilMs))) {
    throw new InvalidArgumentError(
      `faultsUntilMs must be a finite number above 0: got ${describe(faultsUntilMs)}. For a run without faults, pass faults: [] and omit thorough`,
    );
  }
  if (trace === '') throw new InvalidArgumentError("trace must be the path of a file: got ''");
  if (Object.values(hosts).some((name) => typeof name !== 'string'))
    throw new InvalidArgumentError(`hosts must map host names to the names of machines: got ${describe(hosts)}`);
  if (!faultKinds.every((kind) => FAULT_KINDS.includes(kind)))
    throw new InvalidArgumentError(`faultKinds must be a list of ${FAULT_KINDS.join(', ')}: got ${print(faultKinds)}`);
}
