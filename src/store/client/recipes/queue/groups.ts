/**
 * Order per key. The jobs of a group wait under `x/blocked/`, and at most `concurrency` of them are admitted to the
 * queue at a time. An admitted job has a slot until it completes, is cancelled or fails for good.
 *
 * Invariant: a group with a blocked job has no free slot, or has a request to check it, or `groupsChecked` is missing.
 */

import type { Operation } from '../../../api/kv_pb.ts';
import { rankOf } from '../../../api/queue-keys.ts';
import { prefixEnd, toKey } from '../../kv/bytes.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { compare, op } from '../../kv/operations.ts';
import { keysRead, type OperationResult } from '../../kv/results.ts';
import { distinctMicros, sortableTimestamp, wallMicros } from '../names.ts';
import { commitEach, firstKeys } from './batches.ts';
import { LIMITS } from './limits.ts';
import { isUnchanged, type JobKeys, type StateKey } from './records/job-keys.ts';
import { type JobProgress, progressFormat } from './records/job-record.ts';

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

/**
 * Returns the writes that free a job's slot, if it has one.
 * @param isStoreFull  whether the writes must all be deletes
 */
export function leaveGroup(keys: JobKeys, job: StateKey, isStoreFull: boolean = false): Operation[] {
  const { group } = job.progress;
  if (group === undefined || job.isBlocked || job.state === 'failed') return [];
  const request = isStoreFull ? op.delete(keys.groupsChecked) : op.put(keys.groupRequests(group) + job.id, '');
  return [op.delete(keys.slots(group) + job.id), request];
}

/** A worker's part: it moves blocked jobs to the queue. */
export class Groups {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #concurrency: number;
  /** The last group that was checked, or null to start with the first. Groups take turns in key order. */
  #last: string | null = null;

  constructor(store: KeyValueStore, keys: JobKeys, concurrency: number) {
    this.#store = store;
    this.#keys = keys;
    this.#concurrency = concurrency;
  }

  /** Checks a page of the groups that have a request. */
  async admit(): Promise<void> {
    const keys = this.#keys;
    const { groups, last } = await this.#nextGroups((group) => keys.groupRequests(group), this.#last);
    this.#last = last;
    const reads = groups.map((group) => op.txn({ success: this.#reads(group) }));
    const { revision } = await this.#store.commit({ success: [op.count(keys.paused)] });
    const results = await commitEach(this.#store, reads);
    // After the reads, so that `groupsChecked` exists before any job is admitted: only then does its deletion wake a worker.
    await this.repair();
    const admissions = groups.map((group, index) => this.#admission(group, results[index], revision));
    await commitEach(this.#store, admissions);
  }

  /** Requests a check of every group, if a slot was freed without a request. */
  async repair(): Promise<void> {
    const keys = this.#keys;
    const { results } = await this.#store.commit({
      success: [op.get(keys.groupsChecked), firstKeys({ prefix: keys.blocked() }, 1, { keysOnly: true })],
    });
    const [[checked] = [], [blocked] = []] = results.map(keysRead);
    if (checked?.valueText === CHECKED || blocked === undefined) return;
    // The key must exist during the scan, so that another deletion is noticed.
    const revision = checked?.modRevision ?? (await this.#store.put(keys.groupsChecked, '')).revision;
    let after: string | null = null;
    do {
      const { groups, last } = await this.#nextGroups((group) => keys.blocked(group), after);
      const requests = groups.map((group) => op.put(keys.groupRequests(group), ''));
      await commitEach(this.#store, requests);
      after = last;
    } while (after !== null);
    await this.#store.commit({
      compares: [compare.modRevision(keys.groupsChecked).equals(revision)],
      success: [op.put(keys.groupsChecked, CHECKED)],
    });
  }

  /** Returns the groups in the next page of keys, and the last of them unless that page is the final one. */
  async #nextGroups(
    prefixOf: (group?: string) => string,
    after: string | null,
  ): Promise<{ readonly groups: readonly string[]; readonly last: string | null }> {
    const prefix = prefixOf();
    const from = after === null ? prefix : prefixEnd(toKey(prefixOf(after)));
    const read = firstKeys({ from, to: prefixEnd(toKey(prefix)) }, LIMITS.pageKeys, { keysOnly: true });
    const page = keysRead((await this.#store.commit({ success: [read] })).results[0]);
    const names = page.map(({ keyText }) => decodeURIComponent(keyText.slice(prefix.length).split(/[:/]/, 1)[0] ?? ''));
    return { groups: [...new Set(names)], last: names[LIMITS.pageKeys - 1] ?? null };
  }

  #reads(group: string): Operation[] {
    const limit = Math.min(this.#concurrency, ADMISSIONS_MAX);
    const rangeOf = (lane: number) => ({ prefix: lanePrefix(this.#keys, group, lane) });
    return [
      op.count({ prefix: this.#keys.slots(group) }),
      ...Array.from({ length: LAST_LANE }, (_, lane) => firstKeys(rangeOf(lane), limit)),
      firstKeys(rangeOf(LAST_LANE), limit + TIES_MAX, { sortBy: 'create' }),
    ];
  }

  /** @param revision  not later than the revision of `read` */
  #admission(group: string, read: OperationResult | undefined, revision: number): Operation {
    const keys = this.#keys;
    const [slots, ...lanes] = read?.type === 'txn' ? read.results : [];
    const freeSlots = Math.max(0, this.#concurrency - (slots?.type === 'get' ? slots.count : 0));
    const oldest = lanes.flatMap(keysRead).sort((a, b) => a.createRevision - b.createRevision || this.#byTime(a, b));
    const jobs = oldest.slice(0, Math.min(freeSlots, ADMISSIONS_MAX)).map((kv) => keys.readLeniently(kv));
    const hasNoNewKey = (prefix: string) => compare.modRevision({ prefix }).lessThan(revision + 1);
    const compares = [hasNoNewKey(keys.slots(group)), ...jobs.map(isUnchanged)];
    const success = jobs.map((job): Operation => op.txn({ success: this.#admitJob(group, job) }));
    const isSlotLeft = jobs.length < freeSlots;
    if (isSlotLeft && jobs.length === ADMISSIONS_MAX) return op.txn({ compares, success });
    // A producer that adds a job meanwhile sees the request, and so writes none.
    if (isSlotLeft) compares.push(hasNoNewKey(keys.blocked(group)));
    compares.push(hasNoNewKey(keys.groupRequests(group)));
    return op.txn({ compares, success: [...success, op.delete({ prefix: keys.groupRequests(group) })] });
  }

  #byTime(a: KeyValue, b: KeyValue): number {
    const [first = '', second = ''] = [a, b].map(({ keyText }) => {
      const { ownerOrTime } = this.#keys.parse(keyText);
      return ownerOrTime.slice(rankOf(ownerOrTime).length);
    });
    return first < second ? -1 : Number(first > second);
  }

  /** The job goes to the end of the queue, so that groups take turns. */
  #admitJob(group: string, { key, id, progress }: StateKey): Operation[] {
    const { clock } = this.#store;
    const { dueMicros = 0 } = progress;
    const state = dueMicros > wallMicros(clock) ? 'delayed' : 'waiting';
    const time = sortableTimestamp(state === 'delayed' ? dueMicros : distinctMicros(clock));
    return [
      op.delete(key),
      op.put(this.#keys.slots(group) + id, ''),
      ...this.#keys.putIndexed(state, time, id, { ...progress, group, dueMicros: undefined }),
    ];
  }
}

function lanePrefix(keys: JobKeys, group: string, lane: number): string {
  return `${keys.blocked(group)}${lane}_`;
}
