/**
 * Sends the transaction that several completions share. It may need a shard that is down, which must not block the
 * completions that do not need that shard. So it is never retried. If its response is lost or overdue, it is revoked,
 * which needs only the queue's shard.
 *
 * A response to the transaction or to its revocation decides the outcome, in any state. The other events are:
 *
 * | state       | timeout         | the response is lost   | the revocation fails   |
 * | ----------- | --------------- | ---------------------- | ---------------------- |
 * | sent        | revoke; overdue | revoke; lost           |                        |
 * | overdue     |                 | lost                   | irrevocable            |
 * | lost        |                 |                        | the outcome is unknown |
 * | irrevocable |                 | the outcome is unknown |                        |
 */
import type { Clock } from '../../../../client/kv/clock.ts';
import { isGuardFailure } from '../../../../client/kv/transact/commit-if.ts';
import { isOutcomeUnknown } from '../worker-errors.ts';
import type { EndingRequest } from './ending-request.ts';

/** Why a batch of job completions has not committed, and never will. */
export type BatchFailure =
  | { readonly cause: 'claimGone' }
  | { readonly cause: 'conflict'; readonly error: unknown }
  | { readonly cause: 'other' };

type SharedCommitState =
  | { readonly name: 'sent' | 'overdue' | 'lost' | 'settled' }
  | { readonly name: 'irrevocable'; readonly error: unknown };

export class SharedCommit {
  readonly #request: EndingRequest;
  readonly #onError: (error: unknown) => void;
  readonly #outcome: PromiseWithResolvers<true | BatchFailure> = Promise.withResolvers();
  #state: SharedCommitState = { name: 'sent' };

  /** @param onError  called with the error of a transaction that was not executed, even after its revocation */
  constructor(request: EndingRequest, onError: (error: unknown) => void) {
    this.#request = request;
    this.#onError = onError;
  }

  /**
   * Sends the transaction, and resolves with true if it committed, or else with the reason.
   * @throws UnknownOutcomeError if neither the transaction nor its revocation gets a response
   */
  run(clock: Clock, timeoutMs: number): Promise<true | BatchFailure> {
    // Route the timeout through a promise, whose callback runs in the caller's async context, unlike that of a
    // simulated timer.
    const timeout = Promise.withResolvers<void>();
    const stopTimer = clock.after(timeoutMs, timeout.resolve);
    void timeout.promise.then(() => this.#onTimeout());
    void this.#send().finally(stopTimer);
    return this.#outcome.promise;
  }

  async #send(): Promise<void> {
    try {
      const { succeeded } = await this.#request.sendOnce();
      // A failed compare means that a claim is gone, unless a revocation was sent, which also makes the compare fail.
      this.#onAnswer(succeeded || { cause: this.#state.name === 'sent' ? 'claimGone' : 'other' });
    } catch (error) {
      if (isOutcomeUnknown(error)) return this.#onAnswerLost();
      this.#onError(error);
      this.#onAnswer(isGuardFailure(error) ? { cause: 'conflict', error } : { cause: 'other' });
    }
  }

  #onAnswer(outcome: true | BatchFailure): void {
    // Release the receipt key only if no revocation was sent, because a revocation may still write it.
    if (this.#state.name === 'sent') this.#request.releaseReceipt();
    this.#resolve(outcome);
  }

  #onTimeout(): void {
    if (this.#state.name === 'sent') this.#revoke('overdue');
  }

  #onAnswerLost(): void {
    if (this.#state.name === 'sent') this.#revoke('lost');
    else if (this.#state.name === 'overdue') this.#state = { name: 'lost' };
    else if (this.#state.name === 'irrevocable') this.#reject(this.#state.error);
  }

  #revoke(nextState: 'overdue' | 'lost'): void {
    this.#state = { name: nextState };
    this.#request.revoke().then(
      (hasCommitted) => this.#onRevocationAnswered(hasCommitted),
      (error) => this.#onRevocationFailed(error),
    );
  }

  #onRevocationAnswered(hasCommitted: boolean): void {
    this.#request.releaseReceipt();
    this.#resolve(hasCommitted || { cause: 'other' });
  }

  #onRevocationFailed(error: unknown): void {
    if (this.#state.name === 'overdue') this.#state = { name: 'irrevocable', error };
    else if (this.#state.name === 'lost') this.#reject(error);
  }

  /** Settles the commit. Calls after the first have no effect on the outcome. */
  #resolve(outcome: true | BatchFailure): void {
    this.#state = { name: 'settled' };
    this.#outcome.resolve(outcome);
  }

  #reject(error: unknown): void {
    this.#state = { name: 'settled' };
    this.#outcome.reject(error);
  }
}
