/** All durations are in milliseconds of the node's own clock. */
export interface Timing {
  readonly heartbeatMs: number;
  /** A leader asks for a lease of this length, or longer while answers are slow; never for more than 1,000. */
  readonly leaseMs: number;
  /** A follower that hears no leader for this long, and up to half as long again, asks to lead. It widens by itself. */
  readonly electionMs: number;
  /** Unanswered questions are asked again after this. */
  readonly retryMs: number;
  /** No clock runs faster or slower than real time by more than this fraction: leases stand on it. */
  readonly driftMax: number;
}

export interface Limits {
  readonly batchBytesMax: number;
  /** So many slots at most are proposed and not yet chosen. */
  readonly pipelineSlotsMax: number;
  /** Beyond so many bytes that are proposed and not yet chosen, no more are. */
  readonly pipelineBytesMax: number;
  /** Commands that wait for a place in the pipeline take so much at most: more are refused as overload. */
  readonly queueBytesMax: number;
  /** One message of votes, values or snapshot rows takes about so much at most. */
  readonly pageBytesMax: number;
  /** Storage is flushed, and the log before it dropped, after so much log or so much time. */
  readonly flushBytes: number;
  readonly flushMs: number;
  /** So much of the log stays in memory below the low-water mark: a replica a little behind needs no snapshot. */
  readonly retainedBytes: number;
  /** A session that is silent for longer goes. Clients of request-reply use none that was idle for half as long by default. */
  readonly sessionTtlMs: number;
  /** There are so many sessions at most, and what they remember of commands takes so much: the most silent go first. */
  readonly sessionsMax: number;
  readonly outcomeBytesMax: number;

  /** Smallest batch that is packed into bytes. Fewer commands gain nothing by it. */
  readonly packedCommandsMin?: number;
  /** Read index requests that a follower keeps waiting for. It forgets older ones, whose clients have retried by then. */
  readonly pendingReadIndexesMax?: number;
  /** Row keys that one request for a part of a snapshot lists for comparison. */
  readonly comparedRowsMax?: number;
  /** Snapshot pages sent for one request: between busy machines a round trip takes longer than a page. */
  readonly pagesPerFetch?: number;
  /** Bytes of votes that a checkpoint of the write-ahead log may always rewrite, however little it frees. */
  readonly checkpointBytesFree?: number;
  /** Bytes of log that a replica of a quiescent group keeps in memory. */
  readonly quiescentLogBytes?: number;
}

/**
 * No lease is longer, however a member is or was configured, so an acceptor need not remember over a crash what it granted.
 * A message that names no length means this one. It must never be lowered.
 */
export const LEASE_MS_MAX = 1_000;

export const DEFAULT_TIMING: Timing = {
  heartbeatMs: 50,
  leaseMs: 250,
  electionMs: 250,
  retryMs: 250,
  driftMax: 0.01,
};

/** The share of a lease that its holder may count on, when its own clock runs slow and the grantor's fast. */
export function driftFactor({ driftMax }: Pick<Timing, 'driftMax'>): number {
  return (1 - driftMax) / (1 + driftMax);
}

export const DEFAULT_LIMITS: Required<Limits> = {
  batchBytesMax: 1 << 20,
  pipelineSlotsMax: 16,
  pipelineBytesMax: 4 << 20,
  queueBytesMax: 64 << 20,
  pageBytesMax: 1 << 20,
  flushBytes: 32 << 20,
  flushMs: 10_000,
  retainedBytes: 64 << 20,
  sessionTtlMs: 60_000,
  sessionsMax: 10_000,
  outcomeBytesMax: 16 << 20,
  packedCommandsMin: 8,
  pendingReadIndexesMax: 1_000,
  comparedRowsMax: 4_096,
  pagesPerFetch: 4,
  checkpointBytesFree: 64 << 10,
  quiescentLogBytes: 16 << 10,
};
