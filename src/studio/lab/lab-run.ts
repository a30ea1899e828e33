import { address } from '../../kernel/address.ts';
import { equal } from '../../kernel/data/equal.ts';
import { Random } from '../../kernel/random.ts';
import { recordedNodes, snapshotOf } from '../../kernel/traces/recorded-state.ts';
import type { Trace, TraceStep } from '../../kernel/traces/trace.ts';
import { type Explanation, type LocatedFailure, testOf, withExplanation } from '../../lab/course/explanation.ts';
import { APP } from '../../lab/course/lab.ts';
import { clientEventsOf, type TracedEvent } from '../../lab/course/traced-history.ts';
import type { Budgets } from '../../runtimes/check/process/options.ts';
import { processModel } from '../../runtimes/check/process/process-model.ts';
import { RandomScheduler } from '../analysis/chance.ts';
import { formatEdits, type LinkedEdit } from '../run-link.ts';
import type { GrowingBranch } from '../runs/branch.ts';
import { Branches, isStartupStep } from '../runs/branches.ts';
import type { Branch, Choice, Moment, PropertyMoment, Violation } from '../runs/run.ts';
import { checkedSystem, type System } from '../runs/system.ts';
import { inputOf, isAtApplication, isOperation, type NextEvent, NextEvents, type Request } from './next-events.ts';
import { type SavedBranch, savedBranchesOf, withSavedBranches } from './saved-branches.ts';
import type { Solution } from './solution.ts';

/** The failures that no later step can undo. Any other, such as a missed deadline, belongs to the recorded run only. */
export const PERMANENT: readonly string[] = ['linearizability', 'interface', 'program'];

/**
 * A run that `lab test` saved, or a solution's initial state. Its states come from the trace, so viewing it executes nothing. With a `solution`, it
 * can be continued from any step: the studio's server executes each chosen event, so these methods are asynchronous.
 */
export class LabRun extends Branches {
  override readonly whyNotExecuted: string | null;
  readonly explanation: Explanation;
  readonly solution: Solution | null;
  readonly recorded: GrowingBranch;
  /** The operations that the user can start, in each node's order. */
  readonly requests: readonly Request[];
  readonly #failures = new Map<Violation, LocatedFailure>();
  #next: NextEvents | null = null;

  constructor(trace: Trace, explanation: Explanation, solution: Solution | null) {
    super(systemOf(trace), trace, null, false);
    this.explanation = explanation;
    this.solution = solution;
    this.recorded = this.branch;
    this.requests = explanation.requests ?? this.historyOf(this.recorded).filter(isOperation);
    const test = testOf(trace)?.test;
    const words =
      explanation.requests === undefined ? `failures/${test}.trace --solution .` : `--solution . --test ${test}`;
    this.whyNotExecuted =
      solution === null
        ? `This run is shown as it was recorded. To choose other events, check from a step and see the source, open the address that this command prints in the solution's directory: coterie studio ${words}`
        : null;
    if (explanation.failure !== null) this.#fail(this.recorded, explanation.failure);
    for (const saved of savedBranchesOf(trace)) this.#restore(saved);
  }

  failureOf({ violations: [violation] }: Branch): LocatedFailure | null {
    return (violation && this.#failures.get(violation)) ?? null;
  }

  /** Returns the failure that every continuation from a step has, or null. */
  failureFrom({ branch, at }: Pick<NextEvents, 'branch' | 'at'>): LocatedFailure | null {
    const failure = this.failureOf(branch);
    return failure !== null && failure.step <= at && PERMANENT.includes(failure.property) ? failure : null;
  }

  requireSolution(): Solution {
    if (this.solution === null) throw new Error(this.whyNotExecuted ?? '');
    return this.solution;
  }

  /** Returns the requests and replies in the first `at` steps of a branch. */
  historyOf({ trace: { steps } }: Branch, at: number = steps.length): readonly TracedEvent[] {
    return clientEventsOf(steps.slice(0, at), this.#queriesIn(steps));
  }

  /** Returns the recorded run with all its branches, as a trace that opens without the solution. */
  wholeTrace(): Trace {
    const saved = this.branches.flatMap((branch): SavedBranch[] => {
      const { parent, from, edits, trace } = branch;
      if (parent === null) return [];
      const steps = trace.steps.slice(from);
      return [{ parent: this.branches.indexOf(parent), from, edits, steps, failure: this.failureOf(branch) }];
    });
    return withSavedBranches(this.recorded.trace, saved);
  }

  #restore({ parent, from, edits, steps, failure }: SavedBranch): void {
    const branch = this.#fork(this.branches[parent] ?? this.recorded, from);
    branch.edits.splice(0, branch.edits.length, ...edits);
    branch.append(steps, null);
    if (failure !== null) this.#fail(branch, failure);
  }

  /** Returns the current branch as a trace that opens without the solution. */
  branchTrace(): Trace {
    const { trace } = this.branch;
    if (this.branch === this.recorded) return withSavedBranches(trace, []);
    const failure = this.failureOf(this.branch);
    if (failure === null) return { ...trace, header: { ...trace.header, options: {} } };
    const explanation = { ...this.explanation, failure, excerpt: '', queries: this.#queriesIn(trace.steps) };
    return withExplanation(withSavedBranches(trace, []), explanation);
  }

  override moment(at: number = this.at): Moment {
    const broken = this.branch.violations.find((violation) => violation.at <= at);
    const { property = 'linearizability', reason = null } = broken ?? {};
    const properties: PropertyMoment[] = [{ name: property, kind: 'always', holds: reason === null, reason }];
    return { ...super.moment(at), properties };
  }

  override choices(): readonly Choice[] {
    return this.solution === null ? [] : this.nextEvents().events.map(({ choice }) => choice);
  }

  override take(): never {
    throw new Error(this.whyNotExecuted ?? "a lab's run is continued with follow()");
  }

  override runRandomly(): never {
    this.take();
  }

  /** Returns the system at the end of the event that contains step `at`. */
  nextEvents(branch: GrowingBranch = this.branch, at: number = this.at): NextEvents {
    const end = endOfEvent(branch.trace.steps, at);
    if (this.#next?.branch !== branch || this.#next.at !== end)
      this.#next = new NextEvents(this.system.model, branch, end, this.historyOf(branch, end), this.requests);
    return this.#next;
  }

  /** Executes the user's choices, from the current step on. */
  async follow(edits: readonly LinkedEdit[]): Promise<void> {
    // Without a solution, a link can still name a branch that came with the trace.
    const saved =
      this.solution === null && this.branches.find((each) => formatEdits(each.edits) === formatEdits(edits));
    if (saved) return this.goTo(saved.length, saved);
    for (const { at, name } of edits) {
      this.requireSolution();
      if (at !== null) this.goTo(at);
      const from = this.nextEvents();
      const event = from.events.find(({ choice }) => choice.name === name);
      if (event === undefined)
        throw new Error(`event ${name} is not enabled at step ${from.at}: the solution or the trace may have changed`);
      await this.#execute(from, event);
    }
  }

  /** Executes the events of a counterexample, from the current step on. The steps of one event have the same time. */
  async followSteps(steps: readonly TraceStep[]): Promise<void> {
    for (const group of Map.groupBy(steps, ({ at }) => at).values()) {
      const from = this.nextEvents();
      const event = from.find(group);
      if (event === undefined)
        throw new Error(`the model checker found a violation, but its counterexample stops at step ${from.at}`);
      await this.#execute(from, event);
    }
    this.goTo(this.failureOf(this.branch)?.shownStep ?? this.at);
  }

  /** Executes up to `count` events on a random schedule without faults, and stops at a new violation. */
  async followRandomly(count: number): Promise<void> {
    const { at, scene } = this.nextEvents();
    const scheduler = new RandomScheduler(new Random(`${this.branches.length}/${at}`), scene.replay.nowMs);
    for (let left = count; left > 0; left -= 1) {
      const from = this.nextEvents();
      const next = scheduler.next(
        from.events.map(({ action }) => action),
        () => 0,
      );
      const event = from.events.find(({ action }) => action === next?.action);
      if (event === undefined) return;
      scheduler.observe(await this.#execute(from, event));
      if (this.branch.violations.some((violation) => violation.at > from.at && violation.at <= this.at)) return;
    }
  }

  /** Moves to a branch that already continues with the same event and result, or else appends the new steps. */
  async #execute(from: NextEvents, event: NextEvent): Promise<readonly TraceStep[]> {
    const { branch, at, scene, history } = from;
    const planned = from.stepsOf(event);
    const healing: TraceStep[] = from.crossesPartition(event)
      ? [{ at: scene.replay.nowMs, type: 'note', text: 'the network is whole again', cut: [] }]
      : [];
    const { node } = event.choice;
    const { steps, failure } = await this.requireSolution().execute({
      steps: [...healing, ...planned],
      fields: snapshotOf((node === null ? undefined : scene.replay.process(address(node))) ?? {}),
      before: { events: history, steps: at },
    });
    const own = steps.filter((step) => !isAtApplication(step));
    const known = this.branches.find(
      ({ trace }) =>
        trace.steps[at - 1] === branch.trace.steps[at - 1] &&
        own.every((step, index) => hasSameResult(step, trace.steps[at + index])),
    );
    if (known !== undefined) {
      this.goTo(endOfEvent(known.trace.steps, at + own.length), known);
      return steps;
    }
    const grown = at === branch.length && branch.isOpen ? branch : this.#fork(branch, at);
    grown.edits.push({ at, name: event.choice.name });
    grown.append(steps, null);
    if (failure !== null && (grown.violations.length === 0 || failure.property === 'program'))
      this.#fail(grown, failure);
    this.goTo(grown.length, grown);
    return steps;
  }

  #fork(parent: GrowingBranch, at: number): GrowingBranch {
    const count = this.branches.length;
    const branch = parent.fork(at, null, count === 1 ? 'manual' : `manual ${count}`);
    if (this.failureFrom({ branch, at }) === null) branch.violations.length = 0;
    this.branches.push(branch);
    return branch;
  }

  #fail({ violations }: GrowingBranch, failure: LocatedFailure): void {
    const { step, shownStep, property } = failure;
    const violation = { at: step, shownAt: shownStep, property, reason: 'see the explanation above' };
    this.#failures.set(violation, failure);
    violations.splice(0, violations.length, violation);
  }

  /** A branch has only the status queries of the steps that it shares with the recorded run. */
  #queriesIn(steps: readonly TraceStep[]): number[] {
    return this.explanation.queries.filter((step) => steps[step - 1] === this.recorded.trace.steps[step - 1]);
  }
}

function systemOf(trace: Trace): System {
  const nodes = recordedNodes(trace);
  const budgets = defaultBudgets(trace.steps);
  const any = Number.POSITIVE_INFINITY;
  const model = processModel<unknown>({
    nodes: new Map([...nodes].filter(([node]) => node !== APP)),
    budgets: { crashes: any, drops: any, duplicates: any, ...(budgets.corruptions && { corruptions: any }) },
    clocks: 'byTimers',
    reduce: false,
    merge: false,
  });
  return { ...checkedSystem({ nodes: {} }), nodes, model, budgets, isTimed: true };
}

/** Not every lab must tolerate every fault, so a check starts with the kinds that the recorded run has. */
function defaultBudgets(steps: readonly TraceStep[]): Budgets {
  const oneIf = (type: string): number => Number(steps.some((step) => 'type' in step && step.type === type));
  return { timers: 3, crashes: oneIf('crash'), duplicates: oneIf('duplicated'), corruptions: oneIf('corrupted') };
}

/** The first boots are one event. A restart includes its recovery and start, and a reply includes its arrival. */
function endOfEvent(steps: readonly TraceStep[], at: number): number {
  const continues = (step: TraceStep): boolean =>
    isStartupStep(step) || isAtApplication(step) || ('node' in step && step.type === 'boot' && step.at === 0);
  const end = steps.findIndex((step, index) => index >= at && !continues(step));
  return end === -1 ? steps.length : end;
}

function hasSameResult(step: TraceStep, other: TraceStep | undefined): boolean {
  if (other === undefined || !equal(inputOf(step), inputOf(other))) return false;
  if (!('process' in step && 'process' in other)) return true;
  return equal([step.effects, step.updates, step.error], [other.effects, other.updates, other.error]);
}
