import { onAbort } from '../../api/calls/abort.ts';
import { blocks } from '../../api/calls/blocker.ts';
import { ShardUnavailableError } from '../../api/calls/errors.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import type { Blocker } from '../../api/shard.ts';
import { isStaleRead } from '../../machine/validate.ts';
import type { Clock } from '../kv/clock.ts';

/** Interval at which one waiting call is sent, to find out whether its group is back. */
const TRIAL_INTERVAL_MS = 100;
/**
 * Minimum remaining timeout for a call to be sent as a trial. With less, the rejection might arrive too late, and a
 * write would then fail with `unknownOutcome`.
 */
const TRIAL_MS_MIN = 500;
/** An outage is presumed over if no member has reported it for this time. */
const REPORT_TTL_MS = 1_000;

interface WaitingCall {
  readonly deadlineMs: number;
  readonly resume: (isTrial: boolean) => void;
  readonly fail: (error: Error) => void;
}

/** A group that is down, and the calls that wait for it. */
export interface Outage {
  readonly name: string;
  /** Whether this outage blocks stale reads. They are tracked separately, because they need only one replica. */
  readonly isOfStaleReads: boolean;
  blocker: Blocker;
  reportedAtMs: number;
  readonly calls: Set<WaitingCall>;
  stopTimer: () => void;
}

/**
 * A circuit breaker per group of a sharded store. While a group is down, the calls that need it wait here, where they
 * use no flow-control window, no sequence number and no memory on a member. None of them has been executed. One call at
 * a time is sent as a trial, and all resume when a trial succeeds.
 */
export class BlockedCalls {
  readonly #clock: Clock;
  readonly #outages = new Map<string, Outage>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the outage of a shard that owns one of the request's keys, or null if none is known. */
  find(request: StoreRequest): Outage | null {
    if (this.#outages.size === 0) return null;
    for (const outage of this.#outages.values())
      if (outage.isOfStaleReads === isStaleRead(request) && blocks(outage.blocker, request)) return outage;
    return null;
  }

  /** Records that a member has rejected the request because of `blocker`, and returns the outage. */
  report(blocker: Blocker, request: StoreRequest): Outage {
    const isOfStaleReads = isStaleRead(request);
    const name = [blocker.group, blocker.isBehindLock, isOfStaleReads].join();
    const reportedAtMs = this.#clock.now();
    const known = this.#outages.get(name);
    if (known !== undefined) return Object.assign(known, { blocker, reportedAtMs });
    const outage: Outage = { name, isOfStaleReads, blocker, reportedAtMs, calls: new Set(), stopTimer: () => {} };
    this.#outages.set(name, outage);
    this.#schedule(outage);
    return outage;
  }

  /**
   * Resolves when the call should be sent again: with true if it is a trial, and with false if the outage seems over.
   * @throws ShardUnavailableError  at the deadline
   */
  wait(outage: Outage, deadlineMs: number, signal: AbortSignal | undefined): Promise<boolean> {
    signal?.throwIfAborted();
    if (this.#outages.get(outage.name) !== outage) return Promise.resolve(false);
    const { promise, resolve, reject } = Promise.withResolvers<boolean>();
    const call = { deadlineMs, resume: resolve, fail: reject };
    outage.calls.add(call);
    if (signal === undefined) return promise;
    const stopListening = onAbort(signal, () => {
      outage.calls.delete(call);
      reject(signal.reason);
    });
    return promise.finally(stopListening);
  }

  /** Resumes all calls that wait for the outage. */
  end(outage: Outage): void {
    if (this.#outages.get(outage.name) !== outage) return;
    this.#outages.delete(outage.name);
    outage.stopTimer();
    for (const { resume } of outage.calls) resume(false);
  }

  endAll(): void {
    for (const outage of this.#outages.values()) this.end(outage);
  }

  #schedule(outage: Outage): void {
    outage.stopTimer = this.#clock.after(TRIAL_INTERVAL_MS, () => this.#onTimer(outage));
  }

  #onTimer(outage: Outage): void {
    const nowMs = this.#clock.now();
    const { calls } = outage;
    const isOver = calls.size === 0 || nowMs - outage.reportedAtMs >= REPORT_TTL_MS;
    for (const call of calls) {
      if (call.deadlineMs > nowMs) continue;
      calls.delete(call);
      call.fail(new ShardUnavailableError(outage.blocker));
    }
    if (isOver) return this.end(outage);
    const trial = calls.values().find(({ deadlineMs }) => deadlineMs - nowMs >= TRIAL_MS_MIN);
    if (trial !== undefined) {
      calls.delete(trial);
      trial.resume(true);
    }
    this.#schedule(outage);
  }
}
