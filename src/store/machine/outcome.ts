/**
 * An outcome is the few numbers that a session stores about an executed command, from which the response can be rebuilt.
 *
 *   refused      [-1, index of the error code]
 *   increment    [revision, high 32 bits of the new value, low 32 bits]
 *   operation    [revision, number of writes, branches taken and keys deleted…], see `ResponseBuilder`
 *   all others   [revision]
 */
import type { Outcome } from '../../replication/state-machine.ts';
import { StoreErrorCode, type StoreRefusal, type StoreRequest, type StoreResponse } from '../api/command_pb.ts';
import type { Operation } from '../api/kv_pb.ts';
import { refuse } from '../api/refusal.ts';
import { grantedTtlSeconds } from './lease/leases.ts';

/**
 * The command was executed at `revision`, but its response can no longer be built, usually because the history that the
 * response needs has been compacted.
 */
export interface AnswerGone {
  readonly type: 'answerGone';
  readonly revision: number;
}

/**
 * Placeholder for a response that is too large to build in one step. The member that received the request builds it
 * from its own copy of the store, with `StoreMachine.buildResponse`.
 */
export interface Unfinished {
  readonly type: 'unfinished';
  readonly outcome: Outcome;
}

/** The final result of a request. */
export type StoreResult = StoreResponse | AnswerGone;

const REFUSED = -1;
const HIGH_UNIT = 2n ** 32n;

export function refusedOutcome(code: StoreErrorCode): Outcome {
  return [REFUSED, StoreErrorCode.indexOf(code)];
}

export function incrementOutcome(revision: number, value: bigint): Outcome {
  return [revision, Number(value >> 32n), Number(BigInt.asUintN(32, value))];
}

/** Returns the error that an outcome records, or null if the command succeeded. */
export function refusalIn(outcome: Outcome): StoreRefusal | null {
  return outcome[0] === REFUSED ? refuse(StoreErrorCode[outcome[1] ?? 0] ?? 'malformedRequest') : null;
}

/**
 * Builds the response to a request that reads no keys, from the numbers in `outcome`. Numbers missing from `outcome`
 * default to 0: a faulty client can reuse a sequence number, which pairs its request with the stored result of another
 * command.
 */
export function responseFromOutcome(request: Exclude<StoreRequest, Operation>, outcome: Outcome): StoreResponse {
  const [revision = 0, high = 0, low = 0] = outcome;
  switch (request.type) {
    case 'auth':
    case 'compact':
    case 'setAlarm':
    case 'leaseRevoke':
      return { type: request.type, revision };
    case 'increment':
      return { type: 'increment', revision, value: BigInt(high) * HIGH_UNIT + BigInt(low) };
    case 'leaseGrant':
      return { type: 'leaseGrant', revision, id: request.id, ttlSeconds: grantedTtlSeconds(request), error: '' };
    default:
      return refuse('malformedRequest'); // lease queries never go through the log
  }
}

/** Returns whether building the response requires reading keys from the store, beyond the numbers in the `Outcome`. */
export function readsKeys(request: StoreRequest): boolean {
  if (request.type === 'put' || request.type === 'delete') return request.previous;
  if (request.type === 'txn') return request.success.some(readsKeys) || request.failure.some(readsKeys);
  return request.type === 'range';
}
