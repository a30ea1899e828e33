import { installTraps } from '../../kernel/determinism/guard.ts';
import { guardedSearch, withRepeatedSteps } from './determinism.ts';
import { findLasso } from './eventually.ts';
import { Findings } from './findings.ts';
import { collisionProbability, type Fingerprint } from './fingerprint.ts';
import { BestFirst, type Frontier, type FrontierEntry, Queue, Stack } from './frontier.ts';
import { Graph, NOWHERE } from './graph.ts';
import { type Divergence, lastState, type Model, type PrintedModel, printed, type Run } from './model.ts';
import { checkSearchOptions, Deadline, type Options } from './options.ts';
import { PackedQueue } from './packed-queue.ts';
import { ReportInterval } from './report-interval.ts';
import type { Counts, Cut, Progress, Result } from './result.ts';
import { runAlong, runTo, stepsAlong } from './retrace.ts';
import { NO_PARENT, VisitedSet } from './visited.ts';
import { RandomWalks } from './walk.ts';

/**
 * Model-checks a model synchronously. By default it searches all reachable states breadth-first and stops at the first
 * violation, so the counterexample is as short as possible.
 * @throws NondeterminismError  if the model, a process or a property is not deterministic
 */
export function explore<S, A>(model: Model<S, A>, options: Options<S, A> = {}): Result<S, A> {
  checkSearchOptions('explore()', options);
  const restore = installTraps();
  try {
    const search = exploration(model, options);
    let next = search.next();
    while (!next.done) next = search.next(options.onProgress?.(next.value) ?? true);
    return next.value;
  } finally {
    restore();
  }
}

/** A resumable search. It yields its progress periodically, and stops early if the caller passes false to `next`. */
export type Exploration<S, A> = Generator<Progress, Result<S, A>, boolean>;

/** Like `explore`, but yields every few milliseconds so that the caller can do other work or cancel the search. */
export function exploration<S, A>(model: Model<S, A>, options: Options<S, A> = {}): Exploration<S, A> {
  checkSearchOptions('exploration()', options);
  const { search = 'bfs' } = options;
  const checked = withRepeatedSteps(printed(model));
  return guardedSearch(checked, () =>
    typeof search === 'object' && search.type === 'walk'
      ? new RandomWalks(checked, options, search).run()
      : new ExhaustiveSearch(checked, options).run(),
  );
}

/** Maximum number of states generated between progress reports and deadline checks. */
const STATES_PER_YIELD = 1 << 14;
/** A state of a hundred nodes can have thousands of successors, which take minutes. */
const ACTIONS_PER_DEADLINE_CHECK = 16;

/**
 * Explicit-state search. Takes a state from the frontier, generates its successors, and checks and queues those with a
 * new fingerprint. Liveness is checked afterwards, on the recorded state graph.
 */
class ExhaustiveSearch<S, A> {
  readonly #model: PrintedModel<S, A>;
  readonly #options: Options<S, A>;
  readonly #findings: Findings<S, A>;
  readonly #visited = new VisitedSet();
  /**
   * Fingerprints from `Model.appearance`, which hashes only the part of a state that invariants and goals can read. A
   * state whose fingerprint is already in this set is not checked again.
   */
  readonly #appearances = new VisitedSet();
  readonly #frontier: Frontier<S>;
  readonly #graph: Graph<S, A> | null;
  readonly #divergence: Divergence<S, A> | null;
  readonly #starts: readonly S[];
  readonly #fingerprint: Fingerprint = { high: 0, low: 0 };
  readonly #deadline: Deadline;
  readonly #depthMax: number;
  readonly #statesMax: number;

  #generated = 0;
  #unchanged = 0;
  #terminal = 0;
  #pruned = 0;
  #depth = 0;
  #stopped = false;

  constructor(model: Model<S, A>, options: Options<S, A>) {
    const { eventually } = model.properties ?? {};
    this.#model = printed(model);
    this.#options = options;
    this.#findings = new Findings(model, options, (number) => this.#runTo(number));
    this.#frontier = frontierFor(options.search ?? 'bfs', model);
    this.#graph = eventually === undefined ? null : new Graph(model, eventually);
    this.#divergence = model.divergence?.() ?? null;
    this.#starts = options.from === undefined ? [...model.initial()] : [lastState(options.from)];
    this.#deadline = new Deadline(options);
    this.#depthMax = options.limits?.depth ?? Number.POSITIVE_INFINITY;
    this.#statesMax = options.limits?.states ?? Number.POSITIVE_INFINITY;
  }

  *run(): Exploration<S, A> {
    const interval = new ReportInterval(STATES_PER_YIELD, this.#options.clock);
    for (const state of this.#starts) {
      if (this.#stopped) break;
      this.#generated += 1;
      const number = this.#visit(state, NO_PARENT, 0);
      this.#graph?.starts.push(number);
    }
    while (!this.#stopped) {
      const found = this.#frontier.take();
      if (found === undefined) break;
      this.#expand(found);
      if (this.#stopped || this.#frontier.size === 0 || !interval.restartIfOver(this.#generated)) continue;
      const shouldContinue = yield { ...this.#counts(), waiting: this.#frontier.size };
      if (!shouldContinue) this.#stop('caller');
      else if (this.#deadline.isOver) this.#stop('time');
    }
    this.#findLassos();
    return {
      ...this.#findings.conclude(),
      ...this.#counts(),
      collisionProbability: collisionProbability(this.#visited.size + this.#appearances.size),
      bytes: this.#visited.bytes + this.#appearances.bytes,
    };
  }

  #expand({ state, number, depth }: FrontierEntry<S>): void {
    const actions = this.#model.actions(state);
    if (depth >= this.#depthMax && actions.some((action) => this.#model.next(state, action) !== null)) {
      this.#findings.cut('depth', 1);
      return;
    }
    this.#checkDivergence(state, number);
    if (this.#stopped) return;
    const isBounded = this.#model.isBounded?.(state) === true;
    if (isBounded) this.#findings.cut('bound', 1);
    const graph = isBounded ? null : this.#graph;
    graph?.open(number);
    let moved = false;
    for (let index = 0; index < actions.length; index += 1) {
      if (index % ACTIONS_PER_DEADLINE_CHECK === ACTIONS_PER_DEADLINE_CHECK - 1 && this.#deadline.isOver)
        return this.#stop('time');
      const action = actions[index] as A;
      const next = this.#next(state, action, number);
      if (this.#stopped) return;
      if (next === null) {
        this.#unchanged += 1;
        continue;
      }
      moved = true;
      this.#generated += 1;
      if (this.#findings.hasStepProperties) {
        this.#findings.checkStep(state, action, next, number);
        this.#stopped ||= this.#findings.isOver;
      }
      const met = this.#visit(next, number, depth + 1);
      graph?.edge(number, met, action);
      if (this.#stopped) return;
    }
    if (graph !== null) for (const action of this.#model.delayed?.(state) ?? []) graph.edge(number, NOWHERE, action);
    graph?.close(number);
    if (!moved) this.#visitTerminal(state, number);
  }

  #checkDivergence(state: S, number: number): void {
    const found = this.#divergence?.(state) ?? null;
    if (found === null) return;
    const { start, steps } = this.#runTo(number);
    const { property, reason } = found;
    this.#findings.report({ type: 'invariant', property, reason, run: { start, steps: [...steps, ...found.steps] } });
    this.#stopped = this.#findings.isOver;
  }

  #next(state: S, action: A, number: number): S | null {
    try {
      return this.#model.next(state, action);
    } catch (error) {
      this.#findings.reportError(error, number, action);
      this.#stopped = this.#findings.isOver;
      return null;
    }
  }

  /** Adds a state to the visited set and returns its number. A new state is also checked and queued. */
  #visit(state: S, parent: number, depth: number): number {
    this.#model.fingerprint(state, this.#fingerprint);
    const number = this.#visited.add(this.#fingerprint, parent);
    if (number < 0) return -1 - number;
    this.#graph?.mark(number, state);
    if (this.#isNewAppearance(state)) {
      this.#findings.checkState(state, number);
      this.#stopped ||= this.#findings.isOver;
    }
    if (this.#model.prune?.(state)) {
      this.#pruned += 1;
      this.#findings.cut('prune', 1);
      return number;
    }
    this.#findings.cover(state);
    if (depth > this.#depth) this.#depth = depth;
    this.#frontier.push({ state, number, depth });
    if (this.#visited.size - this.#pruned >= this.#statesMax) this.#stop('states');
    return number;
  }

  #isNewAppearance(state: S): boolean {
    if (this.#model.appearance === undefined) return true;
    this.#model.appearance(state, this.#fingerprint);
    return this.#appearances.add(this.#fingerprint, NO_PARENT) >= 0;
  }

  #visitTerminal(state: S, number: number): void {
    this.#terminal += 1;
    this.#findings.recordOutcomes(state, number);
  }

  #findLassos(): void {
    const graph = this.#graph;
    for (const property of graph?.properties ?? []) {
      if (this.#findings.isOver || graph === null) return;
      const lasso = findLasso(graph, property);
      if (lasso === null) continue;
      const stem = runAlong(this.#model, this.#starts, this.#visited, lasso.stem);
      const isInCycle = (action: A, index: number) => graph.kindOf(action) === lasso.cycle[index]?.kind;
      const round = lasso.cycle.map(({ number }) => number);
      const cycle = stepsAlong(this.#model, lastState(stem), this.#visited, round, isInCycle);
      this.#findings.report({ type: 'eventually', property, run: this.#fromStart(stem), cycle });
    }
  }

  #runTo(number: number): Run<S, A> {
    return this.#fromStart(runTo(this.#model, this.#starts, this.#visited, number));
  }

  #fromStart(run: Run<S, A>): Run<S, A> {
    const { from } = this.#options;
    return from === undefined ? run : { start: from.start, steps: [...from.steps, ...run.steps] };
  }

  #stop(by: Cut['by']): void {
    this.#stopped = true;
    this.#findings.cut(by, this.#frontier.size);
  }

  #counts(): Counts {
    return {
      states: this.#visited.size - this.#pruned,
      generated: this.#generated,
      unchanged: this.#unchanged,
      terminal: this.#terminal,
      depth: this.#depth,
    };
  }
}

function frontierFor<S, A>(search: NonNullable<Options<S, A>['search']>, { packing }: Model<S, A>): Frontier<S> {
  if (search === 'dfs') return new Stack();
  if (typeof search === 'object' && search.type === 'best') return new BestFirst(search.score);
  return packing === undefined ? new Queue() : new PackedQueue(packing);
}
