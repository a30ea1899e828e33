/**
 * Encodes in gRPC trailers how a call failed and whether it had an effect, so that clients need not parse the status
 * text.
 */
import { StoreErrorCode, type StoreRefusal } from '../command_pb.ts';

/** How a call failed, and so whether it had an effect. `why` is a message for the user. */
export type CallFailure =
  | { readonly type: 'refused'; readonly refusal: StoreRefusal }
  /** A membership change was rejected, and the membership is unchanged. */
  | { readonly type: 'rejected'; readonly why: string }
  | { readonly type: 'answerGone'; readonly revision: number; readonly why: string }
  | {
      readonly type: 'notExecuted';
      readonly why: string;
      readonly isUnknownMethod?: true;
      /** The member has no leader, and its own copy of the users, which may be outdated, gave this auth error. */
      readonly unconfirmed?: StoreErrorCode;
      /**
       * Set if the member has isolated itself and rejects calls immediately, which it does only while the others have a
       * quorum.
       */
      readonly isCutOff?: true;
    }
  | {
      readonly type: 'unknown';
      readonly why: string;
      /** A proxy says that it has no route for the method. */
      readonly isUnknownMethod?: true;
    };

const OUTCOME = 'coterie-outcome';
const CODE = 'coterie-code';
const REVISION = 'coterie-revision';
const CUT_OFF = 'coterie-cut-off';
/**
 * The trailer that carries the failure's explanation. Its value is base64, as gRPC requires for a name that ends in
 * `-bin`.
 */
const WHY = 'coterie-why-bin';
/** Maximum size of the explanation in a trailer. gRPC clients limit the total size of trailers, often to 8 KiB. */
const WHY_BYTES_MAX = 1_024;

export function toTrailers(failure: CallFailure): (readonly [name: string, value: string])[] {
  const outcome = [OUTCOME, failure.type] as const;
  if (failure.type === 'refused') return [outcome, [CODE, failure.refusal.code]];
  const why = [WHY, Buffer.from(failure.why).subarray(0, WHY_BYTES_MAX).toString('base64')] as const;
  if (failure.type === 'notExecuted' && failure.unconfirmed) return [outcome, why, [CODE, failure.unconfirmed]];
  if (failure.type === 'notExecuted' && failure.isCutOff) return [outcome, why, [CUT_OFF, 'true']];
  return failure.type === 'answerGone' ? [outcome, why, [REVISION, String(failure.revision)]] : [outcome, why];
}

/**
 * Decodes how a call failed from its gRPC trailers. Returns null if they are absent, or name a kind of failure that
 * this version does not know.
 * @param trailer  returns the decoded value of a trailer
 * @param details  the gRPC status text, used as the error message if the store refused the request
 */
export function fromTrailers(trailer: (name: string) => string | undefined, details: string): CallFailure | null {
  const type = trailer(OUTCOME);
  const why = trailer(WHY) ?? details;
  const code = StoreErrorCode.find((known) => known === trailer(CODE));
  switch (type) {
    case 'refused':
      return code === undefined ? null : { type, refusal: { type, code, message: details } };
    case 'notExecuted':
      if (trailer(CUT_OFF) !== undefined) return { type, why, isCutOff: true };
      return { type, why, ...(code !== undefined && { unconfirmed: code }) };
    case 'answerGone': {
      const revision = Number(trailer(REVISION));
      return Number.isSafeInteger(revision) ? { type, revision, why } : null;
    }
    case 'rejected':
    case 'unknown':
      return { type, why };
    default:
      return null;
  }
}
