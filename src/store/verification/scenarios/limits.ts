/**
 * Draws the store's size and time thresholds per seed, as FoundationDB's simulator does with its knobs. With the defaults, a
 * run of a few keys never splits a command, a page or a batch, so most of the code for large data would not run.
 */
import type { Random } from '../../../kernel/random.ts';
import { DEFAULT_LIMITS, type Limits, type Timing } from '../../../replication/options.ts';
import { DEFAULT_STORE_LIMITS, type StoreLimits } from '../../machine/limits.ts';
import { DEFAULT_SHARDING_LIMITS, type ShardingLimits } from '../../sharding/limits.ts';

export type AllLimits = Required<Limits> & StoreLimits & ShardingLimits;

export const ALL_DEFAULT_LIMITS: AllLimits = { ...DEFAULT_LIMITS, ...DEFAULT_STORE_LIMITS, ...DEFAULT_SHARDING_LIMITS };

/** Limits that have no effect, but that the scenario files of earlier releases may set. */
export const RETIRED_LIMITS = { indexUnsavedRowsMax: 0 };

/** Candidate values for each limit. A new limit is a compile error until it has candidates. */
type Choices<T> = { readonly [Name in keyof T]: readonly number[] };

const REPLICATION_CHOICES: Choices<Required<Limits>> = {
  batchBytesMax: [1, 600, 1_500],
  pipelineSlotsMax: [1, 2, 4],
  pipelineBytesMax: [1, 2_000],
  queueBytesMax: [1_000, 20_000],
  pageBytesMax: [200, 700, 1_500],
  flushBytes: [500, 8_000],
  flushMs: [200, 700],
  retainedBytes: [2_000, 4_000],
  sessionTtlMs: [3_000, 15_000],
  sessionsMax: [6, 8],
  outcomeBytesMax: [500, 4_000],
  packedCommandsMin: [1, 2],
  pendingReadIndexesMax: [2, 8],
  comparedRowsMax: [4, 32],
  pagesPerFetch: [1, 2, 16],
  checkpointBytesFree: [0, 500],
  quiescentLogBytes: [0, 500],
};

const STORE_CHOICES: Choices<StoreLimits> = {
  longCommandSteps: [1, 2],
  keysPerStep: [1, 1, 2, 3],
  writeRowsPerStep: [3, 20],
  readRowsPerStep: [1, 3],
  readBytesPerStep: [1, 50],
  sweepRowsPerCommand: [1, 2],
  sweepRowsPerStep: [8, 30],
  sweepPauseMs: [1, 50],
  sweepBytesPerRow: [16, 64],
  indexNodeEntriesMax: [8, 12],
  indexCacheNodes: [4, 16],
  indexSaveNodesPerStep: [2, 4],
  indexClearNodesPerStep: [1, 3],
  indexBuildRowsPerStep: [2, 7],
  leaseChecksPerStep: [1, 2],
  leaseExpiriesPerStep: [1, 2],
  leaseFirstCheckpointMs: [0, 100],
  leaseRenewedCheckpointMs: [100, 200],
  leaseClockIntervalMs: [100, 300],
  deadlineClockIntervalMs: [100, 300],
  watchEventsMax: [1, 4],
  watchBytesMax: [1, 100],
};

const SHARDING_CHOICES: Choices<ShardingLimits> = {
  pageRowsMax: [4, 12],
  historyPageBytesMax: [200, 500],
  rangePageBytesMax: [1, 50],
  parallelPagesMax: [1, 2],
  parallelCommandsMax: [1, 2],
  recoveryTimeoutMs: [200, 500],
  preparedBytesMax: [1, 200],
  leaseKeyLocksMax: [0, 1],
  deleteKeysMax: [1, 2],
  leaseBatchSizeMax: [1, 2],
  leaseBatchesMax: [1],
  deduplicationBytesMax: [500, 4_000],
  deduplicationTtlMs: [100, 1_000],
  splitPassesMax: [1, 2],
  purgePauseMs: [1, 50],
  compactionGraceMs: [0, 200],
  revisionBlockMin: [4, 50],
  passiveLearnersMin: [1, 2],
};

/** Limits that must be positive, because with 0 the store would do no work per step and never finish. */
export const POSITIVE_LIMITS: readonly (keyof AllLimits)[] = [
  'pageBytesMax',
  'pagesPerFetch',
  'pageRowsMax',
  'parallelPagesMax',
  'parallelCommandsMax',
  'recoveryTimeoutMs',
  'revisionBlockMin',
  'keysPerStep',
  'writeRowsPerStep',
  'readRowsPerStep',
  'sweepRowsPerStep',
  'sweepBytesPerRow',
  'indexSaveNodesPerStep',
  'indexBuildRowsPerStep',
  'leaseChecksPerStep',
  'leaseExpiriesPerStep',
];

/** `driftMax` is excluded because it is an assumption about clocks, not a tunable. */
const TIMING_CHOICES: Choices<Omit<Timing, 'driftMax'>> = {
  heartbeatMs: [25, 80],
  leaseMs: [20, 100, 1_000],
  electionMs: [120, 500],
  retryMs: [50, 120],
};

/**
 * Each seed picks one of these as the fraction of limits to randomize, so that small and default values get combined.
 */
const CHANGED_SHARES = [0.4, 0.7, 0.9];
const CHANGED_TIMING_SHARE = 0.25;

/** Returns the limits that this seed changes. Each has its own random stream, so adding a limit does not redraw the others. */
export function drawLimits(random: Random, isSharded: boolean): Partial<AllLimits> {
  const choices = { ...REPLICATION_CHOICES, ...STORE_CHOICES, ...(isSharded && SHARDING_CHOICES) };
  return drawSome(choices, random.pick(CHANGED_SHARES), random);
}

export function drawTiming(random: Random): Partial<Timing> {
  return drawSome(TIMING_CHOICES, CHANGED_TIMING_SHARE, random);
}

function drawSome(
  choices: Readonly<Record<string, readonly number[]>>,
  share: number,
  random: Random,
): Record<string, number> {
  const drawn: Record<string, number> = {};
  for (const [name, values] of Object.entries(choices)) {
    const own = random.fork(name);
    if (own.chance(share)) drawn[name] = own.pick(values);
  }
  return drawn;
}
