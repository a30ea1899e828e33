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
export function nameIn(kind: 'cron' | 'queue', key: string): string | null {
  try {
    const name = decodeURIComponent(key.split('/', 2)[1] ?? '');
    return name !== '' && key.startsWith(namePrefix(kind, name)) ? name : null;
  } catch {
    return null; // a malformed escape
  }
}

/** The keys of one queue that both sides know. The client's `JobKeys` adds the others, and describes them all. */
export class QueueKeys {
  protected readonly prefix: string;

  constructor(prefix: string) {
    this.prefix = prefix;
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

  /** Selects the state keys of one state, optionally only those of one worker or time. */
  stateKeys(state: JobState, ownerOrTime?: string): { readonly prefix: string } {
    return { prefix: `${this.prefix}${state}/${ownerOrTime === undefined ? '' : `${ownerOrTime}/`}` };
  }

  /** Splits a state key, `STATE/OWNER_OR_TIME/ID`. */
  parse(key: string): { readonly state: JobState; readonly ownerOrTime: string; readonly id: string } {
    const [state = '', ownerOrTime = ''] = key.slice(this.prefix.length).split('/', 2);
    const id = key.slice(this.prefix.length + state.length + ownerOrTime.length + 2);
    return { state: state as JobState, ownerOrTime, id };
  }
}

/** Returns the index, among the sorted workers, of the one that is first in line for a job. It must match that of 0.2. */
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
 * Returns a test for the state keys, as byte strings, in a range of one state that starts at `from`. The test fails only
 * for a job for which another worker is first in line.
 */
export function workerFilter(from: string, workerIndex: number, workerCount: number): (key: string) => boolean {
  const statePrefixLength = from.split('/', 3).join('/').length + 1; // `queue/NAME/STATE/`
  return (key) => {
    const id = key.slice(key.indexOf('/', statePrefixLength) + 1);
    return preferredWorker(id, workerCount) === workerIndex || NOT_ASCII.test(id);
  };
}

/** Workers hash an id's characters, which equal its bytes only in ASCII. */
const NOT_ASCII = /[\x80-\xff]/;

/** Returns the `RANK_` with which a waiting job's position starts, or '' if the job has the default priority. */
export function rankOf(position: string): string {
  return position.slice(0, position.indexOf('_') + 1);
}
