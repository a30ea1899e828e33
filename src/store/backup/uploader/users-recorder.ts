/**
 * Records the version of the store's users and roles in a chain. A watch does not show their changes, and the full backup
 * that follows a change may fail or be damaged. Without a record, a restore would take older users for current ones.
 *
 * Invariant: a segment is written after a record of each change that precedes its commits. If the store no longer
 * responds, a record says so instead, and the next uploader dates a change that it finds before that segment.
 */
import { isError } from '../../../kernel/realms.ts';
import type { StoreErrorCode } from '../../api/command_pb.ts';
import { encodeObject, type UsersRecord, usersRecordV1 } from '../continuous/format.ts';
import { type Chain, firstSegmentOf, newBackupName } from '../continuous/layout.ts';
import type { Tail } from './attach.ts';
import type { Probe } from './change-buffer.ts';
import { type Failures, type UploaderContext, uploadNew } from './context.ts';
import type { StoreHead } from './source-store.ts';

/** A version of the users, and a probe up to which it was known to be current. */
export interface KnownUsers {
  readonly authVersion: string;
  readonly until: Probe;
}

/** Placeholder version for users and roles that no longer let the uploader log in. */
const LOCKED_OUT_VERSION = 'locked out';
const LOCKOUT_CODES: readonly unknown[] = [
  'authOff',
  'noUser',
  'wrongPassword',
  'permissionDenied',
] satisfies StoreErrorCode[];

export class UsersRecorder {
  /**
   * Version of the users in the chain's latest records. Null if it is unknown, which counts as different from the
   * store's.
   */
  #recorded: string | null;
  /** Version of the users in the store's latest response. */
  #seen: string;
  /** Latest probe up to which the recorded version was known to be current. */
  #until: Probe;

  private constructor(recorded: string | null, until: Probe, probe: Probe & StoreHead) {
    this.#recorded = recorded;
    this.#until = until;
    this.#seen = probe.authVersion;
    this.observe(probe);
  }

  /** Creates a recorder from the chain's last recorded version. The users may have changed while no uploader ran. */
  static async resume(tail: Tail, probe: Probe & StoreHead): Promise<UsersRecorder> {
    const { chain, position } = tail;
    const end = { revision: position.revision, atMs: position.completeAtMs };
    try {
      const [records, manifests] = await Promise.all([chain.folder.listUsersRecords(), chain.folder.listManifests()]);
      const segment = records.map(firstSegmentOf).at(-1) ?? 0;
      const backup = manifests.at(-1);
      if (backup !== undefined && firstSegmentOf(backup) > segment) {
        // An older uploader wrote this full backup without a users record, so it recorded no later change either.
        const { authVersion, revision, takenAtMs } = await chain.readManifest(backup);
        return new UsersRecorder(authVersion, { revision, atMs: takenAtMs }, probe);
      }
      // Records before the same segment have no order, so they give a version only if they agree.
      const last = records.filter((name) => firstSegmentOf(name) === segment);
      const found = await Promise.all(last.map((name) => chain.readUsersRecord(name)));
      const versions = new Set(found.map(({ authVersion, previousVersion }) => authVersion ?? previousVersion));
      const [version = probe.authVersion] = versions;
      const unread = segment < tail.segment ? undefined : found.find(({ authVersion }) => authVersion === null);
      const until = unread === undefined ? end : { revision: unread.untilRevision, atMs: unread.untilMs };
      return new UsersRecorder(versions.size > 1 ? null : version, until, probe);
    } catch {
      return new UsersRecorder(null, end, probe); // one unreadable object must not stop the segments
    }
  }

  /** Whether the users have changed, so that a record must be written before the next segment. */
  get hasChange(): boolean {
    return this.#seen !== this.#recorded;
  }

  /** The version of the users that the chain has recorded, or null while a change is not recorded yet. */
  get known(): KnownUsers | null {
    return this.hasChange ? null : { authVersion: this.#seen, until: this.#until };
  }

  observe({ authVersion, isAuthCached, revision, atMs }: Probe & StoreHead): void {
    this.#seen = authVersion;
    if (!this.hasChange && !isAuthCached) this.#until = { revision, atMs };
  }

  /**
   * Treats an auth error as a change of the users, since the store admitted the uploader before. The watch may keep
   * running despite the error.
   */
  observeFailure(error: unknown): void {
    if (isError(error) && 'code' in error && LOCKOUT_CODES.includes(error.code)) this.#seen = LOCKED_OUT_VERSION;
  }

  /**
   * Writes a users record if one is needed. Call it before writing the segment after `tail`. Returns the version that
   * the chain then has.
   * @param isCurrent  whether the store has reported its version since that segment's last commit
   */
  async record(
    context: UploaderContext,
    tail: Tail,
    isCurrent: boolean,
    failures: Failures,
    signal: AbortSignal,
  ): Promise<KnownUsers> {
    const [authVersion, until] = [this.#seen, this.#until];
    if (this.hasChange || !isCurrent) {
      const name = newBackupName(tail.segment + 1);
      const record = { name, authVersion: this.hasChange ? authVersion : null, previousVersion: this.#recorded };
      await uploadUsersRecord(context, tail.chain, record, until, failures, signal);
      this.#recorded = authVersion;
    }
    return { authVersion, until };
  }
}

export async function uploadUsersRecord(
  context: UploaderContext,
  { folder, start }: Chain,
  record: Pick<UsersRecord, 'name' | 'authVersion' | 'previousVersion'>,
  until: Probe,
  failures: Failures,
  signal: AbortSignal,
): Promise<void> {
  const whole = { chainId: start.chainId, ...record, untilRevision: until.revision, untilMs: until.atMs };
  const object = await encodeObject(usersRecordV1, whole);
  await uploadNew(context, folder.usersRecordPath(record.name), object, failures, signal);
}
