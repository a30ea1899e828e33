import { batch, computed, type ReadonlySignal, type Signal, signal } from '@preact/signals';
import { address, type NodeId } from '../../../kernel/address.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { lastStepNumber, positionAfterStep, stepNumberAt } from '../../../lab/scenarios/step-numbers.ts';
import type { Budgets } from '../../../runtimes/check/process/options.ts';
import type { Order } from '../../diagram/chart.ts';
import type { Annotations, Role } from '../../diagram/frame.ts';
import { LabRun } from '../../lab/lab-run.ts';
import { goToPlace } from '../../open.ts';
import { isFault } from '../../position.ts';
import { type LinkedPlace, linkedBranches } from '../../run-link.ts';
import type { Branch, Choice, Moment, Run, Violation } from '../../runs/run.ts';
import type { Change } from '../../views/changes.ts';
import { rolesIn } from '../../views/roles.ts';
import type { Timeline } from '../../views/timeline.ts';
import { timestampsOf } from '../../views/timestamps.ts';
import type { Diagram } from '../graphics/diagram.ts';
import type { Notice } from './notices.ts';

/** A state field, identified by its path in a process's state. */
export interface Field {
  readonly node: NodeId;
  readonly process: string;
  readonly path: readonly string[];
}

export function nameOf({ node, process, path }: Field): string {
  return [node, process, ...path].filter((part) => part !== '').join('.');
}

/** Collects a watched field's changes over the run, for its plot in the diagram. */
function lineOf(run: Run, field: Field): NonNullable<Annotations['watched']>[number] {
  return { node: field.node, name: field.path.join('.'), changes: changesOfField(run, field) };
}

function changesOfField(run: Run, { node, process, path }: Field): readonly Change[] {
  return run.changes(path).filter((each) => each.process === address(node, process));
}

/** The steps that a result is about: a branch, before any further event extends it. */
export interface Scope {
  readonly branch: Branch;
  readonly length: number;
}

export function scopeOf(branch: Branch): Scope {
  return { branch, length: branch.trace.steps.length };
}

interface Position {
  readonly branch: Branch;
  readonly at: number;
}

/** Returns where each of a branch's edits was chosen. The choice of an initial state, at position 0, is left out. */
function positionsOfEdits(branch: Branch): Position[] {
  const ownerOf = (each: Branch, at: number): Branch =>
    each.parent !== null && at <= each.from ? ownerOf(each.parent, at) : each;
  return branch.edits.flatMap(({ at }) => (at === 0 ? [] : [{ branch: ownerOf(branch, at), at }]));
}

/** The probabilities of a violation that "Find likely cause" has sampled. */
interface Odds {
  readonly about: Scope;
  readonly points: NonNullable<Annotations['odds']>;
}

/** A notice appears if the solution takes longer than this. */
const SLOW_EXECUTION_MS = 500;

/** The UI state for one run, as signals: the current step, the selection, and the actions that change them. */
export class Session {
  readonly run: Run;
  /**
   * Incremented after each change to `run`. `run` is a plain mutable object, so the signals derived from it read this
   * counter to know when to recompute.
   */
  readonly #version: Signal<number> = signal(0);
  readonly at: ReadonlySignal<number>;
  readonly branch: ReadonlySignal<Branch>;
  /**
   * `branches` and `violations` hold copies of the run's arrays. The run mutates its arrays in place, which a signal
   * would not detect as a change.
   */
  readonly branches: ReadonlySignal<readonly Branch[]>;
  readonly violations: ReadonlySignal<readonly Violation[]>;
  readonly timeline: ReadonlySignal<Timeline>;
  readonly moment: ReadonlySignal<Moment>;
  readonly choices: ReadonlySignal<readonly Choice[]>;
  /** The selected node, whose state is shown. Going to a step selects that step's node. */
  readonly node: Signal<NodeId>;
  readonly areAllNodesShown: Signal<boolean> = signal(false);
  readonly filter: Signal<string> = signal('');
  readonly watched: Signal<readonly Field[]> = signal([]);
  readonly order: Signal<Order> = signal('step');
  /** The space-time diagram, or null until its canvas is mounted. */
  readonly diagram: Signal<Diagram | null> = signal(null);
  /** The branch being compared with the current branch, or null. */
  readonly other: Signal<Branch | null> = signal(null);
  /** Whether the user has moved to another step, chosen an event or started a search yet. */
  readonly hasActed: Signal<boolean> = signal(false);
  /** The fields of a studio link that restore the branches and the current view. */
  readonly place: ReadonlySignal<LinkedPlace>;
  /** The faults and timers that "Check from here" may use. */
  readonly budgets: Signal<Budgets>;
  readonly notice: Signal<Notice | null> = signal(null);
  readonly odds: Signal<Odds | null> = signal(null);
  /** The overlays for the diagram. */
  readonly annotations: ReadonlySignal<Annotations>;
  /** Number of steps shared with the compared branch, or null if no branch is compared. */
  readonly common: ReadonlySignal<number | null>;
  readonly roles: ReadonlySignal<readonly Role[]>;
  readonly isPlaying: Signal<boolean> = signal(false);
  #clock: ReturnType<typeof setInterval> | undefined;
  /** The solution's work in progress, or null. */
  #executing: Promise<boolean> | null = null;
  /** Where the user was before each choice, oldest first. */
  readonly #beforeChoices: Position[];

  constructor(run: Run) {
    this.run = run;
    this.budgets = signal(run.system.budgets);
    this.#beforeChoices = positionsOfEdits(run.branch).filter(({ at }) => at < run.at);
    const read = <T>(what: () => T): ReadonlySignal<T> => {
      return computed(() => {
        this.#version.value;
        return what();
      });
    };
    this.at = read(() => run.at);
    this.branch = read(() => run.branch);
    this.branches = read(() => [...run.branches]);
    this.violations = read(() => [...run.branch.violations]);
    this.timeline = read(() => run.timeline);
    this.moment = read(() => run.moment());
    this.choices = read(() => run.choices());
    this.place = read(() => {
      const [other, node, only] = [this.other.value, this.node.value, this.filter.value];
      const compare = other === null ? null : run.branches.indexOf(other);
      return { ...linkedBranches(run), compare, node, only: only === '' ? null : only };
    });
    const watched = computed(() => {
      this.timeline.value;
      return this.watched.value.map((each) => lineOf(run, each));
    });
    this.common = computed(() => {
      this.timeline.value;
      return this.other.value === null ? null : run.compare(this.other.value).common;
    });
    this.roles = computed(() => {
      this.timeline.value;
      return rolesIn(run);
    });
    const timestamps = computed(() => {
      this.timeline.value;
      return run.whyNotExecuted === null && !(run instanceof LabRun)
        ? timestampsOf(run.branch.trace, run.system.nodes)
        : [];
    });
    this.annotations = computed(() => {
      const { value: odds } = this.odds;
      const hasOdds = odds !== null && this.isShowing(odds.about);
      return {
        violations: this.violations.value,
        watched: watched.value,
        roles: this.roles.value,
        timestamps: timestamps.value,
        ...(hasOdds && { odds: odds.points }),
        // Two diagrams need the room, but the odds are plotted in the strip.
        ...(this.common.value !== null && { common: this.common.value, hidesStrip: !hasOdds }),
      };
    });
    this.node = signal(this.#nodeAt(run.at) ?? run.timeline.nodes[0] ?? '');
  }

  isShowing({ branch, length }: Scope): boolean {
    return this.branch.value === branch && this.timeline.value.count === length;
  }

  /**
   * Shows the result of a task about a branch, and returns to step `at` of that branch if the user has left it. The
   * text stays while the user moves within the branch, so it must give the number of any step that it is about.
   */
  report(notice: Notice, branch: Branch = this.run.branch, at: number = this.run.at): void {
    if (branch !== this.run.branch) this.goTo(at, branch);
    this.notice.value = { ...notice, about: scopeOf(branch) };
  }

  goTo(at: number, branch: Branch = this.run.branch): void {
    const to = Math.max(0, Math.min(at, branch.trace.steps.length));
    this.#change(() => {
      if (to !== this.run.at || branch !== this.run.branch) this.hasActed.value = true;
      this.run.goTo(to, branch);
    });
  }

  /** Navigates to the branch, step and selection that a link names within this run. */
  async open(place: LinkedPlace): Promise<void> {
    while (this.#executing !== null) await this.#executing;
    const going = goToPlace(this.run, place);
    await this.execute(() => going);
    // As on a first visit, an address that cannot be followed is an error of the whole page.
    this.select(place, await going);
  }

  /** Restores the selection that a link names. `branches` are the link's, of which the run may have more. */
  select({ compare, node, only }: LinkedPlace, branches: readonly Branch[] = this.run.branches): void {
    const other = branches[compare ?? -1];
    this.other.value = other === undefined || other === this.run.branch ? null : other;
    this.filter.value = only ?? '';
    if (node !== null) this.node.value = node;
  }

  /** Goes to step 0. In a run of the model checker, the nodes have started by then. */
  toStart(): void {
    this.goTo(positionAfterStep(this.run.branch.trace, 0) ?? 0);
  }

  /** Goes to the end of the next or previous step. */
  step(by: -1 | 1): void {
    const {
      at,
      branch: { trace },
    } = this.run;
    const number = by === 1 ? stepNumberAt(trace, Math.min(at + 1, trace.steps.length)) : stepNumberAt(trace, at) - 1;
    this.goTo(positionAfterStep(trace, number) ?? at);
  }

  /** Formats the number of the step at a position, or of the last step. */
  numberOf(at: number | 'last', { trace }: Branch = this.run.branch): string {
    return (at === 'last' ? lastStepNumber(trace) : stepNumberAt(trace, at)).toLocaleString('en');
  }

  take(choice: Choice): void {
    const { run } = this;
    this.rememberForUndo();
    if (run instanceof LabRun) void this.execute(() => run.follow([{ at: null, name: choice.name }]));
    else this.#change(() => run.take(choice));
  }

  /**
   * Waits for work that changes the run, as a lab's solution does, and shows its result or error. Returns whether it
   * succeeded. Until then, the user cannot move or choose.
   */
  async execute(work: () => Promise<unknown>): Promise<boolean> {
    if (this.#executing !== null) return false;
    const waiting = { text: 'Waiting for the solution …' };
    const slow = setTimeout(() => {
      this.notice.value = waiting;
    }, SLOW_EXECUTION_MS);
    this.#executing = work().then(
      () => true,
      (error) => {
        this.notice.value = { text: errorMessage(error) };
        return false;
      },
    );
    const hasSucceeded = await this.#executing;
    this.#executing = null;
    clearTimeout(slow);
    if (this.notice.value === waiting) this.notice.value = null;
    this.#change(() => {});
    return hasSucceeded;
  }

  /**
   * Executes the events that a search has found, each given by its `Choice.name`, such as `deliver:a.17`.
   * @param wasRequested  false for the first search of a buggy protocol, which starts by itself and earns no credit
   */
  showCounterexample(from: Position, names: readonly string[], wasRequested: boolean): void {
    if (names.length > 0) this.#beforeChoices.push(from);
    this.#change(() => {
      this.run.goTo(from.at, from.branch);
      for (const name of names) this.run.take({ name });
      this.hasActed.value = wasRequested;
    });
  }

  runRandomly(steps: number): void {
    const { run } = this;
    this.rememberForUndo();
    if (run instanceof LabRun) void this.execute(() => run.followRandomly(steps));
    else this.#change(() => run.runRandomly(steps));
  }

  /** Call this before events are executed. */
  rememberForUndo(): void {
    if (this.#executing !== null) return;
    this.#beforeChoices.push({ branch: this.run.branch, at: this.run.at });
    this.hasActed.value = true;
  }

  /** Returns to where the user made the last choice. The steps that followed stay in their branch. */
  undo(): void {
    if (this.#executing !== null) return;
    const before = this.#beforeChoices.pop();
    if (before !== undefined) this.goTo(before.at, before.branch);
  }

  /** Goes to the selected node's next step, or to its previous one. */
  stepOfNode(by: -1 | 1): void {
    const { lane, nodes } = this.run.timeline;
    const selected = nodes.indexOf(this.node.value);
    this.#seek(by, (row) => lane[row] === selected);
  }

  selectNode(by: -1 | 1): void {
    const { nodes } = this.run.timeline;
    const next = nodes[nodes.indexOf(this.node.value) + by];
    if (next !== undefined) this.node.value = next;
  }

  toCause(): void {
    const cause = this.run.timeline.cause[this.run.at - 1] ?? -1;
    if (cause >= 0) this.goTo(cause + 1);
  }

  toConsequence(): void {
    const { cause } = this.run.timeline;
    const here = this.run.at - 1;
    this.#seek(1, (row) => cause[row] === here);
  }

  /** Goes to the last step before this one that changed a field, so that repeating it walks through the field's history. */
  toLastChange(field: Field): void {
    const change = changesOfField(this.run, field).findLast(({ at }) => at < this.run.at);
    if (change !== undefined) this.goTo(change.at);
    else this.report({ text: `No step before step ${this.numberOf(this.run.at)} has changed ${nameOf(field)}.` });
  }

  /** Goes to the previous or next fault or violation. */
  toNotable(by: -1 | 1): void {
    const { steps } = this.run.branch.trace;
    const broken = new Set(this.run.branch.violations.map(({ at }) => at - 1));
    this.#seek(by, (row) => isFault(steps[row]) || broken.has(row));
  }

  play(): void {
    clearInterval(this.#clock);
    this.isPlaying.value = !this.isPlaying.value;
    if (!this.isPlaying.value) return;
    this.#clock = setInterval(() => {
      if (this.run.at < this.run.timeline.count) this.step(1);
      if (this.run.at >= this.run.timeline.count) this.play();
    }, 700);
  }

  watch(field: Field): void {
    const isIt = (each: Field): boolean => nameOf(each) === nameOf(field);
    const { value } = this.watched;
    this.watched.value = value.some(isIt) ? value.filter((each) => !isIt(each)) : [...value, field];
  }

  isWatched(field: Field): boolean {
    return this.watched.value.some((each) => nameOf(each) === nameOf(field));
  }

  toggleOrder(): void {
    this.order.value = this.order.value === 'step' ? 'time' : 'step';
  }

  /** Starts comparing with a branch, or stops if that branch is already being compared. */
  compareWith(other: Branch | null): void {
    this.other.value = this.other.value === other ? null : other;
  }

  compareWithParent(): void {
    this.compareWith(this.run.branch.parent);
  }

  #seek(by: -1 | 1, isIt: (row: number) => boolean): void {
    const { count } = this.run.timeline;
    for (let row = this.run.at - 1 + by; row >= 0 && row < count; row += by) {
      if (isIt(row)) return this.goTo(row + 1);
    }
  }

  #change(change: () => void): void {
    if (this.#executing !== null) return;
    batch(() => {
      change();
      this.#version.value += 1;
      if (this.run.branch === this.other.value) this.other.value = null;
      this.node.value = this.#nodeAt(this.run.at) ?? this.node.value;
    });
  }

  #nodeAt(at: number): NodeId | undefined {
    const { lane, nodes } = this.run.timeline;
    return nodes[lane[at - 1] ?? -1];
  }
}
