/**
 * Fits the CPU model to this machine. The estimated costs keep their proportions, and are multiplied by the ratio of
 * real to simulated CPU time on the busiest member, which limits the throughput. One group and shards each have their
 * own factor, because the estimates err in favour of shards. The other figures show the model's remaining error.
 */
import assert from 'node:assert/strict';
import { ESTIMATED_COSTS, scaledCosts } from '../../test/support/simulated-cpu.ts';
import type { Load, Point } from './load.ts';
import { measureReal, type RealPoint } from './real.ts';
import { simulate } from './simulated.ts';

export interface Comparison {
  readonly real: RealPoint;
  /** With the calibrated costs. */
  readonly simulated: Point;
}

export interface Factors {
  readonly oneGroup: number;
  readonly sharded: number;
}

export interface Calibration {
  readonly factors: Factors;
  readonly comparisons: readonly Comparison[];
}

/** Real processes need a long warm-up for the JIT compiler, and a measurement that includes flushes. */
const REAL_WARM_UP_ORDERS = 10_000;
const REAL_ORDERS = 5_000;

/**
 * @param loads  that of one group, and then that of shards. A single load serves for both
 * @param effort  factor for the length of the real runs
 */
export async function calibrate(loads: readonly Load[], effort: number): Promise<Calibration> {
  const length = {
    warmUpOperations: Math.ceil(effort * REAL_WARM_UP_ORDERS),
    operations: Math.ceil(effort * REAL_ORDERS),
  };
  const measured = new Map<Load, RealPoint>();
  for (const load of loads) measured.set(load, await measureReal({ ...load, ...length }));
  const factors: number[] = [];
  const comparisons: Comparison[] = [];
  for (const [load, real] of measured) {
    const estimated = await simulate(load, ESTIMATED_COSTS);
    // Rounded as it is printed, so that `--factor` repeats the curve exactly.
    const factor = Number((real.busiestCpuUs / estimated.busiestCpuUs).toPrecision(3));
    factors.push(factor);
    comparisons.push({ real, simulated: await simulate(load, scaledCosts(factor)) });
  }
  return { factors: factorsOf(factors), comparisons };
}

export function factorsOf([oneGroup, sharded]: readonly number[]): Factors {
  assert(oneGroup !== undefined, 'there must be a factor');
  return { oneGroup, sharded: sharded ?? oneGroup };
}
