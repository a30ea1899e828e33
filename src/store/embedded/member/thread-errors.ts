import { isError } from '../../../kernel/realms.ts';
import { ShardUnavailableError, ShardUnknownOutcomeError } from '../../api/calls/errors.ts';
import { StoreErrorCode } from '../../api/command_pb.ts';
import type { Blocker } from '../../api/shard.ts';
import {
  AnswerGoneError,
  DirectoryError,
  InvalidArgumentError,
  RefusedError,
  UnavailableError,
  UnknownOutcomeError,
} from '../../client/kv/errors.ts';

/** An error in a form that survives `postMessage`, which drops an Error's class and custom fields. */
export interface SerializedError {
  readonly code: string;
  readonly message: string;
  readonly why: string;
  readonly revision: number;
  readonly blocker?: Blocker | undefined;
}

export function serializeError(error: unknown): SerializedError {
  const fields: Partial<SerializedError> = isError(error) ? error : { message: String(error) };
  const { code = 'failed', message = '', why = message, revision = 0, blocker } = fields;
  return { code, message, why, revision, blocker };
}

export function deserializeError({ code, message, why, revision, blocker }: SerializedError): Error {
  switch (code) {
    case 'unavailable':
      return blocker === undefined ? new UnavailableError(message, { why }) : new ShardUnavailableError(blocker);
    case 'unknownOutcome':
      return blocker === undefined ? new UnknownOutcomeError(why) : new ShardUnknownOutcomeError(blocker);
    case 'answerGone':
      return new AnswerGoneError(revision, why);
    case 'directoryUnusable':
      return new DirectoryError(code, message);
    case 'invalidArgument':
      return new InvalidArgumentError(message);
    default: {
      const refusal = StoreErrorCode.find((known) => known === code);
      return refusal === undefined ? Object.assign(new Error(message), { code }) : new RefusedError(refusal, message);
    }
  }
}
