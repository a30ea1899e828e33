import { ANY_DURATION, readDuration, SECOND_MS } from '../../../kernel/duration.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { positive } from '../../client/kv/operations.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';

const FORMS = "'all', a duration with a unit, such as '7d', or { revisions: N } or { seconds: N }";

/** Validates the `keepHistory` option of `open()`. */
export function toRetentionPolicy(given: string | RetentionPolicy | undefined): RetentionPolicy | undefined {
  if (given === undefined || given === 'all') return given;
  // Reject a bare number, which could mean revisions, as on the command line, or milliseconds, as in other options.
  if (typeof given === 'string' && !/^\s*\d+\s*$/.test(given)) {
    return { seconds: readDuration(given, 'keepHistory', ANY_DURATION, InvalidArgumentError) / SECOND_MS };
  }
  if (typeof given !== 'object' || given === null) {
    throw new InvalidArgumentError(`keepHistory must be ${FORMS}: got ${describe(given)}`);
  }
  checkOptions('"keepHistory"', given, { revisions: 'number', seconds: 'number' });
  const { revisions, seconds }: { revisions?: number; seconds?: number } = given;
  if (revisions === undefined) {
    if (seconds !== undefined) return { seconds: positive(seconds, 'keepHistory.seconds') };
    throw new InvalidArgumentError(`keepHistory must be ${FORMS}: got an object with neither field`);
  }
  if (seconds !== undefined) {
    throw new InvalidArgumentError(
      'keepHistory takes only one of "revisions" and "seconds", as each could discard history that the other keeps: remove one',
    );
  }
  return { revisions: positive(revisions, 'keepHistory.revisions') };
}
