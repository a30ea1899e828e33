/** Each scenario is just large enough for some rules to matter. The group left has a and b; right has c and d. */
import { address } from '../../kernel/address.ts';
import type { Request } from './client.ts';
import type { Attempt, Entry, Order } from './messages.ts';
import { at, type Scenario } from './system.ts';

const put = (...keys: string[]): Request => ({ put: keys });
const get = (key: string): Request => ({ type: 'get', keys: [key] });
const range = (...keys: string[]): Request => ({ type: 'range', keys });
const watch = (...keys: string[]): Request => ({ type: 'watch', keys });

/** Makes the first attempt of a transaction that puts a key of each group. */
function attemptOf(id: string, keys: readonly [left: string, right: string]): Attempt {
  const shares = keys.map((key, index) => ({ group: address(index === 0 ? 'left' : 'right'), epoch: 1, keys: [key] }));
  return { id: `${id}/1`, transaction: { id, put: keys }, shares, age: 0, began: 0 };
}

const FIRST = attemptOf('client1.1', ['a', 'c']);
const ORPHAN = attemptOf('orphan', ['b', 'd']);

const election = at('left', { type: 'elect' });
const split = at('core', { type: 'split', partition: 0, to: address('new') });
const doubt = at('rescuer', { type: 'doubt', attempt: FIRST });
const horizon = at('right', { type: 'horizon', position: 1 });
const impatience = at('client', { type: 'timeout' });
const secondPrepare = at('right', { type: 'prepare', attempt: FIRST });

/** A younger transaction prepares in left, and its coordinator is dead. */
const orphan = (epoch: number) =>
  at('left', { type: 'prepare', attempt: { ...ORPHAN, shares: ORPHAN.shares.map((share) => ({ ...share, epoch })) } });

export const overview: Scenario = { callers: [[put('a', 'c')]], events: [split], fetchesMax: 1 };

export const inTurn: Scenario = { callers: [[put('a'), put('c'), put('a')]], duplicates: 1 };
export const race: Scenario = { callers: [[{ ifAbsent: ['a'], put: ['b'] }], [put('a')]] };
export const newSequencer: Scenario = {
  callers: [[put('a'), put('c'), put('a')]],
  events: [at('sequencer', { type: 'elect' })],
};
export const newLeader: Scenario = { callers: [[put('a')], [watch('a')]], events: [election] };
export const thirdLeader: Scenario = {
  callers: [[put('a')], [range('a')]],
  events: [election, election],
  fetchesMax: 2,
};
export const moving: Scenario = {
  callers: [[put('a')], [range('a')]],
  events: [at('left', { type: 'move', from: 'n1', to: 'n4' })],
};

export const comparing: Scenario = { callers: [[{ ifAbsent: ['a'], put: ['c'], elsePut: ['d'] }], [put('a')]] };
export const reading: Scenario = { callers: [[{ get: ['a', 'b'], put: ['c'] }], [put('a')]], fetchesMax: 1 };
export const leased: Scenario = { callers: [[{ lease: 'a', put: ['c'] }], [put('a')]], fetchesMax: 1 };
/** One transaction revokes the leases a and b and deletes their key c, while another attaches d to the lease b. */
export const batchOfLeases: Scenario = { callers: [[put('a', 'b', 'c')], [{ lease: 'b', put: ['d'] }]], fetchesMax: 1 };
export const largeWrite: Scenario = {
  callers: [[{ put: ['a', 'b', 'c'], isLarge: true }], [range('a', 'b')]],
  stays: true,
  fetchesMax: 1,
};
export const otherBranch: Scenario = {
  callers: [[put('a'), { ifAbsent: ['a'], put: ['c'], elsePut: ['d'] }, get('d')]],
};
export const conflict: Scenario = { callers: [[put('a', 'c')], [put('a', 'c')]], fetchesMax: 1 };
export const secondConflict: Scenario = {
  callers: [[put('b', 'c')]],
  events: [horizon, orphan(1)],
  attemptsMax: 2,
  fetchesMax: 1,
  numbersMax: 6,
};

export const recovery: Scenario = { callers: [[put('a', 'c')]], events: [doubt], fetchesMax: 1, numbersMax: 5 };
export const oldRefusal: Scenario = { ...recovery, events: [doubt, horizon] };
export const repeated: Scenario = { callers: [[put('a', 'c')]], events: [secondPrepare], stays: true, fetchesMax: 1 };
export const repeatedTwice: Scenario = { ...repeated, duplicates: 1 };
export const secondAttempt: Scenario = {
  callers: [[{ get: ['a', 'c'] }]],
  events: [impatience],
  attemptsMax: 2,
  fetchesMax: 1,
  numbersMax: 5,
};

/** A router that gives up on the transaction writes nothing under its id. Only one of the two may be executed. */
const fence = at('left', {
  type: 'write',
  attempt: {
    ...FIRST,
    id: 'fence',
    transaction: { id: FIRST.transaction.id },
    shares: [{ group: address('left'), epoch: 1, keys: [] }],
  },
});
export const fencing: Scenario = { callers: [[put('a', 'c')]], events: [fence], fetchesMax: 1 };

export const readBack: Scenario = { callers: [[put('a', 'c'), get('a'), range('c')]] };
export const slowWrite: Scenario = { callers: [[put('a')], [put('c'), get('a')]] };
export const snapshot: Scenario = { callers: [[put('a'), put('c')], [range('a', 'c')]] };
export const twoRanges: Scenario = { callers: [[range('a'), put('c'), range('a')]] };
export const watching: Scenario = { callers: [[put('a', 'c')], [watch('a')]] };
export const compacting: Scenario = { callers: [[put('a')], [{ type: 'compact', keys: ['a', 'c'] }]] };

export const splitting: Scenario = { callers: [[put('a'), get('a')]], events: [split], attemptsMax: 2 };
export const splitAndRetry: Scenario = {
  callers: [[put('a')]],
  events: [split, impatience],
  attemptsMax: 2,
  fetchesMax: 1,
};
export const splitInDoubt: Scenario = { callers: [[put('a', 'c')]], events: [split, orphan(2)], fetchesMax: 1 };

const merge = (...from: string[]) =>
  at('core', { type: 'merge', from: from.map((group) => address(group)), to: address('merged') });

export const merging: Scenario = {
  callers: [[put('a'), get('a')]],
  events: [merge('left', 'right')],
  attemptsMax: 2,
  fetchesMax: 1,
};
export const mergeAndRetry: Scenario = {
  ...merging,
  callers: [[put('c')]],
  events: [merge('left', 'right'), impatience],
};
export const mergeInDoubt: Scenario = { callers: [[put('a', 'c')]], events: [merge('left', 'right')], fetchesMax: 1 };

const logged = (number: number, order: Order): Entry => ({ number, ballot: 1, from: address('client'), order });

/**
 * A transaction is committed in left and only prepared in right, and its coordinator is dead. The merge has left as its
 * only source: a second one has no part in the transaction, and would multiply the states.
 */
export const mergeAndRecovery: Scenario = {
  callers: [[get('d')]],
  logs: {
    left: [
      logged(1, { type: 'prepare', attempt: ORPHAN }),
      logged(3, { type: 'commit', id: ORPHAN.id, receipt: { transaction: ORPHAN.transaction, revision: 2, saw: {} } }),
    ],
    right: [logged(2, { type: 'prepare', attempt: ORPHAN })],
  },
  events: [merge('left'), at('rescuer', { type: 'doubt', attempt: ORPHAN })],
  stays: true,
  fetchesMax: 1,
};

const cancel = at('core', { type: 'cancel' });
const IN_DOUBT = { left: [logged(1, { type: 'prepare', attempt: ORPHAN })] };

export const canceledSplit: Scenario = {
  callers: [[put('a')]],
  events: [split, cancel],
  attemptsMax: 2,
  fetchesMax: 1,
};
/** A transaction is in doubt in left, so the merge can hand off the keys, but never finish. */
export const canceledMerge: Scenario = {
  callers: [[put('c')]],
  logs: IN_DOUBT,
  events: [merge('left', 'right'), cancel],
  attemptsMax: 2,
  fetchesMax: 1,
};

export const lostSequencer: Scenario = { ...newSequencer, events: [at('sequencer', { type: 'disaster' })] };
export const lostRefusal: Scenario = { ...recovery, events: [doubt, at('right', { type: 'disaster' })] };

/** Only left has used the lease. The merged group attaches a key that right had, and splits it off. */
export const mergeAndLease: Scenario = {
  callers: [[get('b')]],
  logs: { left: [logged(1, { type: 'attach', key: 'a', isReferenced: true })] },
  events: [
    merge('left', 'right'),
    at('merged', { type: 'attach', key: 'c', isReferenced: false }),
    at('core', { type: 'split', partition: 2, to: address('new') }),
  ],
  fetchesMax: 1,
};

const narrow = (group: string) => at('core', { type: 'narrow', group: address(group) });

/** The reference to left, which has no key with the lease, is removed while a put attaches one. */
export const narrowAndPut: Scenario = {
  callers: [[get('d')]],
  events: [narrow('left'), at('core', { type: 'putWithLease', key: 'a', group: address('left') })],
};
export const narrowAndSplit: Scenario = { ...mergeAndLease, events: [narrow('left'), split] };
export const narrowAndMerge: Scenario = {
  ...mergeAndLease,
  events: [narrow('right'), ...(mergeAndLease.events ?? [])],
};
