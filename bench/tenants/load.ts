import { setTimeout } from 'node:timers/promises';

export interface Sample {
  readonly seconds: number;
  readonly latenciesMs: readonly number[];
}

/**
 * Starts writes at a fixed rate while `step` runs, whether or not earlier ones have ended. A latency counts from when its
 * write was due, so it includes a stall of this process.
 */
export async function writeDuring(
  step: () => Promise<unknown>,
  perSecond: number,
  write: () => Promise<void>,
): Promise<Sample> {
  const startMs = performance.now();
  const latenciesMs: Promise<number>[] = [];
  let isRunning = true;
  const arrive = async (): Promise<void> => {
    while (isRunning) {
      const dueMs = startMs + (1_000 * latenciesMs.length) / perSecond;
      const earlyMs = dueMs - performance.now();
      if (earlyMs > 0) await setTimeout(earlyMs);
      else latenciesMs.push(write().then(() => performance.now() - dueMs));
    }
  };
  const stop = (): void => {
    isRunning = false;
  };
  await Promise.all([arrive(), step().finally(stop)]);
  return { seconds: (performance.now() - startMs) / 1_000, latenciesMs: await Promise.all(latenciesMs) };
}
