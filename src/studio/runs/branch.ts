import type { Trace, TraceStep } from '../../kernel/traces/trace.ts';
import type { WorldState } from '../../runtimes/check/process/layout.ts';
import { type Timeline, timelineOf } from '../views/timeline.ts';
import type { Player, Scene } from './player.ts';
import type { Branch, Edit, Violation } from './run.ts';

/**
 * The model checker's state after the first `at` steps of a trace. `state` is null if a process threw in the last step,
 * which ends the run.
 */
export interface Checkpoint {
  readonly at: number;
  readonly state: WorldState | null;
}

interface BranchOptions {
  readonly name: string;
  readonly trace: Trace;
  readonly player: Player;
  readonly parent: GrowingBranch | null;
  readonly from: number;
  readonly checkpoints: readonly Checkpoint[];
  readonly checkpointsFrom: number;
  readonly violations: readonly Violation[];
  readonly edits: readonly Edit[];
  readonly isOpen: boolean;
}

/** A branch (one alternative history of a run) to which steps can be appended. */
export class GrowingBranch implements Branch {
  readonly name: string;
  readonly parent: GrowingBranch | null;
  readonly from: number;
  readonly violations: Violation[];
  readonly edits: Edit[];
  /**
   * The model checker's state after each action, from step `checkpointsFrom` onward. One action can span several trace
   * steps.
   */
  readonly checkpoints: Checkpoint[];
  readonly checkpointsFrom: number;
  /**
   * Whether new steps extend this branch. False for a recorded run, where continuing past the end forks a new branch.
   */
  readonly isOpen: boolean;
  trace: Trace;
  readonly #player: Player;
  #timeline: Timeline | null = null;

  constructor({
    name,
    trace,
    player,
    parent,
    from,
    checkpoints,
    checkpointsFrom,
    violations,
    edits,
    isOpen,
  }: BranchOptions) {
    this.name = name;
    this.trace = trace;
    this.parent = parent;
    this.from = from;
    this.violations = [...violations];
    this.edits = [...edits];
    this.checkpoints = [...checkpoints];
    this.checkpointsFrom = checkpointsFrom;
    this.isOpen = isOpen;
    this.#player = player;
  }

  get length(): number {
    return this.trace.steps.length;
  }

  get timeline(): Timeline {
    this.#timeline ??= timelineOf(this.trace, this.#player.definitions);
    return this.#timeline;
  }

  sceneAt(at: number): Scene {
    return this.#player.sceneAt(this.trace.steps, at);
  }

  append(steps: readonly TraceStep[], state: WorldState | null): void {
    this.trace = { ...this.trace, steps: this.trace.steps.concat(steps) };
    this.checkpoints.push({ at: this.length, state });
    this.#timeline = null;
  }

  /**
   * Returns the saved model state at the end of the action that includes trace step `at` (an action can span several
   * steps), or undefined if no state was saved there.
   */
  checkpointAt(at: number): Checkpoint | undefined {
    return at < this.checkpointsFrom ? undefined : this.checkpoints.find((checkpoints) => checkpoints.at >= at);
  }

  /** Returns the saved model states of the first `at` steps. */
  statesUpTo(at: number): readonly WorldState[] {
    return this.checkpoints.flatMap((each) => (each.at <= at && each.state !== null ? [each.state] : []));
  }

  /** Creates a branch that shares the first `at` steps of this branch. */
  fork(at: number, state: WorldState | null, name: string): GrowingBranch {
    const { header, steps } = this.trace;
    const { reason: _, ...rest } = header;
    const known = this.checkpoints.filter((checkpoints) => checkpoints.at < at);
    return new GrowingBranch({
      name,
      trace: { header: rest, steps: steps.slice(0, at) },
      player: this.#player.branch(at),
      parent: this,
      from: at,
      checkpoints: [...known, { at, state }],
      checkpointsFrom: Math.min(at, this.checkpointsFrom),
      violations: this.violations.filter((violation) => violation.at <= at),
      edits: this.edits.filter((edit) => edit.at < at),
      isOpen: true,
    });
  }
}
