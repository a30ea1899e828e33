/** Returns the quantile for `share` (0 to 1), or NaN for no values. */
export function quantile(values: ArrayLike<number>, share: number): number {
  const index = Math.min(Math.floor(share * values.length), values.length - 1);
  return Float64Array.from(values).sort()[index] ?? Number.NaN;
}

export function median(values: ArrayLike<number>): number {
  return quantile(values, 0.5);
}
