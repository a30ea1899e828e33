/** What really happened to each job, rebuilt from the store's changes by the key layout in docs/internals/queue.md. */
import assert from 'node:assert/strict';
import type { Change, Store } from '../../../src/exports/coterie.ts';

export const QUEUE = 'q';
export const DEAD_LETTERS = 'dead';
/** Prefix of the keys that handlers write with `job.done()`. */
export const WRITES = 'writes/';
/** Prefix of the keys that producers write in the transactions that cancel and move jobs. */
export const BOOKINGS = 'bookings/';

/** `removed` means that the job's keys were deleted and no outcome was stored, as on a full store. */
const ENDS = ['completed', 'cancelled', 'discarded', 'removed'] as const;
export type State = 'waiting' | 'delayed' | 'active' | 'failed' | (typeof ENDS)[number];

export interface Step {
  readonly state: State;
  /** For an active job, the fencing token. */
  readonly revision: number;
  /** The name of the worker of an active job. */
  readonly worker: string | undefined;
}

/** One addition of a job. Jobs share ids, but each value has its own serial number. */
export interface StoredJob {
  readonly id: string;
  readonly serial: number;
  readonly steps: Step[];
  /** Revisions at which the job's value was added to the dead-letter queue. */
  readonly deadLetters: number[];
  /** Each write of the job's state key, with the due time that it records, or null. */
  readonly dueTimes: { readonly revision: number; readonly dueMs: number | null }[];
}

const STATE_KEY = /^(?:x\/)?(waiting|delayed|active|failed|blocked)\/([^/]+)\/(?:.*\/)?([^/]+)$/;

export const COUNTERS = 'counters/';

/** Every other job completes with `job.transact` instead of `job.done()`, and increments a counter that some jobs share. */
export function counterOf(serial: number): string | null {
  return serial % 2 === 0 ? `${COUNTERS}${serial % 10}` : null;
}

export function hasEnded(state: State | undefined): boolean {
  return ENDS.some((end) => end === state);
}

export function isUnfinished(state: State | undefined): boolean {
  return state === 'waiting' || state === 'delayed' || state === 'active';
}

export function stateAt({ steps }: StoredJob, revision: number): State | undefined {
  return steps.findLast((step) => step.revision <= revision)?.state;
}

export function hasDelayAt(job: StoredJob, revision: number): boolean {
  const dueMs = job.dueTimes.findLast((each) => each.revision <= revision)?.dueMs ?? null;
  return dueMs !== null && isUnfinished(stateAt(job, revision));
}

/** Calls `apply` with the changes of each revision, and `onChange` as soon as one arrives. Settles only with an error. */
export function followChanges(
  store: Store,
  apply: (changes: readonly Change[]) => void,
  onChange: (revision: number) => void = () => {},
): Promise<never> {
  const { promise, reject } = Promise.withResolvers<never>();
  let changes: Change[] = [];
  const flush = (): void => {
    if (changes.length > 0) apply(changes);
    changes = [];
  };
  const follow = async (): Promise<void> => {
    for await (const change of store.watch({ prefix: '' }, { revision: 1 })) {
      if (change.revision !== changes[0]?.revision) flush();
      // The changes of one revision arrive together.
      if (changes.length === 0) store.clock.wait(0).then(flush).catch(reject);
      changes.push(change);
      onChange(change.revision);
    }
  };
  follow().catch(reject);
  return promise;
}

export class History {
  /** Jobs by serial number, in the order in which they were added. */
  readonly jobs = new Map<number, StoredJob>();
  /** The revision at which each worker's key was deleted. */
  readonly workerEnds = new Map<string, number>();
  /** The revisions at which each key below `WRITES` was written. */
  readonly writes = new Map<string, number[]>();
  /** The revision at which each key below `BOOKINGS` was written. */
  readonly bookings = new Map<string, number>();
  /** The last revision that has been applied. */
  revision = 0;
  readonly #latest = new Map<string, StoredJob>();
  /** By job id. */
  readonly #stateKeys = new Map<string, Set<string>>();
  readonly #idsWithBody = new Set<string>();
  #isPaused = false;

  /** Returns the job that had this id at a revision, or the last one that had it before. */
  jobAt(id: string, revision: number = this.revision): StoredJob | undefined {
    if (revision >= this.revision) return this.#latest.get(id);
    return [...this.jobs.values()].findLast((job) => job.id === id && stateAt(job, revision) !== undefined);
  }

  /** Describes every job that has had this id. */
  describe(id: string | undefined): string {
    const jobs = [...this.jobs.values()].filter((job) => job.id === id);
    return jobs.map(describeJob).join('\n');
  }

  /** Applies the changes of one transaction, and checks that each job still has a body and exactly one state key. */
  apply(revision: number, changes: readonly Change[]): void {
    const touched = new Set<string>();
    const outcomes = new Map<string, State>();
    const entered = new Map<string, Step>();
    const dueTimes = new Map<string, number | null>();
    for (const { keyText, kv } of changes) {
      const serial = Number(/"serial":(\d+)/.exec(kv?.valueText ?? '')?.[1]);
      if (keyText.startsWith(WRITES)) this.writes.set(keyText, [...(this.writes.get(keyText) ?? []), revision]);
      if (keyText.startsWith(BOOKINGS)) this.bookings.set(keyText, revision);
      if (keyText.startsWith(`queue/${DEAD_LETTERS}/body/`)) this.jobs.get(serial)?.deadLetters.push(revision);
      if (!keyText.startsWith(`queue/${QUEUE}/`)) continue;
      const key = keyText.slice(`queue/${QUEUE}/`.length);
      const [kind, name = ''] = key.split('/');
      const [, state, owner, id] = STATE_KEY.exec(key) ?? [];
      if (id !== undefined) {
        const keys = this.#stateKeys.get(id) ?? new Set();
        this.#stateKeys.set(id, keys);
        touched.add(id);
        if (kv === null) keys.delete(key);
        else keys.add(key);
        if (kv !== null) dueTimes.set(id, dueMsOf(state, owner, kv.valueText));
        if (kv?.version !== 1) continue;
        assert.ok(state !== 'active' || !this.#isPaused, `${id} was claimed at ${revision} in a paused queue`);
        const worker = state === 'active' ? owner : undefined;
        entered.set(id, { state: state === 'blocked' ? 'waiting' : (state as State), revision, worker });
      } else if (kind === 'body') {
        touched.add(name);
        if (Number.isInteger(serial)) this.#add(name, serial);
        else this.#idsWithBody.delete(name);
        if (kv?.valueText.trim() === '') outcomes.set(name, 'completed');
      } else if (kind === 'completed' && kv !== null) outcomes.set(name, (kv.json() as { state: State }).state);
      else if (kind === 'workers' && kv === null) this.workerEnds.set(name, revision);
      else if (key === 'control/paused') this.#isPaused = kv !== null;
    }
    for (const id of touched) {
      const keys = [...(this.#stateKeys.get(id) ?? [])];
      const hasBody = this.#idsWithBody.has(id);
      assert.equal(keys.length, Number(hasBody), `at ${revision}, ${id} has ${Number(hasBody)} bodies and [${keys}]`);
      const step = hasBody ? entered.get(id) : { state: outcomes.get(id) ?? 'removed', revision, worker: undefined };
      if (step !== undefined) this.#latest.get(id)?.steps.push(step);
    }
    for (const [id, dueMs] of dueTimes) this.#latest.get(id)?.dueTimes.push({ revision, dueMs });
    this.revision = revision;
  }

  #add(id: string, serial: number): void {
    if (this.#idsWithBody.has(id)) {
      assert.equal(this.#latest.get(id)?.serial, serial, `the value of ${id} was overwritten`);
      return;
    }
    assert.ok(!this.jobs.has(serial), `job ${serial} was added twice`);
    const job = { id, serial, steps: [], deadLetters: [], dueTimes: [] };
    this.jobs.set(serial, job);
    this.#latest.set(id, job);
    this.#idsWithBody.add(id);
  }
}

function dueMsOf(state: string, time: string, progress: string): number | null {
  if (state === 'delayed') return Date.parse(time);
  const [, micros] = /"due":(\d+)/.exec(progress) ?? [];
  return state === 'blocked' && micros !== undefined ? Number(micros) / 1_000 : null;
}

export function describeJob({ id, serial, steps }: StoredJob): string {
  const path = steps.map(({ state, revision, worker }) => `${state}${worker ? ` on ${worker}` : ''} at ${revision}`);
  return `job ${serial} (${id}: ${path.join(', ')})`;
}
