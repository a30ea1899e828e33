/**
 * Fault points, as in SQLite's crash tests and CrashMonkey: run once, list the moments that matter, and run again with one
 * fault at each.
 *   1. A scenario runs up to a fault or a reconfiguration of its own.
 *   2. Its points are the first arrivals of each kind of message between servers after that event (first-arrivals.ts).
 *   3. Pairs of a point and a fault are selected, up to a limit (selection.ts).
 *   4. Each pair has a run, which repeats the scenario up to the point, and goes on with the fault (runs.ts).
 * The points only choose moments. A fault requires no more than the handout does at any moment.
 */
import type { Random } from '../../../kernel/random.ts';
import type { Cluster, ObservedMessage } from '../cluster.ts';
import type { NodeConfig } from '../lab.ts';

/** @typeParam Context  what a scenario passes on to a fault */
export interface FaultPoints<Context = unknown> {
  readonly scenarios: readonly FaultScenario<Context>[];
  readonly faults: readonly PointFault<Context>[];
  /** For how long after a scenario's event arrivals are points. */
  readonly withinMs: number;
  /** Whether an arrival may be a point. Default: every arrival between two servers. */
  readonly isPoint?: (arrival: {
    readonly sender: NodeConfig;
    readonly receiver: NodeConfig;
    /** Whether the receiver has sent a message or written to its disk. */
    readonly hasEffects: boolean;
  }) => boolean;
  /** Maximum number of runs with a fault. Each scenario has one more run, which lists its points. */
  readonly runsMax: number;
}

export interface FaultScenario<Context = unknown> {
  /** Completes "after …". */
  readonly event: string;
  /** Runs up to the event, and returns as soon as it has happened. */
  start(cluster: Cluster): Context;
}

export interface PointFault<Context = unknown> {
  /** Completes "then …". */
  readonly description: string;
  /** Its share of the runs, relative to the other faults. */
  readonly weight: number;
  /** Injects the fault, lets clients work, and recovers. */
  run(cluster: Cluster, point: FaultPoint, context: Context): void;
}

export interface FaultPoint {
  /** The message that has just been handled. Whatever its receiver has sent is in flight, and a cut loses it. */
  readonly message: ObservedMessage;
  /** The messages that were sent before the scenario's event. */
  readonly beforeEvent: readonly ObservedMessage[];
  /** Those, and the messages that have arrived since. */
  readonly beforePoint: readonly ObservedMessage[];
  /** Differs for each point and fault, whereas `cluster.random` is the same in all runs of a scenario. */
  readonly random: Random;
}
