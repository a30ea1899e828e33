/** The public types of `coterie/testing`. */
import type { SequentialModel } from '../../lab/histories/sequential-model.ts';
import type { DirectedLink, Fault } from '../../runtimes/sim/faults.ts';
import type { Simulation } from '../../runtimes/sim/simulation.ts';
import type { FaultKind } from '../../runtimes/sim/swarm.ts';
import type { Store } from '../facade/store.ts';

/** A fault in the `faults` option: a `Fault` that may use the short forms of a scenario file. */
export type GivenFault<F = Fault> = {
  readonly [K in keyof F]: K extends 'links' ? readonly (DirectedLink | string)[] : F[K];
} & {
  readonly everyMs?: number;
};

/** Options of `simulate`, which lets you omit `seed` too. */
export interface SimulateOptions {
  /** The random seed, or the first of `seeds`. The same seed, options and program reproduce the same run. Default: 1. */
  readonly seed: number;
  /**
   * Number of consecutive seeds to run. With `thorough`, only the first has fault points, and all have random faults.
   * Default: 50, or 1 with `seed`, or with `faultPoints` and without `thorough`.
   */
  readonly seeds?: number;
  /** Number of members of the store. They are named `a`, `b`, `c` and so on. 0 runs no store. Default: 3. */
  readonly members?: number;
  /** Additional host names for machines, such as `{ 'api.example.com': 'provider' }`. Default: none. */
  readonly hosts?: Readonly<Record<string, string>>;
  /**
   * The wall-clock time at which every run starts, before `setup`: a `Date`, a time with its zone such as
   * `'2027-01-31T23:59:00Z'`, or a day in UTC. Default: `'2026-01-01'`.
   */
  readonly startDate?: Date | string;
  /** Runs before the program and before any fault, to store data and start services. Times count from its end. */
  readonly setup?: (cluster: SimulatedCluster) => unknown;
  /**
   * Tries every kind of fault point, including wrong clocks, and then `seeds` seeds of random faults, some of which last
   * up to two minutes. A pass prints one verdict. `faultPoints` adjusts the first part, and `false` skips it.
   * `faultKinds` limits both parts, and `faults` adds to every run. Default: false.
   */
  readonly thorough?: boolean;
  /**
   * The faults to inject. A link may be written as `'a -> b'` or `'a <-> b'`, and `everyMs` repeats a fault until
   * `faultsUntilMs`. Default: random faults, for the members and for the programs' machines.
   */
  readonly faults?: readonly GivenFault[];
  /**
   * Replaces the random faults with a search. A first run lists the writes to the store and the requests to other
   * machines. Each further run has one fault: a crash just before or just after one of these calls, or the loss of its
   * reply. `allFaults` adds every other kind of fault, except wrong clocks. Default: false, or all kinds with `thorough`.
   */
  readonly faultPoints?:
    | boolean
    | {
        /**
         * Enables `lostCalls`, `pauses`, `lateCalls`, `unansweredCalls` and `overtakenCalls`, except those that are set
         * to false. Default: only with `thorough`.
         */
        readonly allFaults?: boolean;
        /** Injects calls that never arrive. Finds errors that a program ignores. */
        readonly lostCalls?: boolean;
        /** The caller pauses before or after a call, for longer than its leases. Finds missing fencing. */
        readonly pauses?: boolean;
        /** A call takes effect after its caller has given up. Finds old requests that overwrite newer ones. */
        readonly lateCalls?: boolean;
        /** Injects requests that never get a response. Finds missing timeouts. */
        readonly unansweredCalls?: boolean;
        /**
         * A late call arrives between two later calls. Finds an old commit, abort or unlock that hits the next
         * transaction. `true` tries all, and turns on `lateCalls`. Default: a sample, if `lateCalls` is on.
         */
        readonly overtakenCalls?: boolean;
        /**
         * The wall clock of one machine is ahead or behind by less than ten seconds, throughout a run. Finds programs
         * that compare the times of different machines. Default: only with `thorough`, and not with `allFaults`.
         */
        readonly wrongClocks?: boolean;
        /**
         * Maximum number of runs with a fault, for each seed. Wrong clocks and overtaken calls come last. Default: 200,
         * and 100 more for those two.
         */
        readonly runsMax?: number;
        /** Tries only the point that a failure has named. */
        readonly only?: string;
      };
  /**
   * The kinds of random faults. Default: all kinds, or none if `faults` is given without `thorough`. With `faultPoints`,
   * `crashes` selects its crashes, and `partitions` or `drops` its lost replies. With `thorough`, the kinds also select
   * the other fault points.
   */
  readonly faultKinds?: readonly Exclude<FaultKind, 'corruptions'>[];
  /**
   * Virtual time by which the random faults have ended, and after which calls are no longer fault points. A long fault
   * of `thorough` starts by then, but may last longer. Default: 20,000.
   */
  readonly faultsUntilMs?: number;
  /** Virtual time after which an unfinished program fails. Long faults do not count. Default: 600,000 (ten minutes). */
  readonly withinMs?: number;
  /** Whether a failing seed is rerun many times with fewer faults, to find the ones that matter. Default: true. */
  readonly shrink?: boolean;
  /** File to which the trace of the last run is saved. Default: only a failure's is saved, in a temporary directory. */
  readonly trace?: string;
}

/** Options of `SimulatedCluster.start`. */
export interface StartOptions {
  /** The program's whole `process.env`. Default: no variables. */
  readonly env?: Readonly<Record<string, string | number | undefined>>;
  /** The program's arguments. Default: none. */
  readonly args?: readonly string[];
  /** The program's working directory. Default: the test's. */
  readonly cwd?: string | URL;
  /** Modules to load before the entry file, as with `node --import`, such as `'./tracing.js'`. Default: none. */
  readonly preload?: readonly (string | URL)[];
  /** Makes `start` and `healed` wait until the program listens on this TCP port. Default: they do not wait. */
  readonly port?: number;
  /**
   * Starts the program again a second after each exit, as a supervisor does. No exit fails the run, unless the program
   * throws while loading at every start. Default: false.
   */
  readonly restart?: boolean;
}

/** A program that `SimulatedCluster.start` has started. */
export interface SimulatedProgram {
  /**
   * Settles at the program's next exit, or its last if it stays down. After an uncaught error or a code other than 0,
   * it rejects with an error that has `exitCode`. Such an exit fails the run unless the test handles this promise.
   * A crash, kill or stop that the simulation injects does not settle it.
   */
  readonly exited: Promise<void>;
  /** Sends a signal, by default `SIGTERM`. An exit that the signal causes is no failure. */
  kill(signal?: string): void;
}

/** A line that a program has printed. */
export interface OutputLine {
  /** Virtual time since the start of the run. */
  readonly atMs: number;
  readonly stream: 'stdout' | 'stderr';
  readonly text: string;
}

/** A store and the machines of your programs, in virtual time. */
export interface SimulatedCluster {
  /** A client on the test's own machine, which has no faults. */
  readonly store: Store;
  /** The members' addresses, separated by commas, for a program to pass to `connect()`. */
  readonly endpoints: string;
  /**
   * Starts a Node program on the named machine, with fresh module state, and again after each crash. The name is the
   * machine's host name. A relative path starts at the program's working directory.
   */
  start(machine: string, file: string | URL, options?: StartOptions): Promise<SimulatedProgram>;
  /**
   * Runs a function on the named machine, which may also crash. A crash abandons the function wherever it is waiting, and
   * the function is called again when the machine restarts. Resolves with the result of the first call that returns.
   */
  run<R>(machine: string, service: (store: Store) => Promise<R>): Promise<R>;
  /** Returns a client on the named machine. Random faults may pause, partition or slow it, but never crash it. */
  connect(machine: string): Store;
  /** Returns what a machine has printed so far. */
  output(machine: string): OutputLine[];
  /**
   * Starts a history of operations on one object, and returns a function that performs an operation and records it. An
   * operation that throws or never ends is indeterminate. When the test's function returns, the run fails unless the
   * history is linearizable with respect to `model`, such as `register` or `keyValue` from `coterie/check`.
   */
  recordHistory<S, I, O>(
    model: SequentialModel<S, I, O>,
  ): <R extends O>(client: string, input: I, perform: () => R | Promise<R>) => Promise<R>;
  /** Resolves when all scheduled faults have ended, the programs have restarted, and those with a `port` listen on it. */
  healed(): Promise<void>;
  /** The simulator, for injecting faults by hand and for statistics. */
  readonly simulation: Simulation;
}
