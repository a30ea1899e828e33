/**
 * A worker's key, and the check that the worker runs exactly the jobs that it holds in the store.
 *
 * Each claim requires the key's mod revision. After a claim whose outcome is unknown, the worker rewrites the key, so
 * that a late copy of the claim fails. The same transaction reads `active/WORKER/`, which shows what the claim did.
 */
import { LeaseLostError } from '../../../client/kv/errors.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import { ClientLease } from '../../../client/kv/lease.ts';
import { compare, op } from '../../../client/kv/operations.ts';
import { keysRead } from '../../../client/kv/results.ts';
import { valueIn } from './claim/claim-operation.ts';
import type { SessionContext } from './session-context.ts';

/** How often a worker with jobs reads its claims. A cancellation on a full store leaves no notice. */
const CHECK_INTERVAL_MS = 1_000;

export class Registration {
  readonly #session: SessionContext;
  #revision: number | null = null;
  /** When the store last confirmed the worker's claims. */
  #confirmedAtMs = 0;

  constructor(session: SessionContext) {
    this.#session = session;
  }

  /** Mod revision of the worker's key. Null at the start and after `invalidate`, until the key is written. */
  get revision(): number | null {
    return this.#revision;
  }

  get needsChecks(): boolean {
    return this.#session.running.size > 0 || this.#revision === null;
  }

  /** Whether a worker with jobs is getting no answers, although its event loop is running. */
  get isCutOff(): boolean {
    const { store, lease } = this.#session;
    return store.clock.now() - this.#confirmedAtMs > 2 * CHECK_INTERVAL_MS && ClientLease.couldRenew(lease);
  }

  /** Stops all claims until the next check has rewritten the key. */
  invalidate(): void {
    this.#revision = null;
    this.#session.tasks.schedule('checkClaims');
  }

  /** Called for a claim by a worker that keeps no other job, which is as good as a check. */
  skipCheck(): void {
    this.#confirmedAtMs = this.#session.store.clock.now();
    this.#session.tasks.schedule('checkClaims', CHECK_INTERVAL_MS);
  }

  checkIfDue(): Promise<unknown> {
    return this.#session.tasks.runIfReady('checkClaims', () => this.#check(), CHECK_INTERVAL_MS);
  }

  /** Writes the key if necessary, aborts the running jobs whose claim is gone, and starts those of unknown claims. */
  async #check(): Promise<void> {
    const { store, keys, lease, worker, dedicatedTo, turns } = this.#session;
    const mustRegister = this.#revision === null;
    const ownJobs = new Map(this.#session.ownJobs().map((job) => [job.id, job]));
    const reads = keys.stateRanges('active', worker).map((range) => op.get(range, { keysOnly: true }));
    const sentAtMs = store.clock.now();
    const { succeeded, results, revision } = await store.commit({
      compares: mustRegister && ownJobs.size === 0 ? [] : [compare.version(keys.worker(worker)).greaterThan(0)],
      success: mustRegister ? [op.put(keys.worker(worker), dedicatedTo, { lease }), ...reads] : reads,
    });
    if (!succeeded) throw new LeaseLostError(lease.id, "the worker's key was deleted");
    this.#confirmedAtMs = store.clock.now();
    if (mustRegister) turns.onWrite(this.#confirmedAtMs - sentAtMs);

    const claims = new Map(results.flatMap(keysRead).map((kv) => [keys.parse(kv.keyText).id, kv]));
    for (const [id, job] of ownJobs) if (!claims.has(id)) job.onClaimGone();
    for (const [id, claim] of claims) if (!ownJobs.has(id)) await this.#startUnknown(id, claim);
    this.#revision ??= revision;
  }

  async #startUnknown(id: string, { key }: KeyValue): Promise<void> {
    const { store, keys } = this.#session;
    const { results } = await store.commit({ success: [op.get(key), op.get(keys.body(id))] });
    const [[claim] = [], [body] = []] = results.map(keysRead);
    if (claim === undefined) return;
    const stateKey = { ...keys.readLeniently(claim), revision: claim.createRevision };
    this.#session.start({ stateKey, body: valueIn(body) }, Number.NEGATIVE_INFINITY);
  }
}
