import { assert } from '../../../../kernel/assert.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { keysRead } from '../../../client/kv/results.ts';
import { commitEach, firstKeys } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import { CHECKED, groupsIn, requestCheck, volunteerForRepair } from '../records/groups.ts';
import type { JobKeys } from '../records/job-keys.ts';
import { rangeAfter } from '../records/queue-head.ts';

/** Requests a check of every group after `groupsChecked` was deleted. A full store frees slots that way, because it refuses puts. */
export class GroupRepair {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  /** The mod revision of `groupsChecked` when this dispatcher last left the repair to another. */
  #deferredRevision = 0;

  constructor(store: KeyValueStore, keys: JobKeys) {
    this.#store = store;
    this.#keys = keys;
  }

  /**
   * One dispatcher's scan is enough, so the others defer to it once. They must call again later, in case it has not finished.
   * @param workers  the names of this dispatcher's workers
   */
  async run(workers: readonly [string, ...string[]]): Promise<'done' | 'deferred'> {
    const keys = this.#keys;
    const { results } = await this.#store.commit({
      success: [op.get(keys.groupsChecked), firstKeys({ prefix: keys.blocked() }, 1, { keysOnly: true })],
    });
    const [[found] = [], [blocked] = []] = results.map(keysRead);
    if (blocked === undefined) return 'done';
    // The key must exist during the scan, so that another deletion is noticed.
    const { valueText, modRevision } = found ?? (await this.#volunteer(workers[0]));
    if (valueText === CHECKED) return 'done';
    const mayDefer = !workers.includes(valueText) && modRevision !== this.#deferredRevision;
    if (mayDefer && (await this.#store.get(keys.worker(valueText))) !== null) {
      this.#deferredRevision = modRevision;
      return 'deferred';
    }
    await this.#requestAllChecks(modRevision);
    return 'done';
  }

  async #volunteer(worker: string): Promise<KeyValue> {
    const keys = this.#keys;
    const success = [volunteerForRepair(keys, worker), op.get(keys.groupsChecked)];
    const [checked] = keysRead((await this.#store.commit({ success })).results[1]);
    assert(checked !== undefined, `${keys.groupsChecked} is missing in the transaction that creates it`);
    return checked;
  }

  /** @param revision  of `groupsChecked` */
  async #requestAllChecks(revision: number): Promise<void> {
    const [store, keys] = [this.#store, this.#keys];
    let after: string | null = null;
    do {
      const range = rangeAfter((group) => keys.blocked(group), after);
      const page = keysRead((await store.commit({ success: [firstKeys(range, LIMITS.pageKeys)] })).results[0]);
      const groups = groupsIn(page, keys.blocked());
      const requests = groups.map((group) => requestCheck(keys, group, '', ''));
      await commitEach(store, requests);
      after = page.length < LIMITS.pageKeys ? null : (groups.at(-1) ?? null);
    } while (after !== null);
    await store.commit({
      compares: [compare.modRevision(keys.groupsChecked).equals(revision)],
      success: [op.put(keys.groupsChecked, CHECKED)],
    });
  }
}
