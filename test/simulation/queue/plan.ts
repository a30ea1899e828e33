/**
 * The random configuration of a run, drawn from its seed. Each seed disables some features, so that the others interact
 * more often.
 */

import type { QueueOptions } from '../../../src/exports/coterie.ts';
import type { Random } from '../../../src/kernel/random.ts';
import { LIMITS } from '../../../src/store/recipes/queue/limits.ts';
import { DEAD_LETTERS } from './history.ts';
import { PLACEMENTS, type Placement, REQUEST_FAULTS } from './request-faults.ts';

const CALLS = [
  ...['add', 'adds', 'addMany', 'cancel', 'replace', 'retry', 'discard', 'drain'],
  ...['get', 'result', 'counts', 'list', 'pause'],
] as const;
export type CallKind = (typeof CALLS)[number] | 'transact';

/** The ways in which a handler can end an attempt. */
const ACTIONS = ['return', 'done', 'doneWith', 'throw', 'throwFinal', 'release', 'retryAfter', 'hang'] as const;
export type Action = (typeof ACTIONS)[number];

export interface Plan {
  readonly members: number;
  /** Whether the simulator also injects its random faults of machines, disks and links. */
  readonly hasMachineFaults: boolean;
  readonly requestFaults: readonly (typeof REQUEST_FAULTS)[number][];
  readonly requestFaultShare: number;
  readonly placement: Placement;
  readonly compacts: boolean;
  readonly fillsQuota: boolean;
  readonly closesWorkers: boolean;
  /** Each machine's wall clock is wrong by up to this much. */
  readonly skewMs: number;
  readonly options: QueueOptions & { readonly attempts: number };
  readonly limits: typeof LIMITS;
  readonly ttlSeconds: number;
  /** The concurrency of each machine with workers. */
  readonly workers: readonly number[];
  /** A machine divides its concurrency among up to this many workers, which share their watches. */
  readonly workersPerMachine: number;
  readonly producers: number;
  /** Number of job ids in use at a time. */
  readonly ids: number;
  /** Number of jobs that are added before the first call. */
  readonly backlog: number;
  readonly groups: readonly string[];
  readonly calls: readonly CallKind[];
  readonly callGapMs: number;
  /** Whether a client without request faults keeps cancelling jobs and adding them again. */
  readonly replacesJobs: boolean;
  readonly replacedStates: readonly ('active' | 'waiting')[];
  readonly actions: readonly Action[];
  readonly handlerMs: number;
  /** Whether the running handlers of a worker end at the same moment, so that it works in batches. */
  readonly endsTogether: boolean;
  readonly batchCompletions: boolean;
  /** Share of the jobs whose handler crashes its machine in every attempt. */
  readonly crashShare: number;
  /** Share of the values, results and progress reports that are close to their size limit. */
  readonly largeShare: number;
}

/**
 * Draws a run's plan. Seeds with an even number also cancel and move jobs in transactions. That choice uses no random
 * number, so an odd seed that finds a rare bug stays valid.
 */
export function drawPlan(random: Random, seed: number): Plan {
  const transactions: CallKind[] = seed % 2 === 0 ? ['transact', 'transact', 'transact'] : [];
  const some = <T>(items: readonly T[]): T[] => items.filter(() => random.chance(0.65));
  return {
    members: random.pick([1, 1, 1, 3]),
    hasMachineFaults: random.chance(0.4),
    requestFaults: some(REQUEST_FAULTS),
    requestFaultShare: random.pick([0.02, 0.1, 0.3]),
    compacts: random.chance(0.5),
    fillsQuota: random.chance(0.35),
    closesWorkers: random.chance(0.4),
    skewMs: random.pick([0, 300, 5_000]),
    options: {
      attempts: random.pick([1, 2, 3]),
      backoffMs: random.pick([0, 50, 500]),
      backoffMaxMs: 1_000,
      backoffJitter: random.pick([0, 0.5]),
      groupConcurrency: random.pick([1, 1, 2, 3]),
      ...(random.chance(0.5) && { deadLetter: DEAD_LETTERS }),
      ...(random.chance(0.3) && { timeoutMs: 1_000 }),
      ...(random.chance(0.3) && { keepResultsMs: 1_800_000 }),
      ...(random.chance(0.15) && { rateLimit: { limit: 5, windowMs: 500 } }),
    },
    limits: {
      batchJobs: random.pick([1, 2, 5, LIMITS.batchJobs]),
      batchBytes: random.pick([300, 2_000, LIMITS.batchBytes]),
      pageKeys: random.pick([1, 2, 5, LIMITS.pageKeys]),
    },
    ttlSeconds: random.pick([2, 5, 15]),
    workers: Array.from({ length: 1 + random.integer(3) }, () => random.pick([1, 2, 4, 8])),
    producers: 2 + random.integer(3),
    ids: random.pick([2, 4, 8]),
    backlog: random.pick([0, 0, 60]),
    groups: random.pick([[], ['g'], ['g', 'g/h', 'i']]),
    calls: ['add', 'replace', ...some(CALLS), ...transactions],
    callGapMs: random.pick([100, 400]),
    replacesJobs: random.chance(0.4),
    actions: ['return', 'done', ...some(ACTIONS)],
    handlerMs: random.pick([0, 50, 600]),
    crashShare: random.pick([0, 0, 0.04]),
    largeShare: random.pick([0, 0, 0, 0.1]),
    replacedStates: random.pick([['active'], ['waiting'], ['active', 'waiting']]),
    endsTogether: random.chance(0.4),
    batchCompletions: random.chance(0.5),
    workersPerMachine: random.pick([1, 2]),
    placement: random.pick(PLACEMENTS),
  };
}

/**
 * Returns how long a queue without faults may make no progress. Large values that were sent on a throttled link block it
 * for minutes after the fault has ended.
 */
export function stuckMs({ hasMachineFaults, largeShare }: Plan): number {
  return hasMachineFaults && largeShare > 0 ? 600_000 : 40_000;
}
