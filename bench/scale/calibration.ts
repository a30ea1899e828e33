/**
 * Continues a measured curve in the simulator. The estimated CPU costs keep their proportions, and are multiplied by the
 * one factor with which the simulator has the rate of the largest real cluster. The smaller clusters show the model's error.
 */
import assert from 'node:assert/strict';
import type { Point } from './load.ts';
import { simulate } from './simulated.ts';

export interface Extrapolation {
  readonly costFactor: number;
  readonly comparisons: readonly { readonly real: Point; readonly simulated: Point }[];
  /** The sizes beyond the measured ones. */
  readonly points: readonly Point[];
}

/** @param measured  one load on sharded stores, in ascending order of nodes */
export async function extrapolate(measured: readonly Point[], sizes: readonly number[]): Promise<Extrapolation> {
  const largest = measured.at(-1);
  assert(largest !== undefined, 'a calibration needs a measured point');
  const estimated = await simulate(largest, largest.layout.nodes, 1);
  const costFactor = estimated.perSecond / largest.perSecond;
  const comparisons = [];
  for (const real of measured)
    comparisons.push({ real, simulated: await simulate(real, real.layout.nodes, costFactor) });
  const points = [];
  for (const nodes of sizes) points.push(await simulate(largest, nodes, costFactor));
  return { costFactor, comparisons, points };
}
