import { renewed } from '../../../kernel/data/renewed.ts';
import { until } from '../../api/calls/retry.ts';
import { status } from '../../api/status-codes.ts';
import type { Environment } from '../environment.ts';
import { Failure } from './failure.ts';

/** A little more than the default request timeout of 5 s, within which a member responds to every unary call. */
const DRAIN_TIMEOUT_MS = 5_500;
const DRAIN_POLL_MS = 5;
const CLOSED = 'the member was closed';
const STOPPED = new Failure(status.UNAVAILABLE, 'etcdserver: server stopped', {
  type: 'unknown',
  why: CLOSED,
});

export interface InFlightCall {
  /** See `Caller.waitsForLeader`. */
  readonly waitsForLeader?: boolean;
  /** Ends the call with a failure and aborts its handler, unless it has already ended. */
  fail(failure: Failure): void;
}

/** The calls that have started and not yet ended. A graceful shutdown waits for them. */
export class InFlightCalls implements Iterable<InFlightCall> {
  #calls = new Map<InFlightCall, null>();
  #started = 0;

  get size(): number {
    return this.#calls.size;
  }

  add(call: InFlightCall): void {
    this.#started += 1;
    this.#calls = renewed(this.#calls, this.#started).set(call, null);
  }

  /** Returns whether the call was in flight. */
  delete(call: InFlightCall): boolean {
    return this.#calls.delete(call);
  }

  [Symbol.iterator](): Iterator<InFlightCall> {
    return this.#calls.keys();
  }

  /** Waits for all calls to end. Those still running after the timeout fail with an unknown outcome. */
  async drain(environment: Environment): Promise<void> {
    const polling = { intervalMs: DRAIN_POLL_MS, timeoutMs: DRAIN_TIMEOUT_MS };
    if (await until(environment, () => this.size === 0, polling)) return;
    for (const call of [...this]) call.fail(STOPPED);
  }
}
