/**
 * The transactions of the queue's protocol (docs/internals/queue.md), for the model checker. Each is built from a read
 * of the store, and commits later.
 *
 * The keys are those of the real queue without positions and group names, for a queue whose jobs are all in one group,
 * or all in none. A state key holds the job's name, which tells apart the jobs that had the same id. The id `u` has a
 * higher priority.
 */
import type { Protocol } from './scenarios.fixture.ts';
import type { Compare, ModelStore, Txn, Write } from './store.fixture.ts';
import { hasNone, keysBelow, notNewer, oldestFirst, put, remove, revisionOf, txn, unchanged } from './store.fixture.ts';

export interface Claim {
  readonly key: string;
  readonly job: string;
  readonly token: number;
}

/** The dispatcher's view of a worker. */
export interface Attached {
  readonly name: string;
  /** The mod revision of the worker's key when it opened its stream. */
  readonly revision: number;
  readonly completions: readonly Claim[];
  readonly freeSlots: number;
}

export interface Plan {
  readonly request: Txn;
  /** The nested transaction that has the claims and admissions. */
  readonly inner: Txn;
  /** The workers that the step involves, each with the keys of its new claims. */
  readonly workers: readonly (Attached & { readonly keys: readonly string[] })[];
}

export const URGENT = 'waiting/u';

export const idIn = (key: string): string => key.slice(key.lastIndexOf('/') + 1);
export const jobAt = (store: ModelStore, key: string): string => store.keys[key]?.value ?? '';
export const admittedKeys = (store: ModelStore): string[] => [
  ...keysBelow(store, 'waiting/'),
  ...keysBelow(store, 'active/'),
];
export const stateKeys = (store: ModelStore): string[] => [...keysBelow(store, 'blocked/'), ...admittedKeys(store)];
export const stepReceiptKey = (worker: string): string => `receipts/${worker}/steps`;

/** Returns the transaction for one of the client's calls. */
export function requestOf(protocol: Protocol, store: ModelStore, call: string, index: number): Txn {
  const [verb, ...ids] = call.split(' ');
  if (verb === 'add') return add(protocol, ids, index);
  if (verb !== 'cancel') return txn([], [verb === 'pause' ? put('paused') : remove('paused')]);
  const key = stateKeys(store).find((each) => ids.includes(idIn(each)));
  return key === undefined ? txn([], []) : cancel(protocol, store, key);
}

/**
 * Adds all the jobs atomically. A producer does not read first, so the transaction is independent of the store's state.
 */
function add({ groupLimit }: Protocol, ids: readonly string[], suffix: number): Txn {
  const writes = ids.flatMap((id) => [
    put(`body/${id}`, id + suffix),
    put(`${groupLimit === undefined ? 'waiting' : 'blocked'}/${id}`, id + suffix),
    ...(groupLimit === undefined ? [] : [txn([hasNone('requests/')], [put(`requests/${id}`)])]),
  ]);
  const areNew = ids.map((id) => hasNone(`body/${id}`));
  return txn(areNew, writes);
}

function cancel(protocol: Protocol, store: ModelStore, key: string): Txn {
  const id = idIn(key);
  return txn(protocol.mistake === 'a cancellation does not compare the state key' ? [] : [unchanged(store, key)], [
    remove(key),
    remove(`body/${id}`),
    put(`history/cancelled/${jobAt(store, key)}`),
    ...(key.startsWith('blocked/') ? [] : leaveGroup(protocol, id)),
  ]);
}

export const register = (worker: string): Txn => txn([], [put(`workers/${worker}`, '', worker)]);

/**
 * Plans a dispatcher's step, or returns null if there is nothing to do.
 * @param store  the read of the group
 * @param head  the pause key, the waiting jobs and the requests, which may be from an earlier revision
 */
export function planStep(protocol: Protocol, store: ModelStore, head: ModelStore, attached: Attached[]): Plan | null {
  const { groupLimit = 0, mistake } = protocol;
  const ended = attached.flatMap(({ completions }) => completions.map(({ key }) => idIn(key)));
  const renewal = groupLimit > 0 ? ended.slice(-1).map((id) => put(`requests/${id}`)) : [];
  const isPaused = 'paused' in head.keys;
  const hasRequest = keysBelow(head, 'requests/').length > 0;
  const isChecked = !isPaused && (hasRequest || renewal.length > 0);
  const slots = keysBelow(store, 'slots/').filter((key) => !ended.includes(idIn(key)));
  const groupSlots = groupLimit - slots.length;
  const blocked = oldestFirst(store, 'blocked/');
  if (mistake === 'the newest job is admitted') blocked.reverse();
  const admitted = isChecked ? blocked.slice(0, groupSlots) : [];
  const waiting = URGENT in head.keys ? [URGENT] : oldestFirst(head, 'waiting/');
  const takers = isPaused ? [] : attached.flatMap(({ name, freeSlots }) => Array<string>(freeSlots).fill(name));
  // A job that was admitted after the queue head was read may be waiting, and must not be overtaken.
  const hasUnseenJob = slots.some((key) => revisionOf(store, key) > head.revision);
  if (hasUnseenJob && mistake !== 'an admitted job passes one that the head lacks') takers.splice(waiting.length);

  const compares = mistake === 'a claim does not compare the pause key' ? [] : [hasNone('paused')];
  const moves: Write[] = [];
  const targets: string[] = [];
  for (const [index, key] of [...waiting, ...admitted].entries()) {
    const [taker, id, isAdmitted] = [takers[index], idIn(key), admitted.includes(key)];
    if (taker === undefined && !isAdmitted) continue;
    const read = isAdmitted ? store : head;
    const target = taker === undefined ? `waiting/${id}` : `active/${taker}/${id}`;
    if (mistake !== 'a step does not compare the state keys') compares.push(unchanged(read, key));
    moves.push(remove(key), put(target, jobAt(read, key)), ...(isAdmitted ? [put(`slots/${id}`)] : []));
    targets.push(target);
  }
  if (protocol.head === 'cached' && mistake !== 'a claim from a cached head does not compare the higher priorities')
    compares.push(notNewer(URGENT, head.revision));
  // The group's check requests can be deleted if no blocked job remains, or else if no free slot remains.
  const range = admitted.length < groupSlots ? 'blocked/' : 'requests/';
  const clearsUnread =
    range === 'blocked/' && mistake !== 'a step frees a slot and keeps a request that it has not read';
  const hasNoNewKey =
    mistake === `requests are deleted without comparing ${range}` ? [] : [notNewer(range, store.revision)];
  const clear = hasRequest || clearsUnread ? [remove('requests/')] : [];
  if (!isChecked) moves.push(...renewal);
  else if (hasRequest || range === 'blocked/') moves.push(txn(hasNoNewKey, clear, renewal));
  if (moves.length === 0 && ended.length === 0) return null;

  const inner = txn(compares, moves, mistake === 'a conflict leaves no request' ? [] : renewal);
  const workers = attached
    .map((each) => ({ ...each, keys: targets.filter((key) => key.startsWith(`active/${each.name}/`)) }))
    .filter(({ keys, completions }) => keys.length + completions.length > 0);
  const conditions = workers.flatMap((each) => conditionsOf(protocol, each));
  return { request: txn(conditions, [...workers.flatMap((each) => endings(protocol, each)), inner]), inner, workers };
}

/**
 * Returns a step's outer compares for one worker: its key is unchanged, and it still holds the jobs that it completes.
 */
export function conditionsOf(protocol: Protocol, { name, revision, completions }: Attached): Compare[] {
  const fence: Compare = { type: 'unchanged', key: `workers/${name}`, revision };
  const claims = completions.flatMap((claim) => isHeld(protocol, claim));
  return protocol.mistake === "a step does not compare the worker's key" ? claims : [fence, ...claims];
}

function endings({ mistake }: Protocol, { name, completions }: Attached): Write[] {
  const last = mistake === 'a step writes no receipt' ? [] : completions.slice(-1);
  return [
    ...completions.flatMap((claim) => [...outcomeOf(name, claim), remove(`slots/${idIn(claim.key)}`)]),
    ...last.map(({ job }) => put(stepReceiptKey(name), job, name)),
  ];
}

function isHeld({ mistake }: Protocol, { key, token }: Claim): Compare[] {
  if (mistake === 'a completion compares the key but not the token') return [{ type: 'exists', key }];
  return [{ type: 'unchanged', key, revision: token }];
}

/**
 * Returns the writes that complete a job. The key `history/written/JOB` records which worker completed it, and how
 * often.
 */
function outcomeOf(worker: string, { key, job }: Claim): Write[] {
  return [put(`history/written/${job}`, worker), remove(key), put(`body/${idIn(key)}`)];
}

function leaveGroup({ groupLimit }: Protocol, id: string): Write[] {
  return groupLimit === undefined ? [] : [remove(`slots/${id}`), put(`requests/${id}`)];
}

/** A completion that the worker writes itself. */
export function complete(protocol: Protocol, worker: string, claim: Claim): Txn {
  const receipt = put(`receipts/${worker}/${claim.job}`, '', worker);
  return txn(isHeld(protocol, claim), [...outcomeOf(worker, claim), receipt, ...leaveGroup(protocol, idIn(claim.key))]);
}

/**
 * Returns what a worker reports when the retry of its own completion fails its compares, based on the failure branch's
 * reads.
 */
export function explainRefusal({ mistake }: Protocol, store: ModelStore, worker: string, job: string): string {
  if (`receipts/${worker}/${job}` in store.keys) return 'succeeded';
  const isTrusted = `workers/${worker}` in store.keys || mistake === 'a receipt is missed after the lease has ended';
  return isTrusted ? 'failed' : 'unknown';
}

/** Requeues a claimed job. The job retains its slot in its group. */
export function handBack(protocol: Protocol, claim: Claim): Txn {
  const compares = protocol.mistake === 'a requeue does not compare the claim' ? [] : isHeld(protocol, claim);
  return txn(compares, [remove(claim.key), put(`waiting/${idIn(claim.key)}`, claim.job)]);
}

/** Requeues a dead worker's job. The key `lost/ID` is a history variable, read only by the checked properties. */
export function requeueStalled(protocol: Protocol, store: ModelStore, claim: Claim): Txn {
  const [, worker, id] = claim.key.split('/');
  const { compares, success } = handBack(protocol, claim);
  const stall = `outages/${worker}` in store.keys ? [] : [put(`stall/${id}`, worker)];
  return txn(compares, protocol.countsStalls ? [...success, ...stall, put(`lost/${id}`, worker)] : success);
}

/** Whether the next worker to get the job fails it permanently because of its last stall. */
export function hasCrashedForGood({ mistake }: Protocol, store: ModelStore, id: string): boolean {
  const worker = store.keys[`stall/${id}`]?.value;
  if (worker === undefined) return false;
  return mistake === 'only the requeue reads the report of an outage' || !(`outages/${worker}` in store.keys);
}

/**
 * Handles a group's check requests as a worker of 0.10 does. That worker claims the admitted jobs in a later
 * transaction.
 */
export function admitAsOldWorker({ groupLimit = 0 }: Protocol, store: ModelStore): Txn {
  const freeSlots = groupLimit - keysBelow(store, 'slots/').length;
  const chosen = oldestFirst(store, 'blocked/').slice(0, freeSlots);
  const ranges = ['slots/', 'requests/', ...(chosen.length < freeSlots ? ['blocked/'] : [])];
  const moves = chosen.flatMap((key) => [
    remove(key),
    put(`waiting/${idIn(key)}`, jobAt(store, key)),
    put(`slots/${idIn(key)}`),
  ]);
  return txn(
    [...ranges.map((prefix) => notNewer(prefix, store.revision)), ...chosen.map((key) => unchanged(store, key))],
    [...moves, remove('requests/')],
  );
}
