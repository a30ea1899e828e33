import { logarithm } from '../../kernel/logarithm.ts';

/** The Chebyshev fit of erfc from "Numerical Recipes", highest power first. Its relative error is about 1e-7. */
const COEFFICIENTS = [
  0.17087277, -0.82215223, 1.48851587, -1.13520398, 0.27886807, -0.18628806, 0.09678418, 0.37409196, 1.00002368,
  -1.26551223,
];

/** Returns -log10 of the probability that a normal variable exceeds its mean by `deviations` ≥ 0 standard deviations. */
export function phiOf(deviations: number): number {
  const x = deviations / Math.SQRT2;
  const t = 1 / (1 + x / 2);
  const polynomial = COEFFICIENTS.reduce((sum, coefficient) => sum * t + coefficient, 0);
  return (x * x - polynomial - logarithm(t / 2)) / Math.LN10;
}

/** The inverse of `phiOf`, by bisection. */
export function deviationsAt(phi: number): number {
  let low = 0;
  for (let width = 32; width > 1e-9; width /= 2) low += phiOf(low + width) < phi ? width : 0;
  return low;
}
