import { isBrandedError } from '../../../kernel/error-brand.ts';
import type { CertificateError } from '../../../runtimes/host/tls/certificates.ts';
import type {
  AnswerGoneError,
  ClosedError,
  CronError,
  DirectoryError,
  ErrorCode,
  InUseError,
  InvalidArgumentError,
  InvalidValueError,
  JobError,
  LeaseLostError,
  MemberError,
  NonRetryableError,
  RefusedError,
  UnavailableError,
  UnknownOutcomeError,
} from './errors.ts';

type PublicError =
  | AnswerGoneError
  | CertificateError
  | ClosedError
  | CronError
  | DirectoryError
  | InUseError
  | InvalidArgumentError
  | InvalidValueError
  | JobError
  | LeaseLostError
  | MemberError
  | NonRetryableError
  | RefusedError
  | UnavailableError
  | UnknownOutcomeError;

type ClassWithCode<Code, Class extends PublicError = PublicError> = Class extends unknown
  ? Code extends Class['code']
    ? Class
    : never
  : never;

/** The error for each of the codes. A code without an exported class has a plain `Error`. */
type ErrorWithCode<Code extends ErrorCode> = Code extends PublicError['code']
  ? ClassWithCode<Code> & { readonly code: Code }
  : Error & { readonly code: Code };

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
export function isCoterieError(error: unknown): error is ErrorWithCode<ErrorCode>;
export function isCoterieError<Code extends ErrorCode>(
  error: unknown,
  ...codes: readonly Code[]
): error is ErrorWithCode<Code>;
export function isCoterieError(error: unknown, ...codes: readonly string[]): boolean {
  return isBrandedError(error) && (codes.length === 0 || codes.includes(error.code));
}
