import type { NodeId } from '../../kernel/address.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import type { Change } from '../views/changes.ts';
import type { Timeline } from '../views/timeline.ts';
import type { Scene } from './player.ts';
import type { System } from './system.ts';

/**
 * A run open in the studio: a tree of branches, and a cursor in that tree. Branches are never overwritten: choosing a
 * different event forks a new branch.
 *
 * `at` is a position: a count of trace lines, 0 before the first. Users see step numbers instead (`stepNumberAt`).
 */
export interface Run {
  readonly branches: readonly Branch[];
  readonly branch: Branch;
  readonly at: number;
  readonly system: System;
  /**
   * For a trace that can be viewed but not re-executed (see `ListedRun`), the explanation to show to the user. Null for
   * a normal run.
   */
  readonly whyNotExecuted: string | null;
  /** The timeline of the current branch. */
  readonly timeline: Timeline;
  goTo(at: number, branch?: Branch): void;
  /** Returns the state and description after step `at` of the current branch. Default: the current step. */
  moment(at?: number): Moment;
  /** Returns a one-line description of a step. Much cheaper than `moment`. */
  titleOf(at: number): string;
  /** Returns every change of the state field at `path` in the current branch, for all processes. */
  changes(path: readonly string[]): readonly Change[];
  /** Returns the events that are enabled at the current step, without duplicates. */
  choices(): readonly Choice[];
  /** Executes an event. Moves to an existing branch if one already continues with that event. */
  take(choice: Pick<Choice, 'name'>): void;
  /** Executes up to `steps` actions on a random fault-free schedule, stopping at a new violation of safety. */
  runRandomly(steps: number): void;
  /** Returns the number of steps that the current branch shares with `other`. */
  compare(other: Branch): { readonly common: number };
}

export interface Branch {
  /**
   * A name that shows how the branch was created, such as `recorded` for the original run, or `manual 2` for the second
   * branch that the user forked by hand.
   */
  readonly name: string;
  readonly parent: Branch | null;
  /** Number of steps shared with the parent. */
  readonly from: number;
  readonly trace: Trace;
  /** The known violations, in step order. */
  readonly violations: readonly Violation[];
  /** The choices that lead from the root branch to this branch, as stored in a link. */
  readonly edits: readonly Edit[];
  /** Returns the system's state after the first `at` steps, as a copy that the caller may modify. */
  sceneAt(at: number): Scene;
}

export interface Edit {
  /** The step after which the choice was made. */
  readonly at: number;
  /** The `Choice.name` of the event that the user chose, or `on:N` if the user let N randomly scheduled actions run. */
  readonly name: string;
}

export interface Violation {
  readonly at: number;
  /** The step at which the run opens. Default: `at`. */
  readonly shownAt?: number;
  readonly property: string;
  readonly reason: string;
}

export interface Moment {
  /** A one-line summary, such as `b receives {type: "vote"} from c; phase was "wants", is now "inside"`. */
  readonly sentence: string;
  /** The values that `choose` returned in the step. Absent if they are unknown. */
  readonly chosen?: readonly string[];
  /** The step's effects and state changes, one per line. */
  readonly details: readonly string[];
  readonly nodes: readonly NodeMoment[];
  readonly properties: readonly PropertyMoment[];
}

export interface NodeMoment {
  readonly node: NodeId;
  readonly isUp: boolean;
  /** The node's processes. In a single-process node, the process name is empty. */
  readonly processes: readonly ProcessMoment[];
  /** Names of the pending timers. */
  readonly timers: readonly string[];
}

export interface ProcessMoment {
  readonly name: string;
  readonly state: object;
  /** The state before this step, or null if the step did not change it. */
  readonly before: object | null;
}

export interface PropertyMoment {
  readonly name: string;
  /** `always` must hold in every state. `sometimes` must be reached by some run, and `eventually` by every run. */
  readonly kind: 'always' | 'sometimes' | 'eventually';
  readonly holds: boolean;
  /** Why the property is violated, or null. */
  readonly reason: string | null;
}

export interface Choice {
  /** A stable name for use in links, such as `deliver:a.17` for delivering node a's 17th message. */
  readonly name: string;
  /** A one-sentence description of the event. */
  readonly text: string;
  /** What to show instead of `text`, for an event that stands for a permanent crash or a lost disk. */
  readonly title?: string;
  readonly type:
    | 'deliver'
    | 'lose'
    | 'twice'
    | 'corrupt'
    | 'timer'
    | 'disk'
    | 'input'
    | 'crash'
    | 'restart'
    | 'cut'
    | 'heal';
  readonly node: NodeId | null;
  /** The values that `choose` returns while the event is handled. */
  readonly chosen: readonly string[];
  /** Index of the event's message in `timeline.messages`, or null. */
  readonly message: number | null;
}

/** Choices that inject or heal a node or network fault. They can be enabled even when the protocol is idle. */
export const FAULTS: readonly Choice['type'][] = ['crash', 'cut', 'heal'];
