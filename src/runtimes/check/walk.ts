import { Random } from '../../kernel/random.ts';
import { Findings } from './findings.ts';
import { collisionProbability, type Fingerprint } from './fingerprint.ts';
import { lastState, type Model, type PrintedModel, printed, type Run, type Step } from './model.ts';
import { Deadline, type Options, type WalkSearch } from './options.ts';
import { ReportInterval } from './report-interval.ts';
import type { Counts, Progress, Result } from './result.ts';
import { NO_PARENT, VisitedSet } from './visited.ts';

/** Default depth limit of a walk. A longer walk is probably in a cycle. */
const STEPS_MAX = 1_000;
/** Maximum number of steps between progress reports and deadline checks. */
const STEPS_PER_YIELD = 1 << 13;

/**
 * Samples runs by random walks. Sampling can find violations but cannot prove their absence, so without a violation the
 * verdict is `cut` (inconclusive).
 */
export class RandomWalks<S, A> {
  readonly #model: PrintedModel<S, A>;
  readonly #options: Options<S, A>;
  readonly #search: WalkSearch;
  readonly #random: Random;
  readonly #findings: Findings<S, A>;
  readonly #visited = new VisitedSet();
  readonly #fingerprint: Fingerprint = { high: 0, low: 0 };
  readonly #starts: readonly S[];

  #steps: Step<S, A>[] = [];
  #start: S;
  #generated = 0;
  #unchanged = 0;
  #terminal = 0;
  #depth = 0;

  constructor(model: Model<S, A>, options: Options<S, A>, search: WalkSearch) {
    this.#model = printed(model);
    this.#options = options;
    this.#search = search;
    this.#random = new Random(search.seed);
    this.#findings = new Findings(model, options, (steps) => this.#path(steps));
    this.#starts = options.from === undefined ? [...model.initial()] : [lastState(options.from)];
    this.#start = this.#random.pick(this.#starts);
  }

  *run(): Generator<Progress, Result<S, A>, boolean> {
    const deadline = new Deadline(this.#options);
    const interval = new ReportInterval(STEPS_PER_YIELD, this.#options.clock);
    for (const _ of this.#walks()) {
      if (!interval.restartIfOver(this.#generated)) continue;
      const shouldContinue = yield { ...this.#counts(), waiting: 0 };
      if (shouldContinue && !deadline.isOver) continue;
      this.#findings.cut(shouldContinue ? 'time' : 'caller', 0);
      break;
    }
    if (!this.#findings.isOver) this.#findings.cut('sampling', 0);
    return {
      ...this.#findings.conclude(),
      ...this.#counts(),
      collisionProbability: collisionProbability(this.#visited.size),
      bytes: this.#visited.bytes,
    };
  }

  *#walks(): Generator<void> {
    for (let walks = 0; walks < this.#search.walks && !this.#findings.isOver; walks += 1) {
      yield;
      yield* this.#walk();
    }
  }

  /** Yields before each step, because one walk through a large system can take minutes. */
  *#walk(): Generator<void> {
    const stepsMax = this.#options.limits?.depth ?? STEPS_MAX;
    this.#start = this.#random.pick(this.#starts);
    this.#steps = [];
    let state = this.#start;
    this.#visit(state);
    while (!this.#model.prune?.(state)) {
      this.#findings.cover(state);
      if (this.#steps.length >= stepsMax || this.#findings.isOver) break;
      yield;
      const step = this.#draw(state);
      if (step === null) break;
      this.#findings.checkStep(state, step.action, step.state, this.#steps.length);
      this.#steps.push(step);
      state = step.state;
      this.#visit(state);
      this.#depth = Math.max(this.#depth, this.#steps.length);
    }
  }

  /** Takes a random enabled step. Returns null in a terminal state, or if the action threw. */
  #draw(state: S): Step<S, A> | null {
    for (const action of this.#random.shuffle([...this.#model.actions(state)])) {
      try {
        const next = this.#model.next(state, action);
        if (next !== null) return { action, state: next };
        this.#unchanged += 1;
      } catch (error) {
        this.#findings.reportError(error, this.#steps.length, action);
        return null;
      }
    }
    this.#terminal += 1;
    this.#findings.recordOutcomes(state, this.#steps.length);
    return null;
  }

  #visit(state: S): void {
    this.#generated += 1;
    this.#model.fingerprint(state, this.#fingerprint);
    if (this.#visited.add(this.#fingerprint, NO_PARENT) >= 0) this.#findings.checkState(state, this.#steps.length);
  }

  /** Returns the first `count` steps of the current walk. */
  #path(count: number): Run<S, A> {
    const { from } = this.#options;
    const steps = this.#steps.slice(0, count);
    return from === undefined ? { start: this.#start, steps } : { start: from.start, steps: [...from.steps, ...steps] };
  }

  #counts(): Counts {
    return {
      states: this.#visited.size,
      generated: this.#generated,
      unchanged: this.#unchanged,
      terminal: this.#terminal,
      depth: this.#depth,
    };
  }
}
