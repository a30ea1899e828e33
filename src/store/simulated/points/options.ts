/** Reads the option `faultPoints`. */
import { print } from '../../../kernel/data/print.ts';
import { FAULT_KINDS } from '../../../runtimes/sim/swarm.ts';
import { describe } from '../../client/kv/bytes.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { type OptionNames, warnOfUnknownOptions } from '../../client/kv/options/unknown-options.ts';
import type { SimulateOptions } from '../types.ts';
import type { PointFault } from './calls.ts';
import { faultsOfKinds, namesFault } from './choice.ts';

const RUNS_MAX = 200;

/** The kinds of fault that a test must ask for, each with an option of its own. */
const OPTIONAL_KINDS = [
  { option: 'lostCalls', name: 'lost calls', faults: ['lostCall'] },
  { option: 'pauses', name: 'pauses', faults: ['pauseBefore', 'pauseAfter'] },
  { option: 'lateCalls', name: 'late calls', faults: ['lateCall'] },
  { option: 'unansweredCalls', name: 'unanswered calls', faults: ['unansweredCall'] },
] as const;
const SWITCHES = ['allFaults' as const, ...OPTIONAL_KINDS.map(({ option }) => option)];

type PointOptions = Exclude<SimulateOptions['faultPoints'], boolean | undefined>;

const POINT_OPTIONS: OptionNames<PointOptions> = {
  allFaults: true,
  lostCalls: true,
  pauses: true,
  lateCalls: true,
  unansweredCalls: true,
  runsMax: true,
  only: true,
};

export interface PointSettings {
  readonly faults: readonly PointFault[];
  readonly allFaults: boolean;
  /** The names of the optional kinds of fault that are off. */
  readonly untried: readonly string[];
  readonly runsMax: number;
  readonly only: string | undefined;
}

/** Returns null if the option is off. */
export function pointSettingsOf({ faultPoints = false, faultKinds }: Partial<SimulateOptions>): PointSettings | null {
  if (faultPoints === false) return null;
  const given: PointOptions = faultPoints === true ? {} : faultPoints;
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw new InvalidArgumentError(
      `faultPoints must be true, false, or an object such as { allFaults: true }: got ${describe(faultPoints)}`,
    );
  }
  warnOfUnknownOptions('faultPoints', given, POINT_OPTIONS);
  const { allFaults = false, runsMax = RUNS_MAX, only } = given;
  for (const name of SWITCHES) {
    if (given[name] !== undefined && typeof given[name] !== 'boolean')
      throw new InvalidArgumentError(`faultPoints.${name} must be true or false: got ${describe(given[name])}`);
  }
  if (!(runsMax >= 1 && (Number.isInteger(runsMax) || runsMax === Number.POSITIVE_INFINITY)))
    throw new InvalidArgumentError(`faultPoints.runsMax must be a whole number, at least 1: got ${describe(runsMax)}`);
  if (only !== undefined && typeof only !== 'string') {
    throw new InvalidArgumentError(
      `faultPoints.only must be the name that a failure prints, such as "crash after call 3 of shop": got ${describe(only)}`,
    );
  }
  const isNamed = (fault: PointFault): boolean => only !== undefined && namesFault(only, fault);
  const chosen = OPTIONAL_KINDS.filter(({ option, faults }) => (given[option] ?? allFaults) || faults.some(isNamed));
  const faults = [...faultsOfKinds(faultKinds ?? FAULT_KINDS), ...chosen.flatMap((kind) => kind.faults)];
  if (faults.length === 0) {
    throw new InvalidArgumentError(
      `with faultPoints, faultKinds must include crashes, or partitions or drops for lost replies: got ${print(faultKinds)}`,
    );
  }
  const untried = OPTIONAL_KINDS.filter((kind) => !chosen.includes(kind)).map(({ name }) => name);
  return { faults, allFaults, untried, runsMax, only };
}

/** Returns the options that replay one point. They keep the kinds of fault that the test has turned on. */
export function replayOptions(options: SimulateOptions, only: string): SimulateOptions {
  const given = typeof options.faultPoints === 'object' ? options.faultPoints : {};
  const switches = SWITCHES.filter((name) => given[name] === true).map((name) => [name, true]);
  return { ...options, faultPoints: { ...Object.fromEntries(switches), only } };
}
