/** The state that the producers, the workers and the checks of one run share. */

import type { SimulatedCluster } from '../../../src/exports/testing.ts';
import type { Random } from '../../../src/kernel/random.ts';
import type { History } from './history.ts';
import type { Action, Plan } from './plan.ts';
import type { RequestFaults } from './request-faults.ts';

export interface Value {
  readonly serial: number;
  /** The kind of job. A `probe` occupies its concurrency slot until every worker is running one. */
  readonly kind: 'normal' | 'crash' | 'probe';
  readonly padding: string;
}

export interface Result {
  readonly serial: number;
  readonly padding: string;
}

/** One call of a handler. */
export interface Attempt {
  readonly serial: number;
  readonly token: number;
  /** The handler's action, or null until it has acted. It acts even after its signal has aborted. */
  action: Action | null;
  /** The first thing that ended the attempt: the handler's action, or the code with which its signal aborted. */
  ending: string | null;
  /** The latest revision known when the attempt ended. */
  endRevision: number;
}

export interface Scenario {
  readonly cluster: SimulatedCluster;
  readonly plan: Plan;
  readonly random: Random;
  readonly faults: RequestFaults;
  readonly history: History;
  readonly attempts: Attempt[];
  /** The group of each job that has one, by serial number. */
  readonly groups: Map<number, string>;
  /** The calls that may remove a job, and the latest revision known before each. An undefined id means all jobs. */
  readonly removals: { readonly call: 'cancel' | 'discard'; readonly id: string | undefined; readonly from: number }[];
  /** Assertions about what the API has reported. They run at the end, when the history is complete. */
  readonly checks: (() => void)[];
  /** Aborts when faults and calls stop. */
  readonly calm: AbortSignal;
  /** Ends the run with an error. */
  fail(error: unknown): void;
}

export function codeOf(error: unknown): string {
  return (error as { code?: string } | undefined)?.code ?? String(error);
}

export function padding({ random, plan }: Scenario, bytes: number): string {
  return random.chance(plan.largeShare) ? 'x'.repeat(bytes) : '';
}
