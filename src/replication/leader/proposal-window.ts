/**
 * Keeps a shard's proposals from queueing on slow links. Its replies to routers, its node's queries to the sequencer and
 * the heartbeats of other groups would wait behind them, and the links would then run empty until new commands came.
 *
 * The window (`flow-control/send-window.ts`) applies only while heartbeats are slow too. They need no disk, and a slow disk is best
 * served by large batches.
 */
import { SendWindow } from '../flow-control/send-window.ts';
import type { Replica } from '../replica.ts';
import type { Term } from './leader.ts';

const WINDOW = { queueingMs: 100, doublingMsMax: 250, rebaseMs: 2_000 };
/** Minimum size of a proposal that counts against the window. */
const COUNTED_BYTES_MIN = 4 << 10;
/** Number of proposals always allowed in flight, so that one is transmitted while the vote for another returns. */
const PROPOSALS_MIN = 2;
const BATCH_BYTES_MIN = 32 << 10;
/** Heartbeats count as slow if no quorum has acknowledged any of the last `SLOW_BEATS` heartbeats. */
const SLOW_BEATS = 2;

export function createProposalWindow(): SendWindow {
  return new SendWindow(WINDOW);
}

/** Adds a proposal to the window and returns its sequence number there, or null if the window does not count it. */
export function enterWindow({ window }: Term, bytes: number, nowMs: number): number | null {
  return window === null || bytes < COUNTED_BYTES_MIN ? null : window.enter(bytes, nowMs);
}

/** Returns the size limit of the next batch, or 0 if it must wait until a proposal is chosen. */
export function nextBatchBytesMax({ window, pace, queueBytes }: Term, nowMs: number, replica: Replica): number {
  const { leader, learner, limits, timing } = replica;
  if (window === null || queueBytes < COUNTED_BYTES_MIN) return limits.batchBytesMax;
  const sinceMs = nowMs - SLOW_BEATS * (timing.heartbeatMs + pace.extraMs);
  if (leader.isAcknowledged(learner.membership, ({ sentAtMs }) => sentAtMs >= sinceMs)) return limits.batchBytesMax;
  if (window.flights.size >= PROPOSALS_MIN && window.bytes > window.limitBytes()) return 0;
  return Math.min(limits.batchBytesMax, Math.max(BATCH_BYTES_MIN, window.limitBytes() / PROPOSALS_MIN));
}
