/**
 * The transactions of the queue's protocol (docs/internals/queue.md), for the model checker. Each is built from a read
 * of the store, and commits later.
 *
 * The keys are those of the real queue without positions and group names, for a queue whose jobs are all in one group,
 * or all in none. A state key holds the job's name, which tells apart the jobs that had the same id. The id `u` has a higher
 * priority. Not modelled: delays and retries, turns, lanes, rate limits, batches of several jobs, a full store, and workers of older releases.
 */
import {
  type Compare,
  keysBelow,
  type ModelStore,
  oldestFirst,
  put,
  remove,
  revisionOf,
  type Txn,
  unchanged,
  type Write,
  without,
} from './store.fixture.ts';

/** A deliberate mistake, which the checker must catch. */
export type Mistake =
  | 'a claim does not compare the waiting key'
  | 'no fence after an unknown claim'
  | 'no read of the active jobs after a fence'
  | 'no new fence after a late one'
  | 'a job that ended during the read of the active jobs counts as not running'
  | 'a completion compares nothing'
  | 'a completion compares the key but not the token'
  | 'success is inferred from the absence of the claim'
  | 'failure is inferred from the absence of the claim'
  | 'a missing receipt is trusted after the lease has ended'
  | 'completed is inferred from the absence of the job'
  | 'a cancellation does not compare the state key'
  | 'a drain deletes requests without comparing the blocked jobs'
  | 'the jobs of a live worker are requeued'
  | 'a requeue does not compare the claim'
  | 'a requeue frees the slot'
  | 'requests are deleted without their compare'
  | 'a slot is left free without comparing the blocked jobs'
  | 'an admission does not compare the chosen jobs'
  | 'the end of a job writes a request only if there is none'
  | 'the newest job is admitted'
  | 'a worker passes over a job of the group'
  | 'a claim from a hint does not compare the higher priorities'
  | 'a claim from a watch does not compare the higher priorities'
  | 'a claim from a watch compares with the latest revision instead of that of the watch'
  | 'a watch shows a part of a revision with two priorities'
  | 'a watch shows a part of a revision that admits two jobs'
  | 'only the requeue reads the report of an outage'
  | 'a crash is taken for an outage';

export interface Protocol {
  /** The group's concurrency. Default: the jobs have no group. */
  readonly groupLimit?: number;
  /** Whether a job has one attempt, and a lease may also end by an outage. Default: stalls are not counted. */
  readonly countsStalls?: boolean;
  readonly mistake?: Mistake;
}

/** A claim, as its worker knows it. */
export interface Claim {
  readonly key: string;
  readonly job: string;
  readonly token: number;
}

export const idIn = (key: string): string => key.slice(key.lastIndexOf('/') + 1);
export const jobAt = (store: ModelStore, key: string): string => store.keys[key]?.value ?? '';
export const admittedKeys = (store: ModelStore): string[] => [
  ...keysBelow(store, 'waiting/'),
  ...keysBelow(store, 'active/'),
];
export const stateKeys = (store: ModelStore): string[] => [...keysBelow(store, 'blocked/'), ...admittedKeys(store)];
export const receiptKey = (worker: string, job: string): string => `receipts/${worker}/${job}`;

/** A producer cannot read, so this does not depend on the store. */
export function add({ groupLimit }: Protocol, id: string, job: string): Txn {
  const request = { ...put(`requests/${id}`), unlessAny: 'requests/' };
  const enqueue = groupLimit === undefined ? [put(`waiting/${id}`, job)] : [put(`blocked/${id}`, job), request];
  return {
    compares: [{ type: 'unchanged', key: `body/${id}`, revision: 0 }],
    writes: [put(`body/${id}`, job), remove(`completed/${id}`), ...enqueue],
  };
}

/** Adds all the jobs at one revision, or none. */
export function together(adds: readonly Txn[]): Txn {
  return { compares: adds.flatMap(({ compares }) => compares), writes: adds.flatMap(({ writes }) => writes) };
}

export function cancel(protocol: Protocol, store: ModelStore, key: string): Txn {
  const id = idIn(key);
  return {
    compares: protocol.mistake === 'a cancellation does not compare the state key' ? [] : [unchanged(store, key)],
    writes: [
      remove(key),
      remove(`body/${id}`),
      put(`completed/${id}`, 'cancelled'),
      put(`history/cancelled/${jobAt(store, key)}`),
      ...(key.startsWith('blocked/') ? [] : freeSlot(protocol, id)),
    ],
  };
}

/** A drain removes each job with the transaction of `cancel`, and ends with this one. */
export function endDrain({ mistake }: Protocol): Txn {
  const hasNoBlockedJob: Compare = { type: 'notNewer', prefix: 'blocked/', revision: 0 };
  return {
    compares: mistake === 'a drain deletes requests without comparing the blocked jobs' ? [] : [hasNoBlockedJob],
    writes: [remove('requests/')],
  };
}

export function register(worker: string): Txn {
  return { compares: [], writes: [{ ...put(`workers/${worker}`), lease: worker }] };
}

export function claim({ mistake }: Protocol, store: ModelStore, key: string, worker: string, registered: number): Txn {
  const fence: Compare = { type: 'unchanged', key: `workers/${worker}`, revision: registered };
  return {
    compares: mistake === 'a claim does not compare the waiting key' ? [fence] : [fence, unchanged(store, key)],
    writes: [remove(key), put(`active/${worker}/${idIn(key)}`, jobAt(store, key))],
  };
}

export const URGENT = 'waiting/u';

/** The waiting jobs among which a worker's turns may choose. */
export function claimableKeys({ groupLimit, mistake }: Protocol, store: ModelStore): string[] {
  if (URGENT in store.keys) return [URGENT];
  const waiting = oldestFirst(store, 'waiting/');
  return groupLimit === undefined || mistake === 'a worker passes over a job of the group'
    ? waiting
    : waiting.slice(0, 1);
}

/** Guards a claim that was prepared from the read in an earlier commit. */
export function fromHint({ mistake }: Protocol, store: ModelStore, txn: Txn): Txn {
  return mistake === 'a claim from a hint does not compare the higher priorities' ? txn : unlessOvertaken(store, txn);
}

/** Returns what a watch that has caught up with the store may show of the waiting jobs. */
export function watchedCopies({ mistake }: Protocol, store: ModelStore): ModelStore[] {
  const waiting = Object.entries(store.keys).filter(([key]) => key.startsWith('waiting/'));
  const copy = { ...store, keys: Object.fromEntries(waiting) };
  if (!mistake?.startsWith('a watch shows a part of a revision')) return [copy];
  const newest = waiting.filter(([, { revision }]) => revision === store.revision);
  return [copy, ...newest.map(([key]) => without(copy, key))];
}

/** A worker drops a job that it has claimed from its copy, unless the copy shows that the job has returned since. */
export function withoutClaimed(copy: ModelStore, { key, token }: Claim): ModelStore {
  const waiting = `waiting/${idIn(key)}`;
  return revisionOf(copy, waiting) < token ? without(copy, waiting) : copy;
}

/** Guards a claim that was prepared from the copy of a watch, which may be of any age. */
export function fromWatch({ mistake }: Protocol, copy: ModelStore, latest: ModelStore, txn: Txn): Txn {
  if (mistake === 'a claim from a watch does not compare the higher priorities') return txn;
  const isLatest = mistake === 'a claim from a watch compares with the latest revision instead of that of the watch';
  return unlessOvertaken(isLatest ? latest : copy, txn);
}

function unlessOvertaken({ revision }: ModelStore, txn: Txn): Txn {
  return { ...txn, compares: [...txn.compares, { type: 'notNewer', prefix: URGENT, revision }] };
}

export function reportOutage(worker: string): Txn {
  return { compares: [], writes: [put(`outages/${worker}`)] };
}

/** Whether a worker that has claimed the job fails it for its last stall. */
export function hasCrashedForGood({ mistake }: Protocol, store: ModelStore, id: string): boolean {
  const worker = store.keys[`stall/${id}`]?.value;
  if (worker === undefined || mistake === 'a crash is taken for an outage') return false;
  return mistake === 'only the requeue reads the report of an outage' || !(`outages/${worker}` in store.keys);
}

/** The transaction of `job.done(write)`. The handler's write is the key `history/written/JOB`. */
export function complete(protocol: Protocol, worker: string, { key, job, token }: Claim): Txn {
  const { mistake } = protocol;
  const id = idIn(key);
  const holds: Compare =
    mistake === 'a completion compares the key but not the token'
      ? { type: 'exists', key }
      : { type: 'unchanged', key, revision: token };
  return {
    compares: mistake === 'a completion compares nothing' ? [] : [holds],
    writes: [
      put(`history/written/${job}`, worker),
      remove(key),
      put(`body/${id}`),
      put(`completed/${id}`, 'completed'),
      { ...put(receiptKey(worker, job)), lease: worker },
      ...freeSlot(protocol, id),
    ],
  };
}

/** What `done()` reports after a completion that did not commit, from the reads of its failure branch. */
export function explainRefusal(
  { mistake }: Protocol,
  store: ModelStore,
  worker: string,
  job: string,
  isRepeated: boolean,
): 'succeeded' | 'nothing written' | 'unknown' {
  if (!isRepeated || mistake === 'failure is inferred from the absence of the claim') return 'nothing written';
  if (receiptKey(worker, job) in store.keys) return 'succeeded';
  if (`workers/${worker}` in store.keys) {
    return mistake === 'success is inferred from the absence of the claim' ? 'succeeded' : 'nothing written';
  }
  return mistake === 'a missing receipt is trusted after the lease has ended' ? 'nothing written' : 'unknown';
}

/** Whether `queue.get(id)` says `completed`. */
export function looksCompleted({ mistake }: Protocol, store: ModelStore, id: string): boolean {
  const [body, outcome] = [store.keys[`body/${id}`], store.keys[`completed/${id}`]];
  if (outcome !== undefined) return outcome.value === 'completed';
  return body === undefined ? mistake === 'completed is inferred from the absence of the job' : body.value === '';
}

export function stalledKeys({ mistake }: Protocol, store: ModelStore, worker: string): string[] {
  return keysBelow(store, 'active/').filter((key) => {
    const owner = key.split('/')[1];
    return mistake === 'the jobs of a live worker are requeued'
      ? owner !== worker
      : !(`workers/${owner}` in store.keys);
  });
}

export function requeue(protocol: Protocol, store: ModelStore, key: string): Txn {
  const { mistake } = protocol;
  const [, worker, id] = key.split('/');
  const isStall = protocol.countsStalls && !(`outages/${worker}` in store.keys);
  return {
    compares: mistake === 'a requeue does not compare the claim' ? [] : [unchanged(store, key)],
    writes: [
      remove(key),
      put(`waiting/${id}`, jobAt(store, key)),
      ...(isStall ? [put(`stall/${id}`, worker)] : []),
      ...(mistake === 'a requeue frees the slot' ? freeSlot(protocol, id) : []),
    ],
  };
}

/** Answers the group's check requests: admits its oldest jobs, and deletes the requests. */
export function admit({ groupLimit = 0, mistake }: Protocol, store: ModelStore): Txn {
  const freeSlots = Math.max(0, groupLimit - keysBelow(store, 'slots/').length);
  const blocked = oldestFirst(store, 'blocked/');
  if (mistake === 'the newest job is admitted') blocked.reverse();
  const chosen = blocked.slice(0, freeSlots);
  const notNewer = (prefix: string): Compare => ({ type: 'notNewer', prefix, revision: store.revision });
  const compares = [notNewer('slots/')];
  if (mistake !== 'requests are deleted without their compare') compares.push(notNewer('requests/'));
  if (mistake !== 'an admission does not compare the chosen jobs')
    compares.push(...chosen.map((key) => unchanged(store, key)));
  if (chosen.length < freeSlots && mistake !== 'a slot is left free without comparing the blocked jobs') {
    compares.push(notNewer('blocked/'));
  }
  const moves = chosen.flatMap((key) => [
    remove(key),
    put(`waiting/${idIn(key)}`, jobAt(store, key)),
    put(`slots/${idIn(key)}`),
  ]);
  return { compares, writes: [...moves, remove('requests/')] };
}

function freeSlot({ groupLimit, mistake }: Protocol, id: string): Write[] {
  if (groupLimit === undefined) return [];
  const isConditional = mistake === 'the end of a job writes a request only if there is none';
  return [remove(`slots/${id}`), { ...put(`requests/${id}`), ...(isConditional && { unlessAny: 'requests/' }) }];
}
