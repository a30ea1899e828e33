/**
 * Order per key. The jobs of a group wait under `x/blocked/`, and at most `concurrency` of them are admitted to the
 * queue at a time. An admitted job has a slot until it completes, is cancelled or fails for good.
 *
 * Invariant: a group with a blocked job has no free slot, or has a request to check it, or `groupsChecked` is not `CHECKED`.
 * The group of a debounce key has one slot, whatever the `concurrency`.
 *
 * A job in a group has priority 0, which counts only once it is admitted. A busy worker reads ahead, so it can start a
 * few jobs of negative priority first.
 */

import { assert } from '../../../kernel/assert.ts';
import { type JobProgress, progressFormat } from '../../api/calls/job-record.ts';
import type { Operation } from '../../api/kv_pb.ts';
import { rankOf } from '../../api/queue-keys.ts';
import { prefixEnd, toKey } from '../../client/kv/bytes.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { compare, op } from '../../client/kv/operations.ts';
import { keysRead, type OperationResult } from '../../client/kv/results.ts';
import { parseMicros, requeueMicros, sortableTimestamp, wallMicros } from '../names.ts';
import { commitEach, firstKeys } from './batches.ts';
import { LIMITS } from './limits.ts';
import { isDebounceGroup } from './records/debounce-keys.ts';
import { isUnchanged, type JobKeys, type StateKey, waitingPosition } from './records/job-keys.ts';

/** The number of the last lane. Each producer whose clock is behind those of the others needs one more lane. */
const LAST_LANE = 4;
/** Maximum number of jobs that one group admits in one transaction. */
const ADMISSIONS_MAX = 8;
/** Maximum number of jobs of one transaction among which etcd's sort by revision, which is not stable, may choose. */
const TIES_MAX = 128;
const CHECKED = 'checked';

/** Returns the writes that put a job at the end of its group. They need no read, so any transaction can have them. */
export function appendToGroup(
  keys: JobKeys,
  group: string,
  id: string,
  progress: JobProgress,
  micros: number,
): Operation[] {
  const value = progressFormat.write(progress);
  const time = sortableTimestamp(micros);
  const intoLane = (lane: number): Operation[] => {
    const prefix = lanePrefix(keys, group, lane);
    const success = keys.withIndex(id, op.put(`${prefix}${time}/${id}`, value));
    if (lane === LAST_LANE) return success;
    const hasNoLaterTime = compare.version({ from: prefix + time, to: `${prefix}~` }).equals(0);
    return [op.txn({ compares: [hasNoLaterTime], success, failure: intoLane(lane + 1) })];
  };
  const requests = keys.groupRequests(group);
  const hasNoRequest = compare.version({ prefix: requests }).equals(0);
  return [...intoLane(0), op.txn({ compares: [hasNoRequest], success: [op.put(requests + id, '')] })];
}

/** Returns the state key for a job of a group that is known to have no blocked job. */
export function firstBlockedKey(keys: JobKeys, group: string, id: string, micros: number): string {
  return `${lanePrefix(keys, group, 0)}${sortableTimestamp(micros)}/${id}`;
}

/**
 * Makes sure that `groupsChecked` exists, because only then does its deletion wake a worker. A producer needs this when it
 * blocks a job behind one that no worker has admitted. Without blocked jobs there is nothing to repair.
 */
export function keepGroupsChecked(keys: JobKeys): Operation {
  const key = keys.groupsChecked;
  const create = op.txn({ compares: [compare.version(key).equals(0)], success: [op.put(key, '')] });
  const hasNoBlockedJob = compare.version({ prefix: keys.blocked() }).equals(0);
  const check = op.txn({ compares: [hasNoBlockedJob], success: [op.put(key, CHECKED)], failure: [create] });
  return op.txn({ compares: [compare.value(key).equals(CHECKED)], failure: [check] });
}

/**
 * Returns the writes that free a job's slot, if it has one.
 * @param isStoreFull  whether the writes must all be deletes
 */
export function leaveGroup(keys: JobKeys, job: StateKey, isStoreFull: boolean = false): Operation[] {
  const { group } = job.progress;
  if (group === undefined || job.isBlocked || job.state === 'failed') return [];
  const worker = job.state === 'active' ? job.ownerOrTime : '';
  const request = isStoreFull ? op.delete(keys.groupsChecked) : op.put(keys.groupRequests(group) + job.id, worker);
  return [op.delete(keys.slots(group) + job.id), request];
}

/** A worker's part: it moves blocked jobs to the queue. */
export class Groups {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #worker: string;
  readonly #concurrency: number;
  /** The last group that was checked, or null to start with the first. Groups take turns in key order. */
  #last: string | null = null;
  /** The mod revision of `groupsChecked` when this worker last left the repair to another. */
  #deferredRevision = 0;

  constructor(store: KeyValueStore, keys: JobKeys, worker: string, concurrency: number) {
    this.#worker = worker;
    this.#store = store;
    this.#keys = keys;
    this.#concurrency = concurrency;
  }

  /**
   * Checks a page of the groups that have a request.
   * @param first  the first page of the requests
   * @param freeSlots  for how many of the admitted jobs this worker goes first
   */
  async admit(
    first: readonly KeyValue[],
    isWanted: (request: KeyValue) => boolean,
    freeSlots: number,
  ): Promise<'admitted' | 'lostRace' | 'none'> {
    const keys = this.#keys;
    const prefix = keys.groupRequests();
    const after = first.length < LIMITS.pageKeys ? null : this.#last;
    const next = after === null ? [] : await this.#pageAfter((group) => keys.groupRequests(group), after);
    const page = next.length === 0 ? first : next;
    this.#last = lastGroupIn(page, prefix);
    const groups = groupsIn(page.filter(isWanted), prefix);
    if (groups.length === 0) return 'none';
    const reads = [...groups.map((group) => op.txn({ success: this.#reads(group) })), op.get(keys.groupsChecked)];
    const results = await commitEach(this.#store, reads);
    // After the reads, so that `groupsChecked` exists before any job is admitted: only then does its deletion wake a worker.
    // The worker that it names runs `repair`.
    if (keysRead(results.at(-1)).length === 0) await this.#volunteerForRepair();
    const firstWorkers = Array<string>(freeSlots).fill(this.#worker);
    const admissions = groups.flatMap((group, index) => this.#admission(group, results[index], firstWorkers));
    const written = await commitEach(this.#store, admissions);
    const admitted = written.filter((each) => each.type === 'txn' && each.succeeded);
    return admitted.length < groups.length ? 'lostRace' : 'admitted';
  }

  /**
   * Requests a check of every group, if a slot was freed without a request. One worker's scan is enough, so the others
   * defer to it once. They must call again later, in case that worker has not finished.
   */
  async repair(): Promise<'done' | 'deferred'> {
    const keys = this.#keys;
    const { results } = await this.#store.commit({
      success: [op.get(keys.groupsChecked), firstKeys({ prefix: keys.blocked() }, 1, { keysOnly: true })],
    });
    const [[found] = [], [blocked] = []] = results.map(keysRead);
    if (blocked === undefined) return 'done';
    // The key must exist during the scan, so that another deletion is noticed.
    const { valueText, modRevision } = found ?? (await this.#volunteerForRepair());
    if (valueText === CHECKED) return 'done';
    const mayDefer = valueText !== this.#worker && modRevision !== this.#deferredRevision;
    if (mayDefer && (await this.#store.get(keys.worker(valueText))) !== null) {
      this.#deferredRevision = modRevision;
      return 'deferred';
    }
    await this.#requestAllChecks(modRevision);
    return 'done';
  }

  /** Creates `groupsChecked` with this worker's name, unless it exists, and resolves with the key. */
  async #volunteerForRepair(): Promise<KeyValue> {
    const key = this.#keys.groupsChecked;
    const { results } = await this.#store.commit({
      compares: [compare.version(key).equals(0)],
      success: [op.put(key, this.#worker), op.get(key)],
      failure: [op.get(key)],
    });
    const [checked] = keysRead(results.at(-1));
    assert(checked !== undefined, `${key} is missing in the transaction that creates it`);
    return checked;
  }

  /** @param revision  of `groupsChecked` */
  async #requestAllChecks(revision: number): Promise<void> {
    const keys = this.#keys;
    let after: string | null = null;
    do {
      const page = await this.#pageAfter((group) => keys.blocked(group), after);
      const requests = groupsIn(page, keys.blocked()).map((group) => op.put(keys.groupRequests(group), ''));
      await commitEach(this.#store, requests);
      after = lastGroupIn(page, keys.blocked());
    } while (after !== null);
    await this.#store.commit({
      compares: [compare.modRevision(keys.groupsChecked).equals(revision)],
      success: [op.put(keys.groupsChecked, CHECKED)],
    });
  }

  /** Reads the page of keys that follows those of a group. */
  async #pageAfter(prefixOf: (group?: string) => string, after: string | null): Promise<readonly KeyValue[]> {
    const prefix = prefixOf();
    const from = after === null ? prefix : prefixEnd(toKey(prefixOf(after)));
    const read = firstKeys({ from, to: prefixEnd(toKey(prefix)) }, LIMITS.pageKeys);
    return keysRead((await this.#store.commit({ success: [read] })).results[0]);
  }

  #slotCount(group: string): number {
    return isDebounceGroup(group) ? 1 : this.#concurrency;
  }

  #reads(group: string): Operation[] {
    const limit = Math.min(this.#slotCount(group), ADMISSIONS_MAX);
    const rangeOf = (lane: number) => ({ prefix: lanePrefix(this.#keys, group, lane) });
    return [
      op.get({ prefix: this.#keys.slots(group) }, { limit: 1, sortBy: 'value', order: 'descend' }),
      firstKeys({ prefix: this.#keys.groupRequests(group) }, 1, { keysOnly: true }),
      ...Array.from({ length: LAST_LANE }, (_, lane) => firstKeys(rangeOf(lane), limit)),
      firstKeys(rangeOf(LAST_LANE), limit + TIES_MAX, { sortBy: 'create' }),
    ];
  }

  #admission(group: string, read: OperationResult | undefined, firstWorkers: string[]): Operation[] {
    const keys = this.#keys;
    assert(read?.type === 'txn', `the read of group ${group} has a result of type ${read?.type}`);
    const [slots, requests, ...lanes] = read.results;
    if (keysRead(requests).length === 0) return [];
    const freeSlots = Math.max(0, this.#slotCount(group) - (slots?.type === 'get' ? slots.count : 0));
    const oldest = lanes.flatMap(keysRead).sort((a, b) => a.createRevision - b.createRevision || this.#byTime(a, b));
    const jobs = oldest.slice(0, Math.min(freeSlots, ADMISSIONS_MAX)).map((kv) => keys.readLeniently(kv));
    const hasNoNewKey = (prefix: string) => compare.modRevision({ prefix }).lessThan(read.revision + 1);
    const compares = [hasNoNewKey(keys.slots(group)), ...jobs.map(isUnchanged)];
    // A slot holds its job's position, so that the next job goes behind it, whatever the workers' clocks show.
    let micros = Number(keysRead(slots)[0]?.valueText) || 0;
    const success = jobs.map((job): Operation => {
      const firstMicros = parseMicros(job.ownerOrTime.slice(rankOf(job.ownerOrTime).length));
      micros = Math.max(micros + 1, requeueMicros(this.#store.clock, firstMicros));
      return op.txn({ success: this.#admitJob(group, job, micros, firstWorkers.pop()) });
    });
    const isSlotLeft = jobs.length < freeSlots;
    if (isSlotLeft && jobs.length === ADMISSIONS_MAX) return [op.txn({ compares, success })];
    // A producer that adds a job meanwhile sees the request, and so writes none.
    if (isSlotLeft) compares.push(hasNoNewKey(keys.blocked(group)));
    compares.push(hasNoNewKey(keys.groupRequests(group)));
    return [op.txn({ compares, success: [...success, op.delete({ prefix: keys.groupRequests(group) })] })];
  }

  #byTime(a: KeyValue, b: KeyValue): number {
    const [first = '', second = ''] = [a, b].map(({ keyText }) => {
      const { ownerOrTime } = this.#keys.parse(keyText);
      return ownerOrTime.slice(rankOf(ownerOrTime).length);
    });
    return first < second ? -1 : Number(first > second);
  }

  /** The job goes to the end of the queue, so that groups take turns. */
  #admitJob(
    group: string,
    { key, id, progress }: StateKey,
    micros: number,
    firstWorker: string | undefined,
  ): Operation[] {
    const { dueMicros = 0 } = progress;
    const state = dueMicros > wallMicros(this.#store.clock) ? 'delayed' : 'waiting';
    const time = state === 'delayed' ? sortableTimestamp(dueMicros) : waitingPosition(micros, progress.priority);
    return [
      op.delete(key),
      op.put(this.#keys.slots(group) + id, String(micros)),
      ...this.#keys.putIndexed(state, time, id, { ...progress, group, firstWorker, dueMicros: undefined }),
    ];
  }
}

function groupsIn(page: readonly KeyValue[], prefix: string): string[] {
  return [
    ...new Set(page.map(({ keyText }) => decodeURIComponent(keyText.slice(prefix.length).split(/[:/]/, 1)[0] ?? ''))),
  ];
}

/** Returns null for the final page. */
function lastGroupIn(page: readonly KeyValue[], prefix: string): string | null {
  return groupsIn(page.slice(LIMITS.pageKeys - 1), prefix)[0] ?? null;
}

function lanePrefix(keys: JobKeys, group: string, lane: number): string {
  return `${keys.blocked(group)}${lane}_`;
}
