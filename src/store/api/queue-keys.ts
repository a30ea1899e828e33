/** The key layout of queues, which clients write and which a member reads for its metrics. Crons use it too. */

/**
 * A job is `waiting` for a worker, `delayed` until a due time or its next retry, `active` while a worker holds it, or
 * `failed` after its last attempt. Completed jobs are deleted.
 */
export type JobState = 'waiting' | 'delayed' | 'active' | 'failed';
export const JobState: readonly JobState[] = ['waiting', 'delayed', 'active', 'failed'];

/** Returns the key prefix of a cron, queue or topic. The name is URL-encoded, so it may contain slashes. */
export function namePrefix(kind: 'cron' | 'limiter' | 'queue' | 'topic', name: string): string {
  return `${kind}/${encodeURIComponent(name)}/`;
}

/** The inverse of `namePrefix`. Returns null if no name gives a prefix of `key`. */
export function nameIn(kind: 'cron' | 'queue' | 'topic', key: string): string | null {
  try {
    const name = decodeURIComponent(key.split('/', 2)[1] ?? '');
    return name !== '' && key.startsWith(namePrefix(kind, name)) ? name : null;
  } catch {
    return null; // a malformed escape
  }
}

/** The keys of one queue that both clients and members use. The client's `JobKeys` adds the others. */
export class QueueKeys {
  readonly prefix: string;
  /** The prefix of the state keys of jobs with a group or a dead-letter queue. */
  protected readonly newer: string;

  constructor(prefix: string) {
    this.prefix = prefix;
    this.newer = `${prefix}x/`;
  }

  body(id: string): string {
    return `${this.prefix}body/${id}`;
  }

  /** Returns a worker's key, or the prefix of all worker keys if `name` is omitted. */
  worker(name = ''): string {
    return `${this.prefix}workers/${name}`;
  }

  outcome(id: string): string {
    return `${this.prefix}completed/${id}`;
  }

  get paused(): string {
    return `${this.prefix}control/paused`;
  }

  /** Returns the key that exists while a group is paused, or the prefix of all such keys. */
  pausedGroup(group: string = ''): string {
    return `${this.prefix}control/groups/${encodeURIComponent(group)}`;
  }

  /**
   * The prefix of the job counters. The version of `TOTALS/KIND/N` counts the batches of N jobs that ended with that
   * outcome. The counter of single completions is also striped, as `TOTALS/completed/1/STRIPE`. Readers ignore what
   * follows N, and sum all keys.
   */
  get totals(): string {
    return `${this.prefix}_totals/`;
  }

  /** Like `totals`, for each recent minute: `MINUTES/MINUTE/KIND/N`. */
  get minutes(): string {
    return `${this.totals}minutes/`;
  }

  /**
   * Selects the keys of one job state in the original key range, which all releases read, optionally only those of one
   * worker. A cron uses only this range.
   */
  stateKeys(state: JobState, worker?: string): Prefix {
    return { prefix: `${this.prefix}${state}/${worker === undefined ? '' : `${worker}/`}` };
  }

  /** Selects the keys of one job state for jobs with a group or a dead-letter queue, except the blocked jobs. */
  newerStateKeys(state: JobState): Prefix {
    return { prefix: `${this.newer}${state}/` };
  }

  /** Selects all state keys of one state, optionally only those of one worker. The ranges are in key order. */
  stateRanges(state: JobState, worker?: string): Prefix[] {
    const { prefix } = this.stateKeys(state, worker);
    const blocked = state === 'waiting' ? [{ prefix: `${this.newer}blocked/` }] : [];
    return [{ prefix }, ...blocked, { prefix: this.newer + prefix.slice(this.prefix.length) }];
  }

  /** Selects the waiting jobs that are not blocked by their group. */
  get claimable(): Prefix[] {
    return [{ prefix: `${this.prefix}waiting/` }, { prefix: `${this.newer}waiting/` }];
  }

  /** The prefix of all blocked jobs, or of those of one group. */
  blocked(group?: string): string {
    return `${this.newer}blocked/${group === undefined ? '' : `${encodeURIComponent(group)}:`}`;
  }

  /** The prefix of all pending admission checks for groups, or of those for one group. */
  groupRequests(group?: string): string {
    return `${this.newer}groups/${group === undefined ? '' : `${encodeURIComponent(group)}/`}`;
  }

  /** The prefix of a group's concurrency slots: one key for each job that the group has admitted. */
  slots(group: string): string {
    return `${this.prefix}_slots/${encodeURIComponent(group)}/`;
  }

  /** Splits a state key, `STATE/OWNER_OR_TIME/ID`. */
  parse(key: string): ParsedStateKey {
    const start = (key.startsWith(this.newer) ? this.newer : this.prefix).length;
    const stateEnd = key.indexOf('/', start);
    const state = key.slice(start, stateEnd);
    const end = key.indexOf('/', stateEnd + 1);
    const isBlocked = state === 'blocked';
    return {
      state: isBlocked ? 'waiting' : (state as JobState),
      isBlocked,
      ownerOrTime: key.slice(stateEnd + 1, end < 0 ? key.length : end),
      id: end < 0 ? '' : key.slice(end + 1),
    };
  }
}

interface Prefix {
  readonly prefix: string;
}

export interface ParsedStateKey {
  readonly state: JobState;
  /** Whether the job waits for its turn in its group. Its state is then `waiting`. */
  readonly isBlocked: boolean;
  /**
   * For an active job, the name of its worker. For a delayed job, its due time. Otherwise, the time it entered its
   * state, which for a waiting job may follow its priority or its group. See `timeMs`.
   */
  readonly ownerOrTime: string;
  /** Empty if the key is malformed. */
  readonly id: string;
}

/**
 * Returns the index, among the sorted workers, of the worker that should try to claim a job first. All releases must
 * compute the same index.
 */
export function preferredWorker(id: string, workerCount: number): number {
  let hash = 0;
  for (let at = 0; at < id.length; at += 1) {
    const point = id.codePointAt(at) as number;
    if (point > 0xffff) at += 1;
    hash = (Math.imul(31, hash) + point) | 0;
  }
  return (hash >>> 0) % workerCount;
}

/**
 * Returns a filter for the state keys, as byte strings, in a range of one state that starts at `from`. The filter
 * excludes only jobs whose preferred worker is another one.
 * @param namespaceLength  the number of bytes before `queue/`
 */
export function workerFilter(
  from: string,
  workerIndex: number,
  workerCount: number,
  namespaceLength: number,
): (key: string) => boolean {
  const statePrefix = from.slice(namespaceLength).split('/', 3).join('/'); // `queue/NAME/STATE`
  const statePrefixLength = namespaceLength + statePrefix.length + 1;
  return (key) => {
    const id = key.slice(key.indexOf('/', statePrefixLength) + 1);
    return preferredWorker(id, workerCount) === workerIndex || NOT_ASCII.test(id);
  };
}

/**
 * Workers hash a job id's characters, while the filter sees its bytes. They agree only for ASCII, so other ids always
 * pass.
 */
const NOT_ASCII = /[\x80-\xff]/;

/** Returns the `RANK_` with which a waiting job's position starts, or '' if the position is only a time. */
export function rankOf(position: string): string {
  return position.slice(0, position.lastIndexOf('_') + 1);
}

/** Whether a rank marks jobs that were requeued or delayed, which sort ahead of the other jobs of their priority. */
export function isFrontRank(rank: string): boolean {
  return rank === '0_' || rank.endsWith('!_');
}
