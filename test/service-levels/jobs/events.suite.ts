import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../src/kernel/random.ts';
import { collectWarnings } from '../../../src/store/client/kv/warnings.fixture.ts';
import { Deployment, type Topology } from '../deployment.ts';
import type { Sample } from '../load.ts';
import { BUDGETS, type Budget, KILLED_TWICE, NO_EFFECT, USUAL_MS } from './budgets.ts';
import { EVENTS, type EventName } from './events.ts';
import { CRON_INTERVAL_MS, OWN_MS, Service } from './service.ts';

const WARM_UP_MS = 2_000;
const QUIET_MS = 2_000;

export interface Scenario {
  readonly seed: number;
  readonly topology: Topology;
  readonly instances: number;
  readonly event: EventName;
  /** How often the event happens in a row. */
  readonly times: number;
}

export function testScenario({ seed, topology, instances, event, times }: Scenario): void {
  const budget = event === 'killed instance' && times > 1 ? KILLED_TWICE : BUDGETS[event];
  test(`seed ${seed}, ${topology}, ${instances} instances: the impact of ${times} × "${event}" stays within its budget`, (t) =>
    Deployment.run(topology, seed, async (deployment) => {
      const warnings = collectWarnings(t);
      const service = new Service(deployment);
      const { samples } = service.load;
      await service.start(instances);
      await deployment.sleep(WARM_UP_MS + new Random(seed).integer(CRON_INTERVAL_MS));
      for (let round = 0; round < times; round += 1) await EVENTS[event](deployment, service);
      await deployment.sleep(budget.jobMs);
      const settled = samples.length;
      await deployment.sleep(QUIET_MS);
      await service.stop();

      const fired = [...deployment.meter.fired].filter((name) => !budget.mayFire.includes(name));
      const unexpected = warnings.filter(({ code }) => code !== 'transactionStarved' || event !== 'losing transaction');
      const violations = [
        ...service.violations,
        ...fired.map((name) => `${name} without its cause`),
        ...unexpected.map(({ message }) => message),
        ...judge(samples.slice(0, settled), budget, times),
        ...judge(samples.slice(settled), NO_EFFECT, 0).map((violation) => `afterwards, ${violation}`),
      ];
      assert(violations.length === 0, violations.join('; '));
    }));
}

/** Yields the first failure and the first excessive delay of each operation. */
function* judge(samples: readonly Sample[], budget: Budget, times: number): Generator<string> {
  const isExcused = (error: string) => budget.mayTimeOut && /^(Unavailable|UnknownOutcome)Error/.test(error);
  const runs = budget.mayFire.includes('second run') ? 1 + times : 1;
  for (const [operation, ownMs] of Object.entries(OWN_MS)) {
    const own = samples.filter((sample) => sample.operation === operation);
    const failed = own.find(({ error }) => error !== null && !isExcused(error));
    if (failed !== undefined) yield `${operation} at ${Math.round(failed.startMs)} ms failed: ${failed.error}`;
    const allowedMs =
      operation === 'checkout'
        ? USUAL_MS.checkout + budget.checkoutMs
        : USUAL_MS.job + runs * ownMs + times * budget.jobMs;
    const slow = own.find(({ tookMs }) => tookMs > allowedMs);
    if (slow !== undefined)
      yield `${operation} at ${Math.round(slow.startMs)} ms took ${Math.round(slow.tookMs)} ms, over ${allowedMs}`;
  }
}
