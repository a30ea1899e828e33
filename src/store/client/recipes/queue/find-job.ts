/** Finds a job by id. */
import { describe } from '../../kv/bytes.ts';
import type { CallOptions } from '../../kv/call-options.ts';
import { InvalidArgumentError, RefusedError } from '../../kv/errors.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { op } from '../../kv/operations.ts';
import { keysRead } from '../../kv/results.ts';
import { sortableTimestamp } from '../names.ts';
import { firstPosition, isBlank } from './job-body.ts';
import { DEFAULT_KEEP_MS, microsInId, wasGeneratedFor } from './job-ids.ts';
import { type JobKeys, type JobState, type StateKey, waitingPosition } from './job-keys.ts';
import { BODY_WITH_OUTCOME, type JobOutcome, readOutcome } from './job-outcomes.ts';

/** What the store knows of a job at `revision`. */
export type FoundJob = { readonly revision: number } & (
  | { readonly type: 'queued'; readonly body: KeyValue; readonly stateKey: StateKey }
  /** The job is in the queue, in a state that was not searched. */
  | { readonly type: 'elsewhere' }
  /** `outcome` is null for a job that completed without leaving one. */
  | { readonly type: 'removed'; readonly outcome: JobOutcome | null }
  /** `hasExpired` is set if the job is known to have left an outcome. */
  | { readonly type: 'missing'; readonly hasExpired: boolean }
);

/**
 * Looks where the job was first queued, and among the active jobs. Only a job that has been retried or released, or was
 * added by 0.2 with an id or a delay, needs a scan of the states in `scanned`.
 */
export async function findJob(
  store: KeyValueStore,
  keys: JobKeys,
  id: string,
  { signal }: CallOptions,
  scanned: readonly JobState[] = ['failed', 'delayed', 'waiting'],
): Promise<FoundJob> {
  requireJobId(id);
  for (;;) {
    const { revision, results } = await store.commit(
      { success: [op.get(keys.body(id)), op.get(keys.outcome(id))] },
      { signal },
    );
    const [[body] = [], [outcome] = []] = results.map(keysRead);
    if (body === undefined && outcome === undefined && isRecentlyGenerated(store, keys, id)) {
      return { type: 'removed', outcome: null, revision };
    }
    if (body === undefined || isBlank(body)) return removedJob(body, outcome, revision);
    try {
      const stateKey = await findStateKey(store, keys, id, body, scanned, { revision, signal });
      return stateKey === null ? { type: 'elsewhere', revision } : { type: 'queued', body, stateKey, revision };
    } catch (error) {
      if (!(error instanceof RefusedError && error.code === 'compacted')) throw error;
    }
  }
}

export function requireJobId(id: string): void {
  if (typeof id === 'string' && id !== '') return;
  throw new InvalidArgumentError(`a job's id must be a non-empty string: got ${describe(id)}`);
}

function isRecentlyGenerated({ clock }: KeyValueStore, keys: JobKeys, id: string): boolean {
  return wasGeneratedFor(keys, id) && clock.date().getTime() - microsInId(id) / 1_000 < DEFAULT_KEEP_MS;
}

function removedJob(body: KeyValue | undefined, outcome: KeyValue | undefined, revision: number): FoundJob {
  // An outcome that is older than the deduplication record belongs to an earlier job with the same id.
  if (outcome !== undefined && outcome.modRevision >= (body?.modRevision ?? 0)) {
    return { type: 'removed', outcome: readOutcome(outcome), revision };
  }
  if (body?.valueText === '') return { type: 'removed', outcome: null, revision };
  return { type: 'missing', hasExpired: body?.valueText === BODY_WITH_OUTCOME, revision };
}

async function findStateKey(
  store: KeyValueStore,
  keys: JobKeys,
  id: string,
  body: KeyValue,
  scanned: readonly JobState[],
  { revision, signal }: CallOptions & { readonly revision: number },
): Promise<StateKey | null> {
  const first = firstPosition(id, body);
  const likely = first && [
    { key: keys.stateKey('waiting', waitingPosition(first.micros, first.priority), id) },
    { key: keys.stateKey('delayed', sortableTimestamp(first.micros), id) },
  ];
  const states: readonly JobState[] = ['active', ...scanned];
  for (const selection of [...(likely ?? []), ...states.map((state) => keys.stateKeys(state))]) {
    for await (const kv of store.range(selection, { revision, signal })) {
      const stateKey = kv.keyText.endsWith(`/${id}`) ? keys.read(kv) : null;
      if (stateKey?.id === id) return { ...stateKey, revision: kv.createRevision };
    }
  }
  return null;
}
