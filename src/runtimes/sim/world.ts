import type { Address, NodeId } from '../../kernel/address.ts';
import { clone } from '../../kernel/data/clone.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { type Spec, World } from '../../kernel/spec.ts';
import type { Statistics } from './statistics.ts';

/** The global view of a simulation that properties receive. Unlike a process, it can see true time and every clock. */
export interface SimulatedWorld extends World {
  readonly seed: number;
  /** Global virtual time since the start of the simulation, unaffected by any node's clock skew or drift. */
  readonly nowMs: number;
  /** Returns a node's local time. */
  clockMs(node: NodeId): number;
  isUp(node: NodeId): boolean;
  /** Whether the node has refused to boot because its disk is corrupted. */
  isCorrupt(node: NodeId): boolean;
  /** Counters of the events and faults so far. */
  readonly statistics: Readonly<Statistics>;
}

/** A specification whose invariants and goals can also read simulator-only state, such as clocks and statistics. */
export interface SimulatedSpec {
  readonly invariants?: Readonly<Record<string, (world: SimulatedWorld) => string | null>>;
  readonly steps?: NonNullable<Spec['steps']>;
  readonly goals?: Readonly<Record<string, (world: SimulatedWorld) => boolean>>;
}

/**
 * A view of the simulated system before a step, for properties that compare the states before and after. Only the
 * process that takes the step is copied, since the others do not change.
 */
export class WorldBefore extends World {
  readonly #processes: ReadonlyMap<Address, AnyProcess>;

  constructor(world: World, stepping: Address | undefined) {
    super();
    const processes = new Map(world.processes());
    const process = stepping && processes.get(stepping);
    this.#processes = stepping && process ? processes.set(stepping, clone(process)) : processes;
  }

  processes(): Iterable<readonly [Address, AnyProcess]> {
    return this.#processes;
  }

  process(at: Address): AnyProcess | undefined {
    return this.#processes.get(at);
  }
}

/** The point in a run at which a failure was detected, and how to reproduce it. */
export interface Finding {
  readonly seed: number;
  readonly atMs: number;
  readonly step: number;
  /** A command or instruction that reproduces the run. */
  readonly repro: string;
}

/** Thrown by `Simulation.run` when an invariant or step property is violated. */
export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
  readonly code = 'invariantViolated';
  readonly invariant: string;
  readonly what: string;
  readonly finding: Finding;

  constructor(invariant: string, what: string, finding: Finding, cause?: unknown) {
    super(`invariant '${invariant}' is violated ${where(finding)}: ${what}\n${finding.repro}`, { cause });
    this.invariant = invariant;
    this.what = what;
    this.finding = finding;
  }
}

/**
 * Thrown by `Simulation.run` when a process throws, sends an unserializable message, or mutates a message after sending
 * it.
 */
export class ProcessFailure extends Error {
  override readonly name = 'ProcessFailure';
  readonly code = 'processFailed';
  readonly what: string;
  readonly finding: Finding;

  constructor(what: string, finding: Finding, cause?: unknown) {
    const why = cause === undefined ? '' : `: ${String(cause)}`;
    super(`${what} ${where(finding)}${why}\n${finding.repro}`, { cause });
    this.what = `${what}${why}`;
    this.finding = finding;
  }
}

function where({ atMs, step, seed }: Finding): string {
  return `at ${atMs} ms (step ${step}, seed ${seed})`;
}
