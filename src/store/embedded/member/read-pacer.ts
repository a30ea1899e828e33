/**
 * Keeps embedded reads from starving the event loop. Such a read settles in microtasks, so a loop of awaited reads
 * would block timers, sockets and writes. Once reads have used up a time slice, their responses therefore wait for the
 * next turn of the event loop.
 *
 * Under fake timers, a test relies on all work being done before the next fake timer fires, however slow the machine
 * is. So there, only a long run of consecutive reads yields: one without a write, in which no fake time passes.
 */
import { fakeNow, nextRealTurn, realNow } from '../../../runtimes/host/time.ts';

const SLICE_MS = 3;
export const CONSECUTIVE_READS_MIN = 100;

interface Slice {
  readonly endMs: number;
  readonly nextTurn: Promise<void>;
}

interface ReadRun {
  readonly fakeTimeMs: number;
  /** Number of consecutive reads. Concurrent reads count as one. */
  length: number;
  isReading: boolean;
}

export class ReadPacer {
  /** The current time slice. Null before the first read in this turn of the event loop. */
  #slice: Slice | null = null;
  /** The current run of consecutive reads, tracked only under fake timers. Null after a write. */
  #run: ReadRun | null = null;

  onWrite(): void {
    this.#run = null;
  }

  /** Delays only the response, so that requests are still executed in the order of their calls. */
  pace<T>(response: Promise<T>): Promise<T> {
    const fakeTimeMs = fakeNow();
    if (fakeTimeMs !== null && this.#extendRun(response, fakeTimeMs) < CONSECUTIVE_READS_MIN) return response;
    const nowMs = realNow();
    this.#slice ??= this.#startSlice(nowMs);
    const { endMs, nextTurn } = this.#slice;
    return nowMs < endMs ? response : response.finally(() => nextTurn);
  }

  #startSlice(nowMs: number): Slice {
    const nextTurn = nextRealTurn().then(() => {
      this.#slice = null;
    });
    return { endMs: nowMs + SLICE_MS, nextTurn };
  }

  /** Counts a read towards the current run of consecutive reads, and returns the run's length. */
  #extendRun(response: Promise<unknown>, fakeTimeMs: number): number {
    if (this.#run?.fakeTimeMs !== fakeTimeMs) this.#run = { fakeTimeMs, length: 0, isReading: false };
    const run = this.#run;
    if (run.isReading) return run.length;
    const onSettled = (): void => {
      run.isReading = false;
    };
    run.isReading = true;
    run.length += 1;
    response.then(onSettled, onSettled);
    return run.length;
  }
}
