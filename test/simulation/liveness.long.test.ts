import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPlan } from '../../src/lab/scenarios/trial.ts';
import { Auth } from '../../src/store/machine/auth/auth.ts';
import { Watcher } from '../../src/store/sharding/watch/watcher.ts';
import { storeTrial } from '../../src/store/verification/scenarios/system.ts';
import { everyNth } from '../support/seeds.ts';
import { scenarioOf } from './shipped.ts';

const SEEDS_MAX = 40;
const SHORT = { ...scenarioOf('link-cut'), durationMs: 3_000 };

/** Returns the first seed that violates the property. */
function findViolation(scenario: typeof SHORT, property: string, relays = true): number {
  const trial = storeTrial(scenario);
  for (let seed = 1; seed <= SEEDS_MAX; seed += 1) {
    const plan = trial.plan(seed);
    const protocol = trial.protocol(plan);
    const { failure } = runPlan({ ...protocol, checks: { ...protocol.checks, relays } }, plan, { scenario: 'test' });
    if (failure?.property === property) return seed;
  }
  assert.fail(`${SEEDS_MAX} seeds did not violate '${property}'`);
}

const MAJORITY = { withinMs: 10_000, oneLink: false };

const SCENARIOS = {
  'a sharded store with one cut link': SHORT,
  'a sharded store with a healthy majority': { ...SHORT, liveness: MAJORITY },
  'a single group with a healthy majority': { ...SHORT, liveness: MAJORITY, shards: null },
};

for (const [name, scenario] of everyNth(3, Object.entries(SCENARIOS))) {
  test(`${name} makes progress with message relays, and fails the liveness check without them`, () => {
    const seed = findViolation(scenario, 'progressUnderFaults', false);
    const trial = storeTrial(scenario);
    const { failure, world } = trial.run(trial.plan(seed));
    assert.equal(failure, null);
    assert(world.relayStatistics.relayed > 0);
  });
}

test("the 'watches' property catches a watch that does not wait for its other shards", (t) => {
  t.mock.getter(Watcher.prototype, 'completeThrough', function (this: Watcher) {
    return Math.max(...this.feeds.map(({ through }) => through));
  });
  findViolation(SHORT, 'watches');
});

test("the 'permissions' property catches a store that denies nothing", (t) => {
  t.mock.method(Auth.prototype, 'authorize', () => null);
  findViolation(SHORT, 'permissions');
});

test("the liveness check passes without a link from the leader to a native client's machine", () => {
  const trial = storeTrial({ ...SHORT, shards: null, workload: { ...SHORT.workload, through: 'native' }, reaches: [] });
  const plan = trial.plan(1);
  const links = plan.system.nodes.flatMap((member) => plan.system.nodes.map((other) => [member, `to-${other}`]));
  const remote = links.filter(([member, client]) => client !== `to-${member}`);
  const { failure } = trial.run({ ...plan, faults: [{ type: 'partition', atMs: 2_000, forMs: 1_000, links: remote }] });
  assert.equal(failure, null);
});
