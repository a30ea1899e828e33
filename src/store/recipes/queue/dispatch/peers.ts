import { preferredWorker } from '../../../api/queue-keys.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { distance } from '../worker/worker-name.ts';
import type { AttachedWorker } from './attached-worker.ts';

interface Ranking {
  readonly byName: readonly string[];
  readonly seniors: ReadonlySet<string>;
  /**
   * For each index of `byName`, the number of other dispatchers' workers between that index and this dispatcher's next
   * worker.
   */
  readonly ranks: readonly number[];
  readonly isAlone: boolean;
  /**
   * Maps the worker on which a job failed to the distinct `distance` values of other dispatchers' workers from it.
   * Filled lazily.
   */
  readonly distances: Map<string, readonly number[]>;
}

/**
 * The live workers that compete for the same jobs, including this dispatcher's own. Their ranking decides which dispatcher
 * goes first for a job, so every release must rank them the same way.
 */
export class Peers {
  readonly #keys: JobKeys;
  readonly #own: ReadonlySet<AttachedWorker>;
  /**
   * Maps each live worker's name to the id of the job that it is dedicated to, or '' if it takes any job. Oldest worker
   * first.
   */
  readonly #live: Map<string, string> = new Map();
  #ranking: Ranking | null = null;

  constructor(keys: JobKeys, own: ReadonlySet<AttachedWorker>) {
    this.#keys = keys;
    this.#own = own;
  }

  /** @param dedicatedTo  null if the worker's key was deleted */
  set(name: string, dedicatedTo: string | null): void {
    if (dedicatedTo === null) this.#live.delete(name);
    else this.#live.set(name, dedicatedTo);
    this.#ranking = null;
  }

  clear(): void {
    this.#live.clear();
    this.#ranking = null;
  }

  onOwnChanged(): void {
    this.#ranking = null;
  }

  /** Whether the queue has no other dispatcher, and no worker of 0.10. */
  get isAlone(): boolean {
    return this.#ranked().isAlone;
  }

  get count(): number {
    return this.#ranked().byName.length;
  }

  /**
   * Counts the distinct distances (see `distance`) at which other dispatchers have a worker farther than `worker` from
   * `failedOn`, the worker where a job failed.
   */
  fartherPlaces(failedOn: string, worker: string): number {
    const { byName, ranks, distances } = this.#ranked();
    let others = distances.get(failedOn);
    if (others === undefined) {
      const names = byName.filter((_, index) => ranks[index] !== 0);
      others = [...new Set(names.map((name) => distance(failedOn, name)))];
      distances.set(failedOn, others);
    }
    const own = distance(failedOn, worker);
    return others.filter((each) => each > own).length;
  }

  /** Whether a worker is in the older half of the live workers, rounded up. */
  isSenior(name: string): boolean {
    return this.#ranked().seniors.has(name);
  }

  /**
   * Returns this dispatcher's rank for a job or request key: the number of other workers whose turn comes before that
   * of its first worker.
   * @param firstWorker  the worker that a group's check request names to go first, or ''
   */
  rank(key: string, firstWorker: string): number {
    const { byName, ranks, isAlone } = this.#ranked();
    if (isAlone) return 0;
    const named = firstWorker === '' ? -1 : byName.indexOf(firstWorker);
    // Hash the part of the key after the fourth slash. For a group's check request, hash only the group name.
    const rest = key.split('/').slice(4);
    const hashed = (key.startsWith(this.#keys.groupRequests()) ? rest.slice(0, 1) : rest).join('/');
    return ranks[named >= 0 ? named : preferredWorker(hashed, byName.length)] ?? 0;
  }

  #ranked(): Ranking {
    if (this.#ranking !== null) return this.#ranking;
    const own = new Set([...this.#own].map(({ hello }) => hello.name));
    const dedications = new Set([...own].map((name) => this.#live.get(name) ?? ''));
    const live = [...this.#live].filter(([, dedicatedTo]) => dedications.has(dedicatedTo)).map(([name]) => name);
    const oldestFirst = [...new Set([...live, ...own])];
    const byName = oldestFirst.toSorted();
    let nextOwn = byName.length + byName.findIndex((name) => own.has(name));
    const ranks: number[] = [];
    for (const [index, name] of [...byName.entries()].reverse()) {
      if (own.has(name)) nextOwn = index;
      ranks.push(nextOwn - index);
    }
    const seniors = new Set(oldestFirst.slice(0, Math.ceil(oldestFirst.length / 2)));
    const isAlone = byName.length === own.size;
    this.#ranking = { byName, seniors, ranks: ranks.reverse(), isAlone, distances: new Map() };
    return this.#ranking;
  }
}
