/**
 * Records the version of the store's users and roles in a chain. A watch does not show their changes, and the full backup
 * that follows a change may fail or be damaged. Without a record, a restore would take older users for current ones.
 *
 * Invariant: a segment is written after a record of each change that precedes its commits, if the store still responds.
 */
import { encodeObject, type UsersRecord, usersRecordV1 } from '../format.ts';
import { type Chain, firstSegmentOf, newBackupName } from '../layout.ts';
import type { Tail } from './attach.ts';
import type { Probe } from './change-buffer.ts';
import { type Failures, type UploaderContext, uploadNew } from './context.ts';
import type { StoreHead } from './source-store.ts';

export class UsersRecorder {
  /** The version in the chain's latest records. Null stands for any version but the store's. */
  #recorded: string | null;
  /** The version in the store's latest response. */
  #seen: string;
  /** The latest probe at which the store is known to have had the recorded version. */
  #unchangedAt: Probe;

  private constructor(recorded: string | null, unchangedAt: Probe, probe: Probe & StoreHead) {
    this.#recorded = recorded;
    this.#unchangedAt = unchangedAt;
    this.#seen = probe.authVersion;
    this.observe(probe);
  }

  /** Reads what the chain has recorded last. The users may have changed while no uploader ran. */
  static async resume({ chain, position }: Tail, probe: Probe & StoreHead): Promise<UsersRecorder> {
    const end = { revision: position.revision, atMs: position.completeAtMs };
    try {
      const [records, manifests] = await Promise.all([chain.folder.listUsersRecords(), chain.folder.listManifests()]);
      const segment = records.map(firstSegmentOf).at(-1) ?? 0;
      const backup = manifests.at(-1);
      if (backup !== undefined && firstSegmentOf(backup) > segment) {
        // An uploader that wrote no record for its full backup recorded no later change either.
        const { authVersion, revision, takenAtMs } = await chain.readManifest(backup);
        return new UsersRecorder(authVersion, { revision, atMs: takenAtMs }, probe);
      }
      // Records before the same segment have no order, so each of them must have the store's version.
      const last = records.filter((name) => firstSegmentOf(name) === segment);
      const found = await Promise.all(last.map((name) => chain.readUsersRecord(name)));
      const isCurrent = found.every(({ authVersion }) => authVersion === probe.authVersion);
      return new UsersRecorder(isCurrent ? probe.authVersion : null, end, probe);
    } catch {
      return new UsersRecorder(null, end, probe); // one unreadable object must not stop the segments
    }
  }

  /** Whether the next segment needs a record before it. */
  get hasChange(): boolean {
    return this.#seen !== this.#recorded;
  }

  observe({ authVersion, isAuthCached, revision, atMs }: Probe & StoreHead): void {
    this.#seen = authVersion;
    if (!this.hasChange && !isAuthCached) this.#unchangedAt = { revision, atMs };
  }

  /** Call it before writing the segment after `tail`. Returns the version that the chain has then. */
  async record(context: UploaderContext, tail: Tail, failures: Failures, signal: AbortSignal): Promise<string> {
    const authVersion = this.#seen;
    if (!this.hasChange) return authVersion;
    const { revision: afterRevision, atMs: afterMs } = this.#unchangedAt;
    const record = { name: newBackupName(tail.segment + 1), authVersion, afterRevision, afterMs };
    await uploadUsersRecord(context, tail.chain, record, failures, signal);
    this.#recorded = authVersion;
    return authVersion;
  }
}

export async function uploadUsersRecord(
  context: UploaderContext,
  { folder, start }: Chain,
  record: Omit<UsersRecord, 'chainId'>,
  failures: Failures,
  signal: AbortSignal,
): Promise<void> {
  const object = await encodeObject(usersRecordV1, { chainId: start.chainId, ...record });
  await uploadNew(context, folder.usersRecordPath(record.name), object, failures, signal);
}
