/**
 * Fits the CPU model to this machine. The estimated costs keep their proportions, and are multiplied by one factor: the
 * geometric mean of real by simulated CPU time. One factor cannot match every figure, so the rest is the model's error.
 */
import { ESTIMATED_COSTS, scaledCosts } from '../../test/service-levels/cpu.ts';
import type { Load, Point } from './load.ts';
import { measureReal, type RealPoint } from './real.ts';
import { simulate } from './simulated.ts';

export interface Comparison {
  readonly real: RealPoint;
  /** With the calibrated costs. */
  readonly simulated: Point;
}

export interface Calibration {
  readonly factor: number;
  readonly comparisons: readonly Comparison[];
}

/** Real processes need a long warm-up for the JIT compiler, and a measurement that includes flushes. */
const REAL_WARM_UP_ORDERS = 10_000;
const REAL_ORDERS = 5_000;

/** @param effort  factor for the length of the real runs */
export async function calibrate(loads: readonly Load[], effort: number): Promise<Calibration> {
  const length = {
    warmUpOperations: Math.ceil(effort * REAL_WARM_UP_ORDERS),
    operations: Math.ceil(effort * REAL_ORDERS),
  };
  const measured = new Map<Load, RealPoint>();
  for (const load of loads) measured.set(load, await measureReal({ ...load, ...length }));
  let product = 1;
  for (const [load, real] of measured) product *= real.cpuUs / (await simulate(load, ESTIMATED_COSTS)).cpuUs;
  const factor = product ** (1 / loads.length);
  const comparisons: Comparison[] = [];
  for (const [load, real] of measured) comparisons.push({ real, simulated: await simulate(load, scaledCosts(factor)) });
  return { factor, comparisons };
}
