/**
 * Sends the transaction that several completions share. It may need a shard that is down, which must not hold up the
 * completions that do not need that shard. So it is never repeated. If its answer is lost or overdue, it is revoked, which
 * needs only the queue's shard.
 *
 * An answer to the transaction or to its revocation decides the outcome, in any state. The other events are:
 *
 * | state       | timeout         | the answer is lost     | the revocation fails   |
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

/** Why a batch of endings has not committed, and never will. */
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
   * Resolves with true if the transaction has committed.
   * @throws UnknownOutcomeError if neither the transaction nor its revocation is answered
   */
  run(clock: Clock, timeoutMs: number): Promise<true | BatchFailure> {
    // Unlike the callback of a simulated timer, that of a promise runs in the caller's async context.
    const timeout = Promise.withResolvers<void>();
    const stopTimer = clock.after(timeoutMs, timeout.resolve);
    void timeout.promise.then(() => this.#onTimeout());
    void this.#send().finally(stopTimer);
    return this.#outcome.promise;
  }

  async #send(): Promise<void> {
    try {
      const { succeeded } = await this.#request.sendOnce();
      // After a revocation the claims may all be there, but the transaction has failed as well.
      this.#onAnswer(succeeded || { cause: this.#state.name === 'sent' ? 'claimGone' : 'other' });
    } catch (error) {
      if (isOutcomeUnknown(error)) return this.#onAnswerLost();
      this.#onError(error);
      this.#onAnswer(isGuardFailure(error) ? { cause: 'conflict', error } : { cause: 'other' });
    }
  }

  #onAnswer(outcome: true | BatchFailure): void {
    // In the other states the receipt's key belongs to the revocation, which may still write it.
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

  /** Only the first outcome counts. */
  #resolve(outcome: true | BatchFailure): void {
    this.#state = { name: 'settled' };
    this.#outcome.resolve(outcome);
  }

  #reject(error: unknown): void {
    this.#state = { name: 'settled' };
    this.#outcome.reject(error);
  }
}
