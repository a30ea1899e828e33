import { isBrandedError } from '../../../kernel/error-brand.ts';
import type { CertificateError } from '../../../runtimes/host/tls/certificates.ts';
import type {
  AnswerGoneError,
  ClosedError,
  ConditionFailedError,
  CronError,
  DirectoryError,
  ErrorCode,
  IndexError,
  InUseError,
  InvalidArgumentError,
  InvalidValueError,
  JobError,
  LeaseLostError,
  MemberError,
  MigrationError,
  NonRetryableError,
  OutOfBoundsError,
  PurgeError,
  RefusedError,
  TooManyWatchesError,
  UnavailableError,
  UnknownOutcomeError,
} from './errors.ts';

/** An error of this package with one of the codes: the class that has the code, or `Error` if that class is not exported. */
export type CoterieError<Code extends ErrorCode = ErrorCode> = Code extends unknown
  ? (
        | AnswerGoneError
        | CertificateError
        | ClosedError
        | MigrationError
        | ConditionFailedError
        | CronError
        | DirectoryError
        | IndexError
        | InUseError
        | InvalidArgumentError
        | InvalidValueError
        | JobError
        | LeaseLostError
        | MemberError
        | NonRetryableError
        | OutOfBoundsError
        | PurgeError
        | RefusedError
        | TooManyWatchesError
        | UnavailableError
        | UnknownOutcomeError extends infer Class
        ? Class extends { readonly code: infer Codes }
          ? Code extends Codes
            ? Class
            : never
          : never
        : never
    ) extends infer Found
    ? ([Found] extends [never] ? Error : Found) & { readonly code: Code }
    : never
  : never;

/**
 * Whether `error` is an error of this package with one of `codes`, or with any code if none is given. It narrows the
 * type to the class that has the code. Unlike `instanceof`, it works across copies of the package and across realms.
 *
 * @example
 * ```ts
 * import { isCoterieError, open } from 'coterie';
 *
 * await using store = await open(':memory:');
 * try {
 *   await store.queue('mail').result('welcome-ada');
 * } catch (error) {
 *   if (!isCoterieError(error, 'jobFailed', 'jobNotFound')) throw error;
 *   console.log(error.jobId); // welcome-ada
 * }
 * ```
 */
export function isCoterieError(error: unknown): error is CoterieError;
export function isCoterieError<Code extends ErrorCode>(
  error: unknown,
  ...codes: readonly Code[]
): error is CoterieError<Code>;
export function isCoterieError(error: unknown, ...codes: readonly string[]): boolean {
  return isBrandedError(error) && (codes.length === 0 || codes.includes(error.code));
}
