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

/**
 * Requests a check of every group after the key `groupsChecked` was deleted. A store over its quota rejects puts, so
 * that delete is how it signals freed group slots.
 */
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
   * Runs the repair, or defers once to another dispatcher that is already scanning. After `deferred`, call again later,
   * in case that dispatcher has not finished.
   * @param workers  the names of this dispatcher's workers
   */
  async run(workers: readonly [string, ...string[]]): Promise<'done' | 'deferred'> {
    const keys = this.#keys;
    const { results } = await this.#store.commit({
      success: [op.get(keys.groupsChecked), firstKeys({ prefix: keys.blocked() }, 1, { keysOnly: true })],
    });
    const [[found] = [], [blocked] = []] = results.map(keysRead);
    if (blocked === undefined) return 'done';
    // The key `groupsChecked` must exist during the scan, so that another deletion of it is detected.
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

  /**
   * Requests a check of every group with blocked jobs.
   * @param revision  the mod revision of `groupsChecked`
   */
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
