/** The part of admission that only peers of 0.5 and earlier need. */
import { FIRST_FORMAT } from '../../../../kernel/format-gates.ts';

/**
 * Returns whether a peer that reads this format forgets a loss of data after 64 starts of the member. Its acceptance
 * then does not show that the data is back.
 */
export function forgetsLostData(format: number): boolean {
  return format < FIRST_FORMAT.confirmedHandshakes;
}
