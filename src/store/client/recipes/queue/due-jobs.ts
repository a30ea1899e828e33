import type { Operation } from '../../../api/kv_pb.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { op } from '../../kv/operations.ts';
import { keysRead } from '../../kv/results.ts';
import { sortableTimestamp } from '../names.ts';
import { isUnchanged } from './job-claims.ts';
import { type JobKeys, rankOf, type StateKey } from './job-keys.ts';

const PAGE_SIZE = 100;

/**
 * Workers claim a delayed job directly, but read only the first page of them, which is in order of due time. When more
 * than a page is due, this moves the due jobs that have a priority to `waiting/`, which is in order of priority.
 */
export class DueJobs {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  /** The first key that has not been examined. */
  #from: string;

  constructor(store: KeyValueStore, keys: JobKeys) {
    this.#store = store;
    this.#keys = keys;
    this.#from = keys.stateKeys('delayed').prefix;
  }

  /** Resolves with whether it found any job to move. */
  async promote(): Promise<boolean> {
    const to = this.#keys.stateKeys('delayed', sortableTimestamp(1_000 * this.#store.clock.date().getTime())).prefix;
    let hasMoved = false;
    for (;;) {
      const { results } = await this.#store.commit({
        success: [op.get({ from: this.#from, to }, { limit: PAGE_SIZE })],
      });
      const jobs = keysRead(results[0]).map((kv) => this.#keys.read(kv));
      const last = jobs.at(-1);
      if (last === undefined) return hasMoved;
      const moves = jobs.filter(({ progress }) => progress.priority !== undefined).map((job) => this.#move(job));
      if (moves.length > 0) await this.#store.commit({ success: moves });
      hasMoved ||= moves.length > 0;
      this.#from = `${last.key}\0`;
    }
  }

  #move(job: StateKey): Operation {
    const { key, id, ownerOrTime: dueTime, progress } = job;
    const put = this.#keys.put('waiting', rankOf(progress.priority) + dueTime, id, progress);
    return op.txn({ compares: [isUnchanged(job)], success: [op.delete(key), put] });
  }
}
