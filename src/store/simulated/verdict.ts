/** The line that a passing test prints: what it has survived, and what was not tried. */
import type { NodeId } from '../../kernel/address.ts';
import { pluralize } from '../../kernel/text/pluralize.ts';
import { printable } from '../../kernel/text/printable.ts';
import { randomKindsOf } from './faults/plan.ts';
import { PointSummary } from './points/summary.ts';
import { callersOfObserver } from './report/observer-calls.ts';
import type { RunRecord } from './run-record.ts';
import type { Stage } from './stages.ts';

const ONLY_ONE_POINT = 'not tried: the rest of the thorough test (remove faultPoints.only)';

export class Verdict {
  readonly points: PointSummary = new PointSummary();
  readonly #stages: readonly Stage[];
  readonly #isThorough: boolean;
  readonly #observerCallers = new Set<NodeId>();
  /** Number of runs with random faults in which the test returned before the faults had ended. */
  #earlyCount = 0;

  constructor(stages: readonly Stage[]) {
    this.#stages = stages;
    this.#isThorough = stages.some(({ options }) => options.thorough === true);
  }

  /**
   * Records a passing run. Every run is needed, because a program may call the test's own machine only after a fault.
   */
  addRun({ events, tracked, hasReturnedEarly }: RunRecord): void {
    if (!this.#isThorough) return;
    if (!tracked && hasReturnedEarly) this.#earlyCount += 1;
    for (const machine of callersOfObserver(events)) this.#observerCallers.add(machine);
  }

  /** Returns the verdict line, or null for a test with only ordinary random or given faults, which passes silently. */
  describe(): string | null {
    const settings = this.#stages.find(({ points }) => points !== null)?.points ?? null;
    const { untried } = this.points;
    const atPoints = settings === null ? [] : this.points.describe(settings);
    if (!this.#isThorough) return settings && [...atPoints, untried.describe(settings)].join('; ');
    const random = this.#stages.find(({ points }) => points === null);
    if (random === undefined) return [...atPoints, ...this.#describeObserverCalls(), ONLY_ONE_POINT].join('; ');
    return [
      ...atPoints,
      ...(settings === null ? [] : this.points.describeLackOfCalls(settings)),
      `survived ${pluralize(random.seedCount, 'seed')} of random faults`,
      ...this.#describeEarlyEnds(),
      ...this.#describeObserverCalls(),
      untried.describeAfterRandomFaults(settings, randomKindsOf(random.options)),
    ].join('; ');
  }

  #describeEarlyEnds(): string[] {
    if (this.#earlyCount === 0) return [];
    return [`the test ended before the faults of ${pluralize(this.#earlyCount, 'seed')} were over, so await healed()`];
  }

  #describeObserverCalls(): string[] {
    if (this.#observerCallers.size === 0) return [];
    const callers = new Intl.ListFormat('en').format([...this.#observerCallers].sort().map(printable));
    return [
      `${callers} called the observer, which no random fault reaches: serve each fake on a machine of its own, with run()`,
    ];
  }
}
