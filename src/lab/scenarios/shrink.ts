import { exponential } from '../../kernel/logarithm.ts';
import { Random } from '../../kernel/random.ts';
import { counted } from '../../runtimes/check/counted.ts';
import type { StartedFault } from '../../runtimes/sim/aimed-faults.ts';
import type { Fault } from '../../runtimes/sim/faults.ts';
import { fewer, fewerFaults, type Minimisation } from '../../runtimes/sim/minimise.ts';
import type { Mishap } from '../../runtimes/sim/options.ts';
import type { Failure, Outcome, Plan, Resumable, Trial } from './trial.ts';

export interface FailingPlan<D = unknown> {
  readonly plan: Plan<D>;
  readonly failure: Failure;
  readonly mishaps: readonly Mishap[];
  /** The aimed faults that started. */
  readonly aimedFaults?: readonly StartedFault[];
  readonly steps: number;
}

/** Pairs a plan with its failure. Returns null if the run passed. */
export function failingPlan<D>(
  plan: Plan<D>,
  { failure, mishaps, aimedFaults, statistics }: Outcome,
): FailingPlan<D> | null {
  return failure === null ? null : { plan, failure, mishaps, aimedFaults, steps: statistics.steps };
}

const RUNS_MAX = 5_000;
/** Step budget for all shrinking runs: about half a minute for the store, and much less for most protocols. */
const STEPS_MAX = 3_000_000;
/** Run and step budgets for the search for a single-fault counterexample. */
const SINGLE_FAULT_RUNS_MAX = 3_000;
const SINGLE_FAULT_STEPS_MAX = 200_000;

/**
 * Shrinks a failing plan: searches for a plan that violates the same property with fewer faults, operations and steps.
 * One shrinking pass can enable another, so the passes repeat until none makes progress. The result is deterministic.
 */
export function* shrink<D>(
  trial: Trial<D>,
  found: FailingPlan<D>,
): Resumable<{ readonly failing: FailingPlan<D>; readonly runs: number }> {
  let smallest = found;
  let runs = 0;
  let steps = 0;
  const search = searchFrom(trial, () => smallest);
  for (let next = search.next(); !next.done && runs < RUNS_MAX && steps < STEPS_MAX;) {
    const outcome = trial.run(next.value);
    runs += 1;
    steps += outcome.statistics.steps;
    const failing = failingPlan(next.value, outcome);
    const isSmaller = failing !== null && isSameFailure(failing.failure, found.failure) && !isWorse(failing, smallest);
    if (isSmaller) smallest = failing;
    if (!(yield `seed ${found.plan.seed} fails; shrinking, run ${runs}: ${counted(smallest.steps, 'step')}`)) break;
    next = search.next(isSmaller);
  }
  return { failing: smallest, runs };
}

/**
 * Whether two failures are the same. A property that throws is a different failure from that property being violated.
 */
function isSameFailure(one: Failure, other: Failure): boolean {
  return one.property === other.property && (one.frames === undefined) === (other.frames === undefined);
}

/** Compares plans by number of faults, then operations, then steps. A run more than twice as long is always worse. */
function isWorse<D>(one: FailingPlan<D>, other: FailingPlan<D>): boolean {
  if (one.steps > 2 * other.steps) return true;
  const [a, b] = [sizes(one), sizes(other)];
  const at = a.findIndex((size, index) => size !== b[index]);
  return at !== -1 && (a[at] ?? 0) > (b[at] ?? 0);
}

function sizes<D>({ plan, mishaps, steps }: FailingPlan<D>): readonly number[] {
  const targetCounts = [...plan.faults, ...(plan.aimedFaults ?? [])].map((fault) =>
    'message' in fault ? 1 : ('nodes' in fault ? fault.nodes : fault.links).length,
  );
  return [targetCounts.reduce((sum, count) => sum + count, mishaps.length), plan.operations.length, steps];
}

type Search<D> = Generator<Plan<D>, void, boolean>;

/** @param smallest  returns the smallest failing plan found so far */
function* searchFrom<D>(trial: Trial<D>, smallest: () => FailingPlan<D>): Search<D> {
  const all = smallest();
  let before = all;
  for (let round = 1; round === 1 || isWorse(before, smallest()); round += 1) {
    before = smallest();
    yield* shortenDuration(smallest);
    yield* mapCandidates(fewerFaults(smallest().plan.faults), (faults) => ({ ...smallest().plan, faults }));
    yield* mapCandidates(fewerFaults(smallest().plan.aimedFaults ?? []), (aimedFaults) => ({
      ...smallest().plan,
      aimedFaults,
    }));
    yield* shortenDuration(smallest);
    yield* mapCandidates(fewer(smallest().mishaps), (mishaps) => withMishaps(smallest().plan, mishaps));
    yield* mapCandidates(fewer(smallest().plan.operations), (operations) => ({ ...smallest().plan, operations }));
    yield* trimIdleStart(smallest);
    yield* withOneFault(trial, smallest, { all, round });
  }
}

/**
 * Searches for a failing plan with only one fault, by trying single faults at random times and with the network
 * settings of other seeds. This often finds a shorter failing run even when simply removing faults from the current
 * plan does not.
 */
function* withOneFault<D>(
  trial: Trial<D>,
  smallest: () => FailingPlan<D>,
  { all, round }: { readonly all: FailingPlan<D>; readonly round: number },
): Search<D> {
  const { faults, aimedFaults = [], seed } = all.plan;
  const kinds = [...new Set([...faults, ...all.mishaps].map(({ type }) => type)), ...aimedFaults];
  const random = new Random(`${seed}/${round}`);
  const triesMax = Math.min(SINGLE_FAULT_RUNS_MAX, SINGLE_FAULT_STEPS_MAX / (1 + smallest().steps)) / round ** 2;
  for (let chance = 1; chance <= triesMax; chance += 1) {
    const [faultCount = 0] = sizes(smallest());
    if (faultCount === 0 || (faultCount === 1 && chance > triesMax / 10)) return;
    const { plan } = smallest();
    const kind = random.pick(kinds);
    const fault = random.pick([...faults.filter(({ type }) => type === kind), null]);
    const mishap = random.pick([...all.mishaps.filter(({ type }) => type === kind), null]);
    const mishaps = mishap === null ? [] : [{ ...mishap, message: 1 + random.integer(mishap.message) }];
    const network = trial.network(seed + chance);
    yield {
      ...plan,
      chance,
      faults: fault === null ? [] : [randomizeFault(fault, plan.durationMs, random)],
      ...(plan.aimedFaults && { aimedFaults: aimedFaults.filter((aimed) => aimed === kind) }),
      network: { ...network, mishaps },
    };
  }
}

/** Restricts a fault to one of its nodes, and gives it a random start and duration from a log-uniform distribution. */
function randomizeFault(fault: Fault, withinMs: number, random: Random): Fault {
  const draw = (): number => withinMs * exponential(-random.between(0, 8));
  const elsewhere = { ...fault, atMs: draw(), ...('forMs' in fault && { forMs: draw() }) };
  return 'nodes' in elsewhere ? { ...elsewhere, nodes: [random.pick(elsewhere.nodes)] } : elsewhere;
}

function* mapCandidates<T, D>(search: Minimisation<T>, planOf: (part: T) => Plan<D>): Search<D> {
  let next = search.next();
  while (!next.done) next = search.next(yield planOf(next.value));
}

function withMishaps<D>(plan: Plan<D>, mishaps: readonly Mishap[]): Plan<D> {
  return { ...plan, network: { ...plan.network, mishaps } };
}

function* shortenDuration<D>(smallest: () => FailingPlan<D>): Search<D> {
  const { plan, failure } = smallest();
  if (!failure.inTheEnd) {
    if (failure.atMs < plan.durationMs) yield cutAt(plan, failure.atMs);
    return;
  }
  while (smallest().plan.durationMs > 1) {
    const half = cutAt(smallest().plan, smallest().plan.durationMs / 2);
    if (!(yield half)) return;
  }
}

/** Tries to remove the idle time before the first fault or operation. */
function* trimIdleStart<D>(smallest: () => FailingPlan<D>): Search<D> {
  const { plan } = smallest();
  const firstMs = Math.min(...[...plan.faults, ...plan.operations].map(({ atMs }) => atMs));
  for (const share of firstMs > 0 && firstMs < Number.POSITIVE_INFINITY ? [1, 0.75, 0.5, 0.25] : []) {
    if (yield shifted(plan, share * firstMs)) return;
  }
}

function shifted<D>(plan: Plan<D>, byMs: number): Plan<D> {
  return {
    ...plan,
    durationMs: plan.durationMs - byMs,
    faults: plan.faults.map((fault) => ({ ...fault, atMs: fault.atMs - byMs })),
    operations: plan.operations.map((operation) => ({ ...operation, atMs: operation.atMs - byMs })),
  };
}

function cutAt<D>(plan: Plan<D>, durationMs: number): Plan<D> {
  return {
    ...plan,
    durationMs,
    faults: plan.faults.filter(({ atMs }) => atMs < durationMs).map((fault) => endingBy(fault, durationMs)),
    operations: plan.operations.filter(({ atMs }) => atMs < durationMs),
  };
}

function endingBy(fault: Fault, untilMs: number): Fault {
  return 'forMs' in fault ? { ...fault, forMs: Math.min(fault.forMs, untilMs - fault.atMs) } : fault;
}
