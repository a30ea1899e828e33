/** Classifies the refusals of membership changes. On the wire they are only text, in every release. */

/** Text by which a leader marks a rejected membership change as retryable. */
const ASK_AGAIN = 'ask again';
export const NO_ANSWER = 'no leader answered in time';
export const UNCONFIRMED_REMOVAL = 'was removed, but too few of the remaining members have confirmed it';

/**
 * - `retryable`: the leader cannot make the change now. An earlier attempt may still take effect.
 * - `timedOut`: the change may have taken effect, or still may.
 * - `rejected`: the change is invalid or unsafe, and was not made.
 */
type RefusalCode = 'retryable' | 'timedOut' | 'rejected';

export function refusalCode(refusal: string): RefusalCode {
  if (refusal.includes(ASK_AGAIN)) return 'retryable';
  return refusal.includes(NO_ANSWER) || refusal.includes(UNCONFIRMED_REMOVAL) ? 'timedOut' : 'rejected';
}
