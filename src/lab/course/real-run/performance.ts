import type { RunRecord } from './driver.ts';

/** What the clients saw while they were kept busy, including the time of the kills. */
export interface Performance {
  readonly operations: number;
  readonly seconds: number;
  readonly operationsPerSecond: number;
  readonly latencyMs: { readonly median: number; readonly p99: number; readonly max: number };
}

/** Counts the operations that were sent under load. Returns null if none of them has completed. */
export function performanceOf({ operations, loaded }: Pick<RunRecord, 'operations' | 'loaded'>): Performance | null {
  if (loaded === null) return null;
  const latencies: number[] = [];
  // The period includes the wait for the last replies.
  let endMs = loaded.untilMs;
  for (const { invokeAt, completeAt } of operations) {
    if (completeAt === null || invokeAt < loaded.fromMs || invokeAt >= loaded.untilMs) continue;
    latencies.push(completeAt - invokeAt);
    endMs = Math.max(endMs, completeAt);
  }
  if (latencies.length === 0) return null;
  latencies.sort((a, b) => a - b);
  const percentile = (share: number): number => latencies[Math.ceil(share * latencies.length) - 1] ?? Number.NaN;
  const seconds = (endMs - loaded.fromMs) / 1_000;
  return {
    operations: latencies.length,
    seconds,
    operationsPerSecond: latencies.length / seconds,
    latencyMs: { median: percentile(0.5), p99: percentile(0.99), max: percentile(1) },
  };
}
