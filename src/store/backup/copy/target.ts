/**
 * Prevents fencing tokens from decreasing in a copy into an existing store, where the keys get that store's revisions.
 */
import { AdminError } from '../../admin/errors.ts';
import { unseenRevision } from '../../admin/start-revision.ts';
import { retryStep, STEP_TIMEOUT_MS, sendStep } from '../../admin/steps.ts';
import { shardsService } from '../../api/shards_pb.ts';
import type { Backend, StoreStatus } from '../../client/backends/backend.ts';
import { type ConnectOptions, connectBackend } from '../../client/connection.ts';
import { RefusedError } from '../../client/kv/errors.ts';
import { EMPTY_REVISION } from '../../machine/mvcc/versions.ts';
import type { Member } from '../../server/api.ts';
import { executeRestoreStep, type RestoreStep, restoreStepV7 } from '../../server/maintenance/restore-steps.ts';
import { currentRevision } from './copy.ts';

export interface CopyTarget {
  readonly store: Backend;
  readonly status: StoreStatus;
  /** Raises the store's revision to `revision`. Returns false, and does nothing, if the store was ever written. */
  raise(revision: number): Promise<boolean>;
}

const WAS_WRITTEN = 'Only a store that was never written can be raised. Copy into a new cluster or a new directory';
const IS_ETCD = "etcd cannot be raised. Restore a snapshot there with etcdutl's --bump-revision";

/** By error code: why the revision of a possibly unwritten store cannot be raised, and the remedy. */
const OBSTACLES: Readonly<Partial<Record<RefusedError['code'], string>>> = {
  malformedRequest: 'A member before Coterie 0.11 cannot raise it. Upgrade the destination',
  permissionDenied: 'Only a user with the role root can raise it. Log in as one',
};

/**
 * Raises the revision of a target that was never written, and returns the new revision. Any other target is left
 * unchanged, and null is returned.
 * @throws AdminError  if the target stays below the source's revision, unless `acceptsLowerTokens` is set
 */
export async function prepareTarget(
  target: CopyTarget,
  sourceRevision: number,
  { acceptsLowerTokens }: { readonly acceptsLowerTokens: boolean },
): Promise<number | null> {
  const revision = await revisionOf(target);
  const raised = await tryToRaise(target, revision, sourceRevision);
  if ('revision' in raised) return raised.revision;
  if (revision >= sourceRevision || acceptsLowerTokens) return null;
  throw new AdminError(
    `nothing was copied, because the destination is at revision ${revision}, below the source's ${sourceRevision}: ` +
      `fencing tokens would fall, and resumed watches would miss changes. ${raised.obstacle}, ` +
      'or pass --accept-lower-tokens, restart every watcher, and reset whatever remembers a token',
  );
}

/**
 * Returns the target's current revision. Falls back to the member's status, which may lag, only if the user may not
 * read the whole store.
 */
function revisionOf({ store, status }: CopyTarget): Promise<number> {
  return currentRevision(store).catch((error: unknown) => {
    if (error instanceof RefusedError && error.code === 'permissionDenied') return status.revision;
    throw error;
  });
}

async function tryToRaise(
  { status, raise }: CopyTarget,
  targetRevision: number,
  sourceRevision: number,
): Promise<{ readonly revision: number } | { readonly obstacle: string }> {
  if (status.version === undefined) return { obstacle: IS_ETCD };
  // The revision of a sharded store also rises without writes.
  if (targetRevision > EMPTY_REVISION && status.groups === undefined) return { obstacle: WAS_WRITTEN };
  const revision = unseenRevision({ revision: sourceRevision, takenAt: null }, Date.now());
  try {
    return (await raise(revision)) ? { revision } : { obstacle: WAS_WRITTEN };
  } catch (error) {
    const obstacle = error instanceof RefusedError ? OBSTACLES[error.code] : undefined;
    if (obstacle === undefined) throw error;
    return { obstacle };
  }
}

export function raiseMember({ adminHost }: Member, revision: number): Promise<boolean> {
  return retryStep(async () => (await executeRestoreStep(adminHost, { type: 'raise', revision })) === true);
}

export async function raiseServer(
  endpoints: readonly string[],
  options: ConnectOptions,
  revision: number,
): Promise<boolean> {
  const backend = connectBackend(endpoints, { ...options, timeoutMs: STEP_TIMEOUT_MS });
  const step: RestoreStep = { type: 'raise', revision };
  try {
    return await retryStep(() => sendStep(backend, shardsService.restore, restoreStepV7, step));
  } finally {
    await backend.close();
  }
}
