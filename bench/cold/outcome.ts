/** Times a scenario. One that fails or runs out of time is a result, and the next scenario still runs. */
import { figure } from '../markdown.ts';
import type { Cgroups } from './cgroups.ts';

export interface Outcome {
  readonly seconds: number;
  /** By all the scenario's processes. */
  readonly readBytes: number;
  /** Why the work did not finish, or null. */
  readonly failure: string | null;
}

/** Work that runs out of time goes on until the caller ends its processes. */
export async function timed(
  limitMs: number,
  cgroups: readonly Cgroups[],
  work: () => Promise<unknown>,
): Promise<Outcome> {
  const readBytes = (): number => cgroups.reduce((sum, each) => sum + each.readBytes, 0);
  const bytesBefore = readBytes();
  const startMs = performance.now();
  const { promise, resolve } = Promise.withResolvers<string | null>();
  const timer = setTimeout(resolve, limitMs, 'time limit');
  work().then(
    () => resolve(null),
    (error) => resolve(`FAILED: ${String(error).split('\n')[0]}`),
  );
  const failure = await promise;
  clearTimeout(timer);
  return {
    seconds: (performance.now() - startMs) / 1_000,
    readBytes: readBytes() - bytesBefore,
    failure: cgroups.some((each) => each.hasRunOutOfMemory) ? 'FAILED: out of memory' : failure,
  };
}

export function secondsCell({ seconds, failure }: Outcome): string {
  const text = seconds < 10 ? figure(seconds) : seconds.toFixed(1);
  return failure === null ? text : `${text} (${failure})`;
}
