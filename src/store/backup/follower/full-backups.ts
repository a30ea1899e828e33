/** Takes a chain's full backups when they are due, and prunes the destination. Segments are written meanwhile. */
import { encodeObject, type Manifest, manifestV1, orDamaged } from '../format.ts';
import type { Chain } from '../layout.ts';
import type { Tail } from './attach.ts';
import type { ChainFollower } from './chain-follower.ts';
import type { Failures, FollowerContext } from './context.ts';
import { uploadNew, uploadParts } from './full-backup.ts';
import { prune } from './prune.ts';
import { backoffMs } from './timing.ts';

/** Bounds the number of segments that a restore reads. */
const FULL_BACKUP_INTERVAL_MS = 24 * 3_600_000;
/** The follower checks this often that its newest full backup still exists, and prunes. */
const CHECK_INTERVAL_MS = 3_600_000;
/** Each attempt may read the whole store, so the backoff is longer than for segments. */
const RETRY_MS_MAX = 60_000;

export interface FullBackupOptions {
  readonly keepMs: number | undefined;
  readonly onTaken: (manifest: Manifest) => void;
  readonly attempts: Failures;
  /** The failures of the object that is being uploaded, within one attempt. */
  readonly uploads: Failures;
}

export class FullBackups {
  /** The newest full backup that was found or taken. It may be of an earlier chain. */
  newest: Manifest | null = null;
  readonly #context: FollowerContext;
  readonly #follower: ChainFollower;
  readonly #options: FullBackupOptions;
  #isBusy = false;

  constructor(context: FollowerContext, follower: ChainFollower, options: FullBackupOptions) {
    this.#context = context;
    this.#follower = follower;
    this.#options = options;
  }

  /** Whether the current chain has a full backup, without which it cannot be restored. */
  get isRestorable(): boolean {
    return this.newest !== null && this.newest.chainId === this.#follower.tail?.chain.start.chainId;
  }

  get isIdle(): boolean {
    return !this.#isBusy && !this.#isDue();
  }

  /** Ends only by rejecting with the signal's reason. */
  async run(signal: AbortSignal): Promise<never> {
    const { changed } = this.#context;
    const follower = this.#follower;
    const checkMs = Math.min(CHECK_INTERVAL_MS, this.#options.keepMs ?? CHECK_INTERVAL_MS);
    for (;;) {
      await changed.until(() => follower.writer !== null, signal);
      this.#isBusy = true;
      try {
        if (follower.tail !== null) await this.#check(follower.tail, signal);
        this.#options.attempts.clear();
      } catch (error) {
        signal.throwIfAborted();
        this.#options.attempts.add(error);
      }
      this.#isBusy = false;
      changed.notify();
      const { count } = this.#options.attempts;
      if (count > 0) await changed.pause(backoffMs(count, RETRY_MS_MAX), signal);
      else await changed.until(() => this.#isDue(), signal, checkMs);
    }
  }

  async #check(tail: Tail, signal: AbortSignal): Promise<void> {
    this.newest = await readNewestManifest(tail.chain);
    if (this.#isDue()) await this.#take(tail, signal);
    if (this.#options.keepMs !== undefined && this.#follower.writer !== null)
      await prune(tail.chain, this.#context.clock.wallMs() - this.#options.keepMs);
  }

  /** Users and roles are not in a watch, so only a full backup can record a change to them. */
  #isDue(): boolean {
    if (this.newest === null || !this.isRestorable) return true;
    const ageMs = Math.abs(this.#context.clock.wallMs() - this.newest.takenAtMs);
    return ageMs >= FULL_BACKUP_INTERVAL_MS || this.newest.authVersion !== this.#follower.authVersion;
  }

  async #take(start: Tail, signal: AbortSignal): Promise<void> {
    const { chain } = start;
    const manifest = await uploadParts(this.#context, start, this.#options.uploads, signal);
    // The chain may have been continued by a copy of the store. Only if it reaches the snapshot is that the chain's own.
    const isOther = (tail: Tail | null): boolean => tail?.chain.start.chainId !== chain.start.chainId;
    const hasReached = (tail: Tail | null): boolean =>
      tail !== null && tail.segment >= manifest.firstSegment && tail.position.revision >= manifest.revision;
    const probe = await this.#follower.probe(signal);
    await this.#follower.flush(probe, (tail) => isOther(tail) || hasReached(tail), signal);
    if (isOther(this.#follower.tail)) return;
    const object = await encodeObject(manifestV1, manifest);
    await uploadNew(this.#context, chain.folder.manifestPath(manifest.backup), object, this.#options.uploads, signal);
    this.newest = manifest;
    this.#options.onTaken(manifest);
  }
}

/** Returns null if there is none, or if it is damaged or lacks a part. Another full backup is then due. */
async function readNewestManifest(chain: Chain): Promise<Manifest | null> {
  const backup = (await chain.folder.listManifests()).at(-1);
  if (backup === undefined) return null;
  const manifest = await orDamaged(chain.readManifest(backup));
  if (manifest === 'damaged') return null;
  return (await chain.folder.listParts(backup)).length === manifest.parts ? manifest : null;
}
