import { decode } from '../../../kernel/data/decode.ts';
import { encode } from '../../../kernel/data/encode.ts';
import type { Outcome } from '../../../replication/state-machine.ts';

/**
 * Serializes a 0.1 state machine's reply into an `Outcome` (an array of numbers), one number per byte. The session
 * table answers retries from stored `Outcome`s and cannot hold a reply in any other form.
 */
export function outcomeOf(reply: unknown): Outcome {
  return Array.from(encode(reply));
}

export function replyOf(outcome: Outcome): unknown {
  return decode(Uint8Array.from(outcome));
}
