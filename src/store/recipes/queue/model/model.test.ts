// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore } from '../../../../runtimes/check/explore.ts';
import { assertHolds, queueModel } from './model.fixture.ts';
import type { Mistake } from './protocol.fixture.ts';
import type { Scenario } from './system.fixture.ts';

const NO_FAULTS = { workers: 1, concurrency: 1, timeouts: 0, expiries: 0 };
const TWO_JOBS = [['add a', 'add b']];
const SCENARIOS = {
  'two workers': { ...NO_FAULTS, clients: [['add a']], workers: 2, timeouts: 1, expiries: 1 },
  'two timeouts': { ...NO_FAULTS, clients: TWO_JOBS, concurrency: 2, timeouts: 2 },
  'an id that is added again': { ...NO_FAULTS, clients: [['add a', 'cancel a', 'add a']], concurrency: 2, timeouts: 1 },
  'a group with a crash': { ...NO_FAULTS, clients: TWO_JOBS, groupLimit: 1, expiries: 1 },
  'a group with a cancellation': {
    ...NO_FAULTS,
    clients: [['add a', 'add b', 'cancel a']],
    groupLimit: 1,
    timeouts: 1,
  },
  'a group with two slots': { ...NO_FAULTS, clients: [['add a', 'add b', 'add c']], groupLimit: 2, hints: 'readFirst' },
  'a hint and a priority': { ...NO_FAULTS, clients: [['add a', 'add b', 'add u', 'cancel b']], hints: 'claimFirst' },
  'an early hint and a priority': { ...NO_FAULTS, clients: [['add a', 'add b', 'add u']], hints: 'readFirst' },
  'a watch and a priority': { ...NO_FAULTS, clients: [['add a', 'add b u', 'cancel a']], watches: true },
  'a watch and an id that is added again': {
    ...NO_FAULTS,
    clients: [['add a', 'cancel a', 'add a']],
    watches: true,
    timeouts: 1,
  },
  'a watch and a group with two slots': { ...NO_FAULTS, clients: TWO_JOBS, groupLimit: 2, watches: true },
  'a drain': { ...NO_FAULTS, clients: [['add a', 'cancel a', 'end drain'], ['add b']], groupLimit: 1, timeouts: 1 },
  'an outage': { ...NO_FAULTS, clients: [['add a']], workers: 2, expiries: 1, countsStalls: true },
} satisfies Record<string, Scenario>;

for (const [name, scenario] of Object.entries(SCENARIOS)) {
  test(`the queue's protocol holds for ${name}`, (t) => t.diagnostic(`${assertHolds(scenario)} states`));
}

const STUCK = 'no job is stuck';
const ONE_STATE = 'every job is in one state, written or cancelled';
const TRUE_REPORT = 'what done() reports is true';
const FAIR_STALL = 'a stall counts unless its outage was reported';
const BY_PRIORITY = 'a higher priority goes first';
const NOT_FORGOTTEN = 'a blocked group has a request or no free slot';

/** For each mistake, a scenario above that shows it, and the property that it breaks first. */
const CAUGHT: Record<Mistake, readonly [keyof typeof SCENARIOS, string]> = {
  'a claim does not compare the waiting key': ['two workers', ONE_STATE],
  'no fence after an unknown claim': ['an id that is added again', STUCK],
  'no read of the active jobs after a fence': ['an id that is added again', STUCK],
  'no new fence after a late one': ['two timeouts', STUCK],
  'a job that ended during the read of the active jobs counts as not running': [
    'two timeouts',
    'a claim is started at most once',
  ],
  'a completion compares nothing': ['two timeouts', "a job's write commits at most once"],
  'a completion compares the key but not the token': ['an id that is added again', ONE_STATE],
  'success is inferred from the absence of the claim': ['an id that is added again', TRUE_REPORT],
  'failure is inferred from the absence of the claim': ['two workers', TRUE_REPORT],
  'a missing receipt is trusted after the lease has ended': ['two workers', TRUE_REPORT],
  'completed is inferred from the absence of the job': ['two workers', 'a job that looks completed is completed'],
  'a cancellation does not compare the state key': ['an id that is added again', ONE_STATE],
  'a drain deletes requests without comparing the blocked jobs': ['a drain', NOT_FORGOTTEN],
  'the jobs of a live worker are requeued': ['two workers', 'no two live workers hold one job'],
  'a requeue does not compare the claim': ['two workers', ONE_STATE],
  'a requeue frees the slot': ['a group with a crash', 'a group stays within its limit'],
  'requests are deleted without their compare': ['a group with a crash', NOT_FORGOTTEN],
  'a slot is left free without comparing the blocked jobs': ['a group with two slots', NOT_FORGOTTEN],
  'an admission does not compare the chosen jobs': ['a group with a cancellation', ONE_STATE],
  'the end of a job writes a request only if there is none': ['a group with a crash', NOT_FORGOTTEN],
  'the newest job is admitted': ['a group with a crash', 'a group admits its jobs in the order of their addition'],
  'a worker passes over a job of the group': ['a group with two slots', 'a group starts its jobs in order'],
  'a claim from a hint does not compare the higher priorities': ['a hint and a priority', BY_PRIORITY],
  'a claim from a watch does not compare the higher priorities': ['a watch and a priority', BY_PRIORITY],
  'a claim from a watch compares with the latest revision instead of that of the watch': [
    'a watch and a priority',
    BY_PRIORITY,
  ],
  'a watch shows a part of a revision with two priorities': ['a watch and a priority', BY_PRIORITY],
  'a watch shows a part of a revision that admits two jobs': [
    'a watch and a group with two slots',
    'a group starts its jobs in order',
  ],
  'only the requeue reads the report of an outage': ['an outage', FAIR_STALL],
  'a crash is taken for an outage': ['an outage', FAIR_STALL],
};

for (const [mistake, [scenario, property]] of Object.entries(CAUGHT)) {
  test(`the checker catches it if ${mistake}`, () => {
    const { violations } = explore(queueModel({ ...SCENARIOS[scenario], mistake: mistake as Mistake }));
    assert.partialDeepStrictEqual(violations, [{ property }]);
  });
}
