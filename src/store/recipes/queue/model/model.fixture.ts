/** The properties of the queue's protocol, and the model that the checker explores. */

import assert from 'node:assert/strict';
import { describeResult } from '../../../../runtimes/check/describe.ts';
import { explore } from '../../../../runtimes/check/explore.ts';
import { Hasher } from '../../../../runtimes/check/fingerprint.ts';
import type { Model, Properties } from '../../../../runtimes/check/model.ts';
import { admittedKeys, idIn, jobAt, stateKeys } from './protocol.fixture.ts';
import type { Scenario } from './scenarios.fixture.ts';
import { describeState, type State, type Step } from './state.fixture.ts';
import { keysBelow } from './store.fixture.ts';
import { initialState, stepsOf } from './system.fixture.ts';

export function queueModel(scenario: Scenario): Model<State, Step> {
  const hasher = new Hasher();
  const isDrained = ({ store, calls, workers, late }: State): boolean =>
    calls === scenario.calls.length &&
    late.length === 0 &&
    workers.every(({ jobs, isSilent, closing }) => isSilent || (jobs.length === 0 && closing === 'no')) &&
    (stateKeys(store).length === 0 || 'paused' in store.keys);
  return {
    initial: () => [initialState(scenario)],
    actions: (state) => stepsOf(scenario, state),
    next: (_, step) => step.take(),
    fingerprint: (state, into) => hasher.reset().text(describeState(state)).finish(into),
    describeAction: ({ name }) => name,
    describeStep: (_before, _step, after) => (after === null ? [] : [keysBelow(after.store, '').join(' ')]),
    fairness: ({ actor }) => actor,
    properties: {
      invariants: { ...JOB_INVARIANTS, ...groupInvariants(scenario) },
      steps: { 'a paused queue gives out no job': claimWhilePaused },
      eventually: { 'no job is stuck': isDrained },
    },
  };
}

/** Model-checks the scenario, and returns the number of states explored. */
export function assertHolds(scenario: Scenario): number {
  const model = queueModel(scenario);
  const result = explore(model);
  if (result.verdict !== 'holds') assert.fail(describeResult(model, result));
  return result.states;
}

type Invariants = NonNullable<Properties<State, Step>['invariants']>;

const offender = (found: string | undefined): string | null => found ?? null;
const duplicate = (items: readonly string[]): string | null =>
  offender(items.find((item, at) => items.indexOf(item) !== at));

const offence =
  (kind: NonNullable<State['offence']>[0]) =>
  (state: State): string | null =>
    state.offence?.[0] === kind ? state.offence[1] : null;

function claimWhilePaused({ store }: State, _: Step, after: State): string | null {
  return 'paused' in store.keys
    ? offender(keysBelow(after.store, 'active/').find((key) => !(key in store.keys)))
    : null;
}

const JOB_INVARIANTS: Invariants = {
  'every job is in one state, completed or cancelled': ({ store, added }) => {
    const places = [...stateKeys(store).map((key) => jobAt(store, key)), ...keysBelow(store, 'history/').map(idIn)];
    return offender(added.find((job) => !places.includes(job))) ?? duplicate(places);
  },
  'no two live workers hold one job': ({ store, workers }) =>
    duplicate(
      workers
        .filter(({ name }) => !store.expiredLeases.includes(name))
        .flatMap(({ jobs }) => jobs.flatMap(({ job, phase }) => (phase === 'unwanted' ? [] : [job]))),
    ),
  'a higher priority goes first': offence('overtook'),
  'a stall counts unless its outage was reported': offence('misjudged'),
  'a closing worker leaves no claim behind': offence('abandoned'),
  'no job is claimed for a silent worker': offence('unheard'),
  'a claim is started at most once': ({ starts }) => duplicate(starts),
  'a job completes at most once': ({ store }) =>
    offender(keysBelow(store, 'history/written/').find((key) => store.keys[key]?.version !== 1)),
  // This invariant is checked in every later state too, which shows that a delayed request cannot falsify a report.
  'a completion is reported exactly if it has committed': ({ store, reports }) =>
    offender(
      reports.find((line) => {
        const [job, worker, report] = line.split(' ');
        const isWritten = store.keys[`history/written/${job}`]?.value === worker;
        return report !== 'unknown' && isWritten !== (report === 'succeeded');
      }),
    ),
};

function groupInvariants({ groupLimit }: Scenario): Invariants {
  if (groupLimit === undefined) return {};
  return {
    'a group stays within its limit': ({ store }) => {
      const admitted = admittedKeys(store);
      return admitted.length > groupLimit ? admitted.join() : null;
    },
    'a group starts its jobs in order': ({ added, claimed, store }) => {
      const unclaimed = keysBelow(store, 'waiting/').filter((key) => !claimed.includes(jobAt(store, key)));
      const oldest = Math.min(...unclaimed.map((key) => added.indexOf(jobAt(store, key))));
      return offender(claimed.find((job) => added.indexOf(job) > oldest));
    },
    'a group admits its jobs in the order of their addition': ({ store, added }) => {
      const rank = (key: string): number => added.indexOf(jobAt(store, key));
      const oldestBlocked = Math.min(...keysBelow(store, 'blocked/').map(rank));
      return offender(admittedKeys(store).find((key) => rank(key) > oldestBlocked));
    },
    'a blocked group has a request or no free slot': ({ store }) =>
      keysBelow(store, 'requests/').length > 0 || keysBelow(store, 'slots/').length >= groupLimit
        ? null
        : offender(keysBelow(store, 'blocked/')[0]),
  };
}
