/** Reads the option `thorough`, and splits a test into the stages that its options ask for. */
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { type PointSettings, pointSettingsOf } from './points/options.ts';
import type { SimulateOptions } from './types.ts';

const DEFAULT_SEED_COUNT = 50;

/** Consecutive seeds with the same options. */
export interface Stage {
  /**
   * The stage's options. Together with a seed they are printed to replay a failure, so they alone must determine a run.
   */
  readonly options: Partial<SimulateOptions>;
  readonly seedCount: number;
  /** Null if the stage tries no fault points. */
  readonly points: PointSettings | null;
}

/** Returns at least one stage. With `thorough`, the fault points of the first seed come before the random faults. */
export function stagesOf(options: Partial<SimulateOptions>): Stage[] {
  checkThorough(options);
  const points = pointSettingsOf(options);
  const defaultCount = options.seed === undefined ? DEFAULT_SEED_COUNT : 1;
  if (options.thorough !== true) {
    const { seeds = points === null ? defaultCount : 1 } = options;
    return [{ options, seedCount: seeds, points }];
  }
  const { seeds = defaultCount, faultPoints = true } = options;
  const random = { options: { ...options, faultPoints: false }, seedCount: seeds, points: null };
  if (points === null) return [random];
  const search = { options: { ...options, faultPoints }, seedCount: 1, points };
  return points.only === undefined ? [search, random] : [search];
}

function checkThorough({ thorough = false, faults, faultKinds }: Partial<SimulateOptions>): void {
  if (thorough && (faultKinds ?? faults)?.length === 0) {
    const option = faultKinds === undefined ? 'faults' : 'faultKinds';
    throw new InvalidArgumentError(`thorough injects faults, but ${option}: [] asks for none: remove one of the two`);
  }
}
