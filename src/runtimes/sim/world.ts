import { type Address, type AnyProcess, clone, type NodeId, type Spec, World } from '../../kernel/index.ts';
import type { Statistics } from './statistics.ts';

/** An observer outside of the simulation sees this world, true time and every clock included. */
export interface SimulatedWorld extends World {
  readonly seed: number;
  /** Counts true time since the start. */
  readonly nowMs: number;
  /** Reads a node's own clock. */
  clockMs(node: NodeId): number;
  isUp(node: NodeId): boolean;
  /** Tells whether the node found its disk damaged when it was to start. */
  isCorrupt(node: NodeId): boolean;
  /** Counts how often each thing happened so far. */
  readonly statistics: Readonly<Statistics>;
}

/** Such a specification may look at what only the simulator's world shows, too. */
export interface SimulatedSpec {
  readonly invariants?: Readonly<Record<string, (world: SimulatedWorld) => string | null>>;
  readonly steps?: NonNullable<Spec['steps']>;
  readonly goals?: Readonly<Record<string, (world: SimulatedWorld) => boolean>>;
}

/** Keeps the processes of a world, with a copy of the one that is about to take a step. */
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

/** Says where in a run something was found, and how to get there again. */
export interface Finding {
  readonly seed: number;
  readonly atMs: number;
  readonly step: number;
  /** This command reproduces the run. */
  readonly repro: string;
}

/** A state of the world was reached that must not be. */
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

/** A process threw, or did what no process may. */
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
