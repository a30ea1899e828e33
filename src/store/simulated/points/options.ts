/** Reads the option `faultPoints`. */
import { print } from '../../../kernel/data/print.ts';
import { FAULT_KINDS } from '../../../runtimes/sim/swarm.ts';
import { describe } from '../../client/kv/bytes.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { warnOfUnknownOptions } from '../../client/kv/options/unknown-options.ts';
import type { SimulateOptions } from '../types.ts';
import type { PointFault } from './calls.ts';
import { faultsOfKinds, namesLostCall } from './choice.ts';

const RUNS_MAX = 200;

export interface PointSettings {
  readonly faults: readonly PointFault[];
  readonly runsMax: number;
  readonly only: string | undefined;
}

/** Returns null if the option is off. */
export function pointSettingsOf({ faultPoints = false, faultKinds }: Partial<SimulateOptions>): PointSettings | null {
  if (faultPoints === false) return null;
  const given = faultPoints === true ? {} : faultPoints;
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw new InvalidArgumentError(
      `faultPoints must be true, false, or an object such as { lostCalls: true }: got ${describe(faultPoints)}`,
    );
  }
  warnOfUnknownOptions('faultPoints', given, { lostCalls: true, runsMax: true, only: true });
  const { lostCalls = false, runsMax = RUNS_MAX, only } = given;
  if (typeof lostCalls !== 'boolean')
    throw new InvalidArgumentError(`faultPoints.lostCalls must be true or false: got ${describe(lostCalls)}`);
  if (!(runsMax >= 1 && (Number.isInteger(runsMax) || runsMax === Number.POSITIVE_INFINITY)))
    throw new InvalidArgumentError(`faultPoints.runsMax must be a whole number, at least 1: got ${describe(runsMax)}`);
  if (only !== undefined && typeof only !== 'string') {
    throw new InvalidArgumentError(
      `faultPoints.only must be the name that a failure prints, such as "crash after call 3 of shop": got ${describe(only)}`,
    );
  }
  const faults = faultsOfKinds(faultKinds ?? FAULT_KINDS);
  if (lostCalls || (only !== undefined && namesLostCall(only))) faults.push('lostCall');
  if (faults.length === 0) {
    throw new InvalidArgumentError(
      `with faultPoints, faultKinds must include crashes, or partitions or drops for lost replies: got ${print(faultKinds)}`,
    );
  }
  return { faults, runsMax, only };
}
