import { preferredWorker } from '../../../../api/queue-keys.ts';
import type { JobKeys } from '../../records/job-keys.ts';
import type { Share } from './queue-head.ts';

/** The live workers that take the same jobs, this one included. Every release must rank them the same way. */
export class Peers {
  readonly #keys: JobKeys;
  readonly #worker: string;
  readonly #isRateLimited: boolean;
  #byName: readonly string[];
  #oldestFirst: readonly string[];

  constructor(keys: JobKeys, worker: string, isRateLimited: boolean) {
    this.#keys = keys;
    this.#worker = worker;
    this.#isRateLimited = isRateLimited;
    this.#byName = [worker];
    this.#oldestFirst = [worker];
  }

  setWorkers(oldestFirst: Iterable<string>): void {
    this.#oldestFirst = [...new Set(oldestFirst).add(this.#worker)];
    this.#byName = this.#oldestFirst.toSorted();
  }

  get count(): number {
    return this.#byName.length;
  }

  /** Whether this worker is in the older half, rounded up. */
  get isSenior(): boolean {
    return this.#oldestFirst.indexOf(this.#worker) < this.count / 2;
  }

  /** The jobs for which this worker goes first, or null if it is the only worker. */
  get share(): Share | null {
    return this.count === 1 ? null : { workerIndex: this.#byName.indexOf(this.#worker), workerCount: this.count };
  }

  /**
   * Returns the number of workers that go before this one for a key.
   * @param firstWorker  the worker that the key names. One that has ended a job of a group has a free slot, so it goes
   *   first to admit the next job, and then to claim it.
   */
  rank(key: string, firstWorker: string = ''): number {
    const workers = this.#byName;
    if (workers.length === 1) return 0;
    const named = workers.indexOf(firstWorker);
    const first = named >= 0 ? named : preferredWorker(this.#hashed(key), workers.length);
    return (workers.indexOf(this.#worker) - first + workers.length) % workers.length;
  }

  #hashed(key: string): string {
    // Claims under a rate limit conflict with each other, and only a worker that claims often knows the age of the
    // permits. So the same worker always goes first.
    if (this.#isRateLimited) return this.#keys.rateLimit;
    // The store's `workerFilter` hashes what follows the fourth slash. For a request, that begins with its group.
    const rest = key.split('/').slice(4);
    return (key.startsWith(this.#keys.groupRequests()) ? rest.slice(0, 1) : rest).join('/');
  }
}
