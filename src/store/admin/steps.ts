import { setTimeout } from 'node:timers/promises';
import { decode } from '../../kernel/data/decode.ts';
import { encode } from '../../kernel/data/encode.ts';
import type { Schema } from '../../kernel/data/schema.ts';
import { retry } from '../api/calls/retry.ts';
import type { Method } from '../api/codec.ts';
import type { Step } from '../api/shards_pb.ts';
import { RejectedError, type RemoteBackend } from '../client/backends/remote.ts';
import { isUnavailableOrUnknown } from '../client/kv/errors.ts';
import { AdminError } from './errors.ts';

/**
 * Timeout of one attempt at a step. It exceeds the member's own timeout, so that the member's error reaches the client.
 */
export const STEP_TIMEOUT_MS = 20_000;
const STEP_RETRIES = { intervalMs: 200, timeoutMs: 60_000, isRetryable: isUnavailableOrUnknown };

/** Sends one step of a restore or a disaster recovery, once. The step's type determines `Reply`. */
export async function sendStep<Request, Reply>(
  backend: RemoteBackend,
  method: Method<Step, Step>,
  schema: Schema<Request>,
  step: Request,
): Promise<Reply> {
  try {
    const { body } = await backend.request(method, { body: encode(schema.save(step)) }, false);
    return decode(body) as Reply;
  } catch (error) {
    throw error instanceof RejectedError ? new AdminError(error.message, { cause: error }) : error;
  }
}

/** Repeats an idempotent step for up to a minute while the store is unavailable. */
export function retryStep<Reply>(attempt: () => Promise<Reply>): Promise<Reply> {
  return retry({ sleep: setTimeout, realNow: () => performance.now() }, attempt, STEP_RETRIES);
}
