/** Runs a load with and without an event, and compares the difference with the event's budget. */
import { type Budget, CONTROL_MS_MAX, COST_FACTOR_MAX, NO_EFFECT } from './budgets.ts';
import { Deployment, type Topology } from './deployment.ts';
import { EVENTS, type EventName } from './events.ts';
import { Load, type Sample } from './load.ts';
import type { Cost } from './meter.ts';
import type { Workload } from './operations.ts';

const WARM_UP_MS = 1_500;
/**
 * Length of the quiet period in which behaviour must be back to normal. It is longer than the recovery of a
 * transaction.
 */
const QUIET_MS = 2_000;
const CONTROL_PERIODS = 3;

export interface Control {
  readonly topology: Topology;
  readonly seed: number;
  readonly workload: Workload;
  readonly slowestMs: ReadonlyMap<string, number>;
  /** Cost of the last quiet period. */
  readonly cost: Cost;
  readonly violations: readonly string[];
}

interface Period {
  readonly title: string;
  readonly budget: Budget;
  /** The operations that started in the period. */
  readonly samples: readonly Sample[];
  readonly fired: readonly string[];
}

export function runControl(topology: Topology, seed: number, workload: Workload): Promise<Control> {
  return Deployment.run(topology, seed, async (deployment) => {
    const load = new Load(deployment, workload);
    await deployment.sleep(WARM_UP_MS);
    const endPeriod = beginPeriod(deployment, load);
    await deployment.sleep((CONTROL_PERIODS - 1) * QUIET_MS);
    const cost = await deployment.meter.count(() => deployment.sleep(QUIET_MS));
    const period = endPeriod('without an event', { ...NO_EFFECT, extraMs: CONTROL_MS_MAX });
    await load.stop();
    const slowestMs = new Map(
      [...byOperation(period)].map(([operation, samples]) => [operation, slowest(samples).tookMs]),
    );
    return { topology, seed, workload, slowestMs, cost, violations: judge(period, new Map()) };
  });
}

/**
 * Returns the violations of the budget. Hash checks run throughout, so that any event could cause a quarantine.
 * @param bursts  how often the event happens in a row, before each quiet period
 */
export function runEvent(
  control: Control,
  event: EventName,
  budget: Budget,
  bursts: readonly number[],
): Promise<string[]> {
  return Deployment.run(control.topology, control.seed, async (deployment) => {
    const load = new Load(deployment, control.workload);
    await deployment.sleep(WARM_UP_MS);
    deployment.startHashChecks();
    const founders = deployment.members.length;
    const periods: Period[] = [];
    const violations: string[] = [];
    let round = 0;
    for (const count of bursts) {
      const endEvent = beginPeriod(deployment, load);
      for (let left = count; left > 0; left -= 1)
        await EVENTS[event](deployment, load, round++).catch((error) => violations.push(`the event failed: ${error}`));
      await deployment.sleep(budget.settlesMs);
      periods.push(endEvent(`until event ${round} has settled`, budget));
      const endQuiet = beginPeriod(deployment, load);
      const cost = await deployment.meter.count(() => deployment.sleep(QUIET_MS));
      periods.push(endQuiet(`after event ${round}`, NO_EFFECT));
      await deployment.sleep(CONTROL_MS_MAX); // the next event must not delay this period's last operations
      for (const unit of ['requests', 'writes', 'bytes'] as const) {
        const allowed = Math.round((COST_FACTOR_MAX * control.cost[unit] * deployment.members.length) / founders);
        if (cost[unit] > allowed) violations.push(`after event ${round}: ${cost[unit]} ${unit}, over ${allowed}`);
      }
    }
    await load.stop();
    return [...violations, ...periods.flatMap((period) => judge(period, control.slowestMs))];
  });
}

/** Starts a measurement period, and returns the function that ends it. */
function beginPeriod({ meter }: Deployment, { samples }: Load): (title: string, budget: Budget) => Period {
  const first = samples.length;
  meter.fired.clear();
  return (title, budget) => ({ title, budget, samples: samples.slice(first), fired: [...meter.fired] });
}

function judge(period: Period, controlMs: Control['slowestMs']): string[] {
  const { mayFail, mayFire, extraMs } = period.budget;
  const violations = period.fired.filter((name) => !mayFire.includes(name)).map((name) => `${name} without its cause`);
  for (const [operation, samples] of byOperation(period)) {
    const failed = samples.filter(({ error }) => error !== null);
    if (failed.length > 0 && !mayFail.includes(operation))
      violations.push(
        `${operation} failed ${failed.length} of ${samples.length} times, first at ${failed[0].startMs} ms: ${failed[0].error}`,
      );
    const { startMs, tookMs } = slowest(samples);
    const allowedMs = (controlMs.get(operation) ?? 0) + extraMs;
    if (tookMs > allowedMs)
      violations.push(`${operation} at ${startMs} ms took ${Math.round(tookMs)} ms, over ${Math.round(allowedMs)}`);
  }
  return violations.map((violation) => `${period.title}: ${violation}`);
}

function byOperation({ samples }: Period): Map<string, Sample[]> {
  return Map.groupBy(samples, ({ operation }) => operation);
}

function slowest(samples: readonly Sample[]): Sample {
  return samples.reduce((a, b) => (b.tookMs > a.tookMs ? b : a));
}
