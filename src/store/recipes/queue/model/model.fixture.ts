/** The properties of the queue's protocol, and the model that the checker explores. */

import assert from 'node:assert/strict';
import { describeResult } from '../../../../runtimes/check/describe.ts';
import { explore } from '../../../../runtimes/check/explore.ts';
import { Hasher } from '../../../../runtimes/check/fingerprint.ts';
import type { Model, Properties } from '../../../../runtimes/check/model.ts';
import { admittedKeys, idIn, jobAt, looksCompleted, stateKeys } from './protocol.fixture.ts';
import { keysBelow } from './store.fixture.ts';
import { describeState, initialState, type Scenario, type State, type Step, stepsOf } from './system.fixture.ts';

export function queueModel(scenario: Scenario): Model<State, Step> {
  const hasher = new Hasher();
  const isDrained = ({ store, clients, late }: State): boolean =>
    clients.every(({ calls }, index) => calls === scenario.clients[index]?.length) &&
    late.length === 0 &&
    stateKeys(store).length === 0;
  return {
    initial: () => [initialState(scenario)],
    actions: (state) => stepsOf(scenario, state),
    next: (_, step) => step.take(),
    fingerprint: (state, into) => hasher.reset().text(describeState(state)).finish(into),
    describeAction: ({ name }) => name,
    describeStep: (_before, _step, after) => (after === null ? [] : [keysBelow(after.store, '').join(' ')]),
    fairness: ({ actor }) => actor,
    properties: {
      invariants: { ...jobInvariants(scenario), ...groupInvariants(scenario) },
      eventually: { 'no job is stuck': isDrained },
    },
  };
}

/** Explores every state of the scenario, and returns their number. */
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

function jobInvariants(scenario: Scenario): Invariants {
  const ids = [...new Set(scenario.clients.flat().flatMap((call) => call.split(' ').slice(1)))];
  return {
    'every job is in one state, written or cancelled': ({ store, added }) => {
      const places = [...stateKeys(store).map((key) => jobAt(store, key)), ...keysBelow(store, 'history/').map(idIn)];
      return offender(added.find((job) => !places.includes(job))) ?? duplicate(places);
    },
    'no two live workers hold one job': ({ store, workers }) =>
      duplicate(
        workers
          .filter(({ name }) => !store.expiredLeases.includes(name))
          .flatMap(({ running }) => running.map(({ job }) => job)),
      ),
    'a higher priority goes first': ({ overtook }) => offender(overtook),
    'a stall counts unless its outage was reported': ({ misjudged }) => offender(misjudged),
    'a claim is started at most once': ({ starts }) => duplicate(starts),
    "a job's write commits at most once": ({ store }) =>
      offender(keysBelow(store, 'history/written/').find((key) => store.keys[key]?.version !== 1)),
    // This is checked in every later state too, so a late request cannot make a report false.
    'what done() reports is true': ({ store, reports }) =>
      offender(
        reports.find((line) => {
          const [job, worker, report] = line.split(' ');
          const isWritten = store.keys[`history/written/${job}`]?.value === worker;
          return report !== 'unknown' && isWritten !== (report === 'succeeded');
        }),
      ),
    'a job that looks completed is completed': ({ store, added }) =>
      offender(
        ids.find((id) => {
          const job = added.findLast((each) => each.startsWith(id));
          return looksCompleted(scenario, store, id) && !(`history/written/${job}` in store.keys);
        }),
      ),
  };
}

function groupInvariants({ groupLimit }: Scenario): Invariants {
  if (groupLimit === undefined) return {};
  return {
    'a group stays within its limit': ({ store }) => {
      const admitted = admittedKeys(store);
      return admitted.length > groupLimit ? admitted.join() : null;
    },
    'a group starts its jobs in order': ({ store, added }) => {
      if (store.expiredLeases.length > 0) return null; // a requeued job waits again
      const rank = (key: string): number => added.indexOf(jobAt(store, key));
      const oldestWaiting = Math.min(...keysBelow(store, 'waiting/').map(rank));
      return offender(keysBelow(store, 'active/').find((key) => rank(key) > oldestWaiting));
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
