/** A cost that a test has measured, such as messages per operation. */
export interface Measurement {
  readonly value: number;
  readonly limit: number;
}

/** Keeps, for each cost, the measurement that is highest relative to its limit. */
export function keepHighest(measurements: Map<string, Measurement>, what: string, next: Measurement): void {
  const highest = measurements.get(what);
  if (highest === undefined || next.value - next.limit > highest.value - highest.limit) measurements.set(what, next);
}

export function describeMeasurement(what: string, { value, limit }: Measurement): string {
  const rounded = (number: number): string => number.toLocaleString('en-US', { maximumFractionDigits: 1 });
  return `${what}: ${rounded(value)}, ${value > limit ? 'but' : 'and'} the limit is ${rounded(limit)}`;
}

/** Formats a deadline as handouts do. */
export function seconds(ms: number): string {
  return `${ms / 1_000} ${ms === 1_000 ? 'second' : 'seconds'}`;
}
