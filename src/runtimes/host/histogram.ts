/** Counts durations by the first bound, in seconds, that they do not exceed. */
export class Histogram {
  readonly bounds: readonly number[];
  /** The last one counts what exceeds all bounds. */
  readonly counts: number[];
  sumSeconds = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = Array.from({ length: bounds.length + 1 }, () => 0);
  }

  static doubling(firstSeconds: number, length: number): Histogram {
    return new Histogram(Array.from({ length }, (_, index) => firstSeconds * 2 ** index));
  }

  observe(ms: number): void {
    const seconds = ms / 1_000;
    let index = 0;
    while (seconds > (this.bounds[index] ?? seconds)) index += 1;
    this.counts[index] = (this.counts[index] ?? 0) + 1;
    this.sumSeconds += seconds;
  }
}
