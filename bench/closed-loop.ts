import { ownCpuMicros } from '../test/support/process-usage.ts';
import { quantile } from '../test/support/quantile.ts';

/** Results of one closed-loop run. */
export interface Sample {
  readonly perSecond: number;
  readonly p50Us: number;
  readonly p99Us: number;
  readonly failures: number;
  /** Client CPU time per call. */
  readonly clientCpuUs: number;
  /** Server CPU time per call. */
  readonly serverCpuUs: number;
}

/** Warms up, then keeps `inFlight` calls in flight for `seconds` and measures each. */
export async function drive(
  call: () => Promise<unknown>,
  { inFlight, seconds, serverCpuUs }: { inFlight: number; seconds: number; serverCpuUs: () => Promise<number> },
): Promise<Sample> {
  await loop(call, inFlight, seconds / 4);
  const serverBefore = await serverCpuUs();
  const clientBefore = ownCpuMicros();
  const { latencies, failures, elapsedS } = await loop(call, inFlight, seconds);
  const clientUs = ownCpuMicros() - clientBefore;
  return {
    perSecond: (latencies.length - failures) / elapsedS,
    p50Us: 1000 * quantile(latencies, 0.5),
    p99Us: 1000 * quantile(latencies, 0.99),
    failures,
    clientCpuUs: clientUs / Math.max(1, latencies.length),
    serverCpuUs: ((await serverCpuUs()) - serverBefore) / Math.max(1, latencies.length),
  };
}

async function loop(call: () => Promise<unknown>, inFlight: number, seconds: number) {
  const latencies: number[] = [];
  let failures = 0;
  const began = performance.now();
  const until = began + seconds * 1000;
  const caller = async (): Promise<void> => {
    let from = performance.now();
    do {
      try {
        await call();
      } catch {
        failures += 1;
      }
      const now = performance.now();
      latencies.push(now - from);
      from = now;
    } while (from < until);
  };
  await Promise.all(Array.from({ length: inFlight }, caller));
  return { latencies, failures, elapsedS: (performance.now() - began) / 1000 };
}
