import type { NodeId } from '../../kernel/address.ts';
import { equal } from '../../kernel/data/equal.ts';
import { Random } from '../../kernel/random.ts';
import type { Trace, TraceStep } from '../../kernel/traces/trace.ts';
import { testOf } from '../../lab/course/explanation.ts';
import { THROWN } from '../../lab/scenarios/causal-past.ts';
import { stepNumberAt } from '../../lab/scenarios/step-numbers.ts';
import type { Action } from '../../runtimes/check/process/action.ts';
import type { WorldState } from '../../runtimes/check/process/layout.ts';
import type { Budgets } from '../../runtimes/check/process/options.ts';
import { traceOfRun } from '../../runtimes/check/process/run-trace.ts';
import { RandomScheduler } from '../analysis/chance.ts';
import { type Change, changesOf } from '../views/changes.ts';
import { describeMoment, nodeMoment, propertiesAt, titleOf } from '../views/moment.ts';
import { titleOfFault } from '../views/node-faults.ts';
import { briefOfFault } from '../views/step-rows.ts';
import { messageOf, type Timeline } from '../views/timeline.ts';
import { type Checkpoint, GrowingBranch } from './branch.ts';
import { indexSentMessages, messagesInFlight, toChoice } from './events.ts';
import { livenessViolations, pendingProperties } from './liveness.ts';
import { chosenValues, Player, type Scene, SNAPSHOT_INTERVAL } from './player.ts';
import type { Branch, Choice, Moment, PropertyMoment, Run, Violation } from './run.ts';
import type { StudioModel, System } from './system.ts';
import { type Stepped, stateAt, stepped } from './world.ts';

const NAMES = { sim: 'simulated', check: 'found', host: 'recorded' } as const;

interface EnabledEvent {
  readonly choice: Choice;
  readonly action: Action;
}

/** The events that can happen next in one model state, keyed by `Choice.name`, such as `deliver:a.17`. */
interface EnabledEvents {
  readonly seen: Checkpoint;
  readonly trace: Trace;
  readonly all: ReadonlyMap<string, EnabledEvent>;
}

/** A run that can be forked at any step. The model checker's transition model determines which events are enabled. */
export class Branches implements Run {
  readonly branches: GrowingBranch[];
  branch: GrowingBranch;
  at: number;
  readonly system: System;
  readonly whyNotExecuted: string | null = null;
  /** Cache of the enabled events at the current step. */
  #enabled: EnabledEvents | null = null;

  /**
   * @param seen  the model's state at the start and after each action, or null if the trace did not come from the model
   *   checker
   * @param isOpen  whether continuing past the end extends the root branch instead of forking a new branch
   */
  constructor(system: System, trace: Trace, seen: readonly Checkpoint[] | null, isOpen: boolean) {
    const { origin, seed } = trace.header;
    const numbered = `${testOf(trace) === null ? 'seed' : 'run'} ${seed}`;
    const name = isOpen ? 'manual' : seed === undefined ? NAMES[origin] : numbered;
    const checkpointsFrom = seen === null ? Number.POSITIVE_INFINITY : 0;
    const known = { checkpoints: seen ?? [], checkpointsFrom, violations: violationsIn(trace) };
    const root = { parent: null, from: 0, edits: [], ...known };
    this.system = system;
    this.branch = new GrowingBranch({ name, trace, player: new Player(system.nodes), isOpen, ...root });
    this.branches = [this.branch];
    this.at = this.branch.length;
  }

  get timeline(): Timeline {
    return this.branch.timeline;
  }

  goTo(at: number, branch: Branch = this.branch): void {
    const found = this.#own(branch);
    if (!(at >= 0 && at <= found.length)) {
      throw new Error(`the position must be between 0 and ${found.length} in branch '${found.name}' (got ${at})`);
    }
    this.branch = found;
    this.at = at;
  }

  titleOf(at: number): string {
    const fault = briefOfFault(this.timeline, at);
    if (fault !== null) return `${fault.node} ${fault.what}`;
    const step = this.branch.trace.steps[at - 1];
    const isUnnamed = step !== undefined && 'choices' in step && step.choices.length > 0 && !chosenValues.has(step);
    // Replay well past the step, because the titles of the next steps are usually wanted too.
    if (isUnnamed && this.whyNotExecuted === null)
      this.branch.sceneAt(Math.min(at + SNAPSHOT_INTERVAL, this.branch.length));
    return titleOf(step, at);
  }

  moment(at: number = this.at): Moment {
    const step = this.branch.trace.steps[at - 1];
    const before = this.branch.sceneAt(Math.max(0, at - 1));
    const now = before.copy();
    if (step !== undefined) now.take(step);
    const nodes = this.timeline.nodes.filter((node) => this.system.nodes.has(node));
    const properties = this.#properties(before, now, this.branch.checkpointAt(at)?.state ?? null);
    // No single state violates a liveness property, so only the branch knows of such a violation.
    const withLiveness = (each: PropertyMoment): PropertyMoment => {
      const violation = this.branch.violations.find(({ property }) => property === each.name);
      const isViolated = each.kind === 'eventually' && !each.holds && violation !== undefined && violation.at <= at;
      return isViolated ? { ...each, reason: violation.reason } : each;
    };
    return {
      ...describeMoment(this.titleOf(at), step, at, before, now),
      nodes: nodes.map((node) => nodeMoment(node, this.system.nodes.get(node), before, now)),
      properties: properties.map(withLiveness),
    };
  }

  changes(path: readonly string[]): readonly Change[] {
    return changesOf(this.branch.trace, this.system.nodes, path);
  }

  choices(): readonly Choice[] {
    return [...this.#enabledEvents().all.values()].map(({ choice }) => choice);
  }

  take({ name }: Pick<Choice, 'name'>): void {
    const { seen, all } = this.#enabledEvents();
    const { at, state } = seen;
    const possible = all.get(name);
    if (possible === undefined || state === null)
      throw new Error(
        `event ${name} is not enabled at step ${stepNumberAt(this.branch.trace, at)}, so it cannot be executed: the protocol may have changed since the event was chosen`,
      );
    const { steps } = this.branch.trace;
    const scene = this.branch.sceneAt(at);
    const taken = this.#step(state, possible.action, scene, {
      atMs: this.system.isTimed ? earliest(possible.action, scene) : nextLogicalTime(steps, at),
    });
    const known = this.branches.find(
      ({ trace }) =>
        commonSteps(trace.steps, steps) >= at &&
        taken.steps.every((step, next) => isSame(step, trace.steps[at + next])),
    );
    if (known !== undefined) {
      this.goTo(at + taken.steps.length, known);
      return;
    }
    this.#openAt(seen, 'manual');
    this.branch.edits.push({ at, name });
    this.#append(taken, scene);
  }

  runRandomly(steps: number): void {
    const seen = this.#currentCheckpoint();
    if (seen.state === null) return;
    const { subject, seed = 0 } = this.branch.trace.header;
    const edit = { at: seen.at, name: `on:${steps}` };
    // The schedule is deterministic, so a branch may have its steps already.
    for (const known of this.branches) {
      const index = known.edits.findIndex((each) => equal(each, edit));
      if (index === -1 || this.compare(known).common < seen.at) continue;
      this.goTo(known.edits[index + 1]?.at ?? known.length, known);
      return;
    }
    this.#openAt(seen, 'random');
    this.branch.edits.push(edit);
    for (const { taken, scene } of this.#randomSteps(seen, new Random(`${subject}/${seed}/${seen.at}`)).take(steps)) {
      if (this.#append(taken, scene)) return;
    }
  }

  /**
   * Returns whether a random schedule, determined by `seed`, violates a property within `steps` actions of the current
   * step.
   */
  randomRunFails(steps: number, seed: string): boolean {
    const seen = this.#currentCheckpoint();
    const here = this.branch.sceneAt(seen.at);
    if (this.#properties(here, here, seen.state).some(({ reason }) => reason !== null)) return true;
    const states = [...this.branch.statesUpTo(seen.at)];
    for (const { taken, scene } of this.#randomSteps(seen, new Random(seed)).take(steps)) {
      if (taken.after === null || this.#enter(taken, scene).some(({ reason }) => reason !== null)) return true;
      states.push(taken.after);
    }
    return livenessViolations(this.system.model, states).length > 0;
  }

  /**
   * Yields the actions of a random schedule. The caller must apply each action's steps to `scene` before requesting the
   * next.
   */
  *#randomSteps(
    { at, state: from }: Checkpoint,
    random: Random,
  ): Generator<{ readonly taken: Stepped; readonly scene: Scene }, void, undefined> {
    const scene = this.branch.sceneAt(at);
    const scheduler = new RandomScheduler(random, scene.replay.nowMs);
    const { isTimed, model } = this.system;
    const ahead = (node: NodeId): number => scene.replay.clockMs(node) - scene.replay.nowMs;
    let count = this.branch.trace.steps[at - 1]?.at ?? 0;
    for (let state = from; state !== null;) {
      const next = scheduler.next(model.actions(state), isTimed ? ahead : null);
      if (next === null) return;
      count += 1;
      const taken = this.#step(state, next.action, scene, { atMs: isTimed ? next.atMs : count });
      scheduler.observe(taken.steps);
      yield { taken, scene };
      state = taken.after;
    }
  }

  compare(other: Branch): { readonly common: number } {
    return { common: commonSteps(this.branch.trace.steps, this.#own(other).trace.steps) };
  }

  #own(branch: Branch): GrowingBranch {
    const found = this.branches.find((each) => each === branch);
    if (found === undefined)
      throw new Error(`cannot use branch '${branch.name}': it is not one of this run's branches`);
    return found;
  }

  /**
   * Returns the model and start state for model checking from the current step, or null if the run ended with an
   * exception.
   */
  prepareSearch(
    budgets: Budgets = this.system.budgets,
  ): { readonly model: StudioModel; readonly start: WorldState } | null {
    const { at, state } = this.#currentCheckpoint();
    if (state === null) return null;
    // Some bugs are within reach only with the module's reductions, which apply from an initial state.
    const reduced = stepNumberAt(this.branch.trace, at) === 0 ? this.system.reducedModel?.(budgets) : undefined;
    if (reduced !== undefined) {
      const { header, steps } = this.branch.trace;
      const boots = steps.slice(0, at);
      for (const start of reduced.initial())
        if (equal(traceOfRun(reduced, { start, steps: [] }, header).steps, boots)) return { model: reduced, start };
    }
    const model = this.system.searchModel(this.branch.sceneAt(at).replay, budgets);
    // A liveness property that has held once is satisfied, whatever follows.
    const pending = pendingProperties(this.system.model, this.branch.statesUpTo(at));
    const eventually = Object.entries(model.properties?.eventually ?? {}).filter(([name]) => name in pending);
    return {
      model: { ...model, properties: { ...model.properties, eventually: Object.fromEntries(eventually) } },
      start: model.stateOf(this.system.model.snapshot(state)),
    };
  }

  /**
   * Returns the model's state at the end of the current action, reconstructing it from the trace if there is no
   * checkpoint.
   */
  #currentCheckpoint(): Checkpoint {
    const { branch, at } = this;
    const seen = branch.checkpointAt(at);
    if (seen !== undefined) return seen;
    const { steps } = branch.trace;
    let end = at;
    while (isStartupStep(steps[end])) end += 1;
    const { timeline, trace } = branch;
    const inFlight = messagesInFlight(timeline, end)
      .map((message) => messageOf(trace, timeline, message, end))
      .filter((message) => message !== null);
    return { at: end, state: stateAt(this.system.model, branch.sceneAt(end), inFlight) };
  }

  #enabledEvents(): EnabledEvents {
    const { trace, timeline } = this.branch;
    const seen = this.#currentCheckpoint();
    if (this.#enabled?.trace === trace && this.#enabled.seen.at === seen.at) return this.#enabled;
    const { model } = this.system;
    const sendings = indexSentMessages(trace, timeline, seen.at);
    const all = new Map<string, EnabledEvent>();
    for (const action of seen.state === null ? [] : model.actions(seen.state)) {
      const choice = toChoice(action, model.describeAction?.(action) ?? '', sendings);
      const title = titleOfFault(action, trace, seen.at, this.system.nodes);
      if (!all.has(choice.name)) all.set(choice.name, { choice: { ...choice, ...(title && { title }) }, action });
    }
    this.#enabled = { trace, seen, all };
    return this.#enabled;
  }

  #step(state: WorldState, action: Action, { replay }: Scene, { atMs }: { readonly atMs: number }): Stepped {
    const { isTimed, model } = this.system;
    const node = 'node' in action ? action.node : null;
    const nowMs = !isTimed || node === null ? null : atMs + replay.clockMs(node) - replay.nowMs;
    return stepped(model, state, action, { atMs, nowMs });
  }

  /**
   * Moves the cursor to the checkpoint so that steps can be appended there. Forks a new branch, unless the checkpoint
   * is at the end of the current branch and that branch may be extended (`isOpen`).
   */
  #openAt({ at, state }: Checkpoint, name: string): void {
    if (at < this.branch.length || !this.branch.isOpen) {
      const others = this.branches.filter((branch) => branch.name.startsWith(name)).length;
      this.branch = this.branch.fork(at, state, others === 0 ? name : `${name} ${others + 1}`);
      this.branches.push(this.branch);
    }
    this.at = at;
  }

  /** Appends an action's steps to the current branch. Returns whether they cause a new violation of safety. */
  #append(taken: Stepped, scene: Scene): boolean {
    const { steps, after } = taken;
    const properties = this.#enter(taken, scene);
    this.branch.append(steps, after);
    this.at = this.branch.length;
    const { violations } = this.branch;
    const isNew = ({ property }: Pick<Violation, 'property'>): boolean =>
      !violations.some((each) => each.property === property);
    const broken = properties.flatMap(({ name, reason }) => (reason === null ? [] : [{ property: name, reason }]));
    const last = steps.at(-1);
    if (after === null && last !== undefined && 'error' in last)
      broken.push({ property: THROWN, reason: last.error ?? '' });
    const stuck = after === null ? [] : livenessViolations(this.system.model, this.branch.statesUpTo(this.at));
    const isUnsafe = broken.some(isNew);
    violations.push(...[...broken, ...stuck].filter(isNew).map((each) => ({ at: this.at, ...each })));
    return isUnsafe;
  }

  #enter({ steps, after }: Stepped, scene: Scene): readonly PropertyMoment[] {
    const before = scene.copy();
    for (const step of steps) scene.take(step);
    return this.#properties(before, scene, after);
  }

  #properties(before: Scene, now: Scene, state: WorldState | null): readonly PropertyMoment[] {
    const { model, spec } = this.system;
    return propertiesAt(spec(), before, now, state === null ? null : model.world(state).history);
  }
}

/**
 * Parses the header's `reason`, of the form `property: explanation` or `'property' may never hold: explanation`, into a
 * violation at the trace's last step.
 */
function violationsIn({ header: { reason = '' }, steps }: Trace): readonly Violation[] {
  const [, property = '', why = ''] = /^'?([^':]+)'?(?: may never hold)?:\s*(.*)$/s.exec(reason) ?? [];
  return property === '' ? [] : [{ at: steps.length, property, reason: why }];
}

/**
 * Returns whether a step recovers or starts a process. Such steps are part of their node's boot, which is one atomic
 * action.
 */
export function isStartupStep(step: TraceStep | undefined): boolean {
  return step !== undefined && 'process' in step && (step.event.type === 'recover' || step.event.type === 'start');
}

/**
 * Returns the timestamp for the action after step `at` in a run without clocks, where a timestamp is the action's
 * sequence number.
 */
function nextLogicalTime(steps: readonly TraceStep[], at: number): number {
  return (steps[at - 1]?.at ?? 0) + 1;
}

/** Returns the earliest time at which an action can happen: now, or a timer's due time if that is later. */
function earliest(action: Action, { replay }: Scene): number {
  if (action.type !== 'node' || action.event.type !== 'timer') return replay.nowMs;
  const ahead = replay.clockMs(action.node) - replay.nowMs;
  return Math.max(replay.nowMs, action.event.timer.dueMs - ahead);
}

/** Returns the length of the common prefix of two step lists. */
function commonSteps(one: readonly TraceStep[], other: readonly TraceStep[]): number {
  let common = 0;
  while (common < one.length && common < other.length && isSame(one[common], other[common])) common += 1;
  return common;
}

/** Returns whether two steps are the same event with the same choices, ignoring their timestamps. */
function isSame(one: TraceStep | undefined, other: TraceStep | undefined): boolean {
  if (one === other) return true;
  if (one === undefined || other === undefined) return false;
  const { at: _, ...first } = one;
  const { at: __, ...second } = other;
  if ('process' in first && 'process' in second) {
    return first.process === second.process && equal(first.event, second.event) && equal(first.choices, second.choices);
  }
  return !('process' in first) && !('process' in second) && equal(first, second);
}
