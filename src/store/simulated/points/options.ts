/** Reads the option `faultPoints`. */

import { print } from '../../../kernel/data/print.ts';
import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { FAULT_KINDS, type FaultKind } from '../../../runtimes/sim/swarm.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';
import type { SimulateOptions } from '../types.ts';
import type { PointFault } from './calls.ts';
import { faultsOfKinds, namesFault } from './choice.ts';

const CALL_RUNS_MAX = 200;
/**
 * Limit on extra runs for overtaken calls, as a fraction of `CALL_RUNS_MAX`, or of the other runs with `allFaults`.
 * Does not apply if the test sets `overtakenCalls: true`.
 */
const ADDED_SHARE = 0.5;

/**
 * The opt-in kinds of fault point, each with its own option. `thorough` enables those that resemble one of the test's
 * `faultKinds`.
 */
const OPTIONAL_KINDS = [
  { option: 'lostCalls', faults: ['lostCall'], resembles: ['partitions', 'drops'] },
  { option: 'pauses', faults: ['pauseBefore', 'pauseAfter'], resembles: ['pauses'] },
  { option: 'lateCalls', faults: ['lateCall'], resembles: ['partitions', 'drops', 'delays'] },
  { option: 'unansweredCalls', faults: ['unansweredCall'], resembles: ['partitions', 'drops'] },
  { option: 'overtakenCalls', faults: ['overtakenCall'], resembles: ['partitions', 'drops', 'delays'] },
  { option: 'wrongClocks', faults: ['wrongClock'], resembles: ['clocks'] },
] as const;
const SWITCHES = ['allFaults' as const, ...OPTIONAL_KINDS.map(({ option }) => option)];

type KindOption = (typeof OPTIONAL_KINDS)[number]['option'];
type PointOptions = Exclude<SimulateOptions['faultPoints'], boolean | undefined>;

const POINT_OPTIONS: OptionTypes<PointOptions> = {
  allFaults: 'boolean',
  lostCalls: 'boolean',
  pauses: 'boolean',
  lateCalls: 'boolean',
  unansweredCalls: 'boolean',
  overtakenCalls: 'boolean',
  wrongClocks: 'boolean',
  runsMax: 'number',
  only: 'string',
};

export interface PointSettings {
  readonly faults: readonly PointFault[];
  readonly allFaults: boolean;
  /**
   * Maximum number of runs with a fault for one seed. `callRunsMax` is how many of them may go to faults at the listed
   * calls.
   */
  readonly runsMax: number;
  readonly callRunsMax: number;
  /** Maximum number of runs with an overtaken call, given the number of runs spent on the listed calls. */
  readonly overtakenRunsMax: (callRunCount: number) => number;
  readonly only: string | undefined;
}

/**
 * Resolves the option `faultPoints`. Returns null if it is off, or if `thorough` turns it on but `faultKinds` excludes
 * all its faults.
 */
export function pointSettingsOf(options: Partial<SimulateOptions>): PointSettings | null {
  const { thorough = false, faultPoints = thorough, faultKinds } = options;
  if (faultPoints === false) return null;
  const given: PointOptions = faultPoints === true ? {} : faultPoints;
  checkOptions('"faultPoints"', given, POINT_OPTIONS);
  const { allFaults = thorough, runsMax = CALL_RUNS_MAX, only } = given;
  if (!(runsMax >= 1 && (Number.isInteger(runsMax) || runsMax === Number.POSITIVE_INFINITY)))
    throw new InvalidArgumentError(`faultPoints.runsMax must be a whole number, at least 1: got ${describe(runsMax)}`);
  const isOn = switchesOf(given, defaultsOf(allFaults, options));
  const chosen = OPTIONAL_KINDS.filter(({ option }) => isOn[option]);
  const faults = [...faultsOfKinds(faultKinds ?? FAULT_KINDS), ...chosen.flatMap((kind) => kind.faults)];
  if (faults.length === 0) {
    if (options.faultPoints === undefined) return null;
    throw new InvalidArgumentError(
      `with faultPoints, faultKinds must include crashes, or partitions or drops for lost replies: got ${print(faultKinds)}`,
    );
  }
  return {
    faults,
    allFaults,
    runsMax: given.runsMax ?? (1 + ADDED_SHARE) * CALL_RUNS_MAX,
    callRunsMax: runsMax,
    overtakenRunsMax(callRunCount) {
      if (given.overtakenCalls === true) return Number.POSITIVE_INFINITY;
      return Math.floor(ADDED_SHARE * (allFaults ? callRunCount : CALL_RUNS_MAX));
    },
    only,
  };
}

/** Returns the options that are on unless the test turns them off. */
function defaultsOf(allFaults: boolean, { thorough = false, faultKinds }: Partial<SimulateOptions>): KindOption[] {
  const kinds: readonly FaultKind[] = faultKinds ?? FAULT_KINDS;
  return OPTIONAL_KINDS.filter(({ option, resembles }) => {
    const isAskedFor = option === 'wrongClocks' ? thorough : allFaults;
    return isAskedFor && (!thorough || resembles.some((kind) => kinds.includes(kind)));
  }).map(({ option }) => option);
}

/**
 * Decides which optional kinds of fault are enabled, applying the defaults. The kind that `only` names is always
 * enabled.
 */
function switchesOf(given: PointOptions, defaults: readonly KindOption[]): Record<KindOption, boolean> {
  if (given.overtakenCalls === true && given.lateCalls === false) {
    throw new InvalidArgumentError(
      'faultPoints.overtakenCalls needs the runs of the late calls: remove lateCalls: false',
    );
  }
  const { only = '' } = given;
  const named = OPTIONAL_KINDS.find(({ faults }) => faults.some((fault) => namesFault(only, fault)));
  const options: PointOptions = { ...given, ...(named && { [named.option]: true }) };
  const isOn = (option: KindOption): boolean => options[option] ?? defaults.includes(option);
  const lateCalls = options.overtakenCalls === true || isOn('lateCalls');
  return {
    lostCalls: isOn('lostCalls'),
    pauses: isOn('pauses'),
    lateCalls,
    unansweredCalls: isOn('unansweredCalls'),
    overtakenCalls: options.overtakenCalls ?? lateCalls,
    wrongClocks: isOn('wrongClocks'),
  };
}

/** Returns the options that replay one point. They keep the kinds of fault that the test has turned on. */
export function replayOptions(options: SimulateOptions, only: string): SimulateOptions {
  const given = typeof options.faultPoints === 'object' ? options.faultPoints : {};
  const switches = SWITCHES.filter((name) => given[name] === true).map((name) => [name, true]);
  return { ...options, faultPoints: { ...Object.fromEntries(switches), only } };
}
