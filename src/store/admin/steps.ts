import { setTimeout } from 'node:timers/promises';
import { decode } from '../../kernel/data/decode.ts';
import { encode } from '../../kernel/data/encode.ts';
import type { Schema } from '../../kernel/data/schema.ts';
import type { Method } from '../api/codec.ts';
import type { Step } from '../api/shards_pb.ts';
import { RejectedError, type RemoteBackend } from '../client/backends/remote.ts';
import { UnavailableError, UnknownOutcomeError } from '../client/kv/errors.ts';
import { AdminError } from './errors.ts';

/** Timeout of one attempt at a step. It is longer than the member's own, so that the member's error arrives. */
export const STEP_TIMEOUT_MS = 20_000;
const RETRY_FOR_MS = 60_000;
const RETRY_PAUSE_MS = 200;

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

export function isTemporary(error: unknown): error is UnavailableError | UnknownOutcomeError {
  return error instanceof UnavailableError || error instanceof UnknownOutcomeError;
}

/** Repeats an idempotent step for up to a minute while the store is unavailable. */
export async function withRetries<Reply>(attempt: () => Promise<Reply>): Promise<Reply> {
  const deadlineMs = performance.now() + RETRY_FOR_MS;
  for (; ; await setTimeout(RETRY_PAUSE_MS)) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTemporary(error) || performance.now() > deadlineMs) throw error;
    }
  }
}
