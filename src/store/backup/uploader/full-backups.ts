/** Takes a chain's full backups when they are due. Segments are written meanwhile. */

import { assert } from '../../../kernel/assert.ts';
import { equal } from '../../../kernel/data/equal.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import {
  encodeObject,
  FULL_BACKUP_INTERVAL_MS,
  isDamage,
  type Manifest,
  manifestV1,
  orDamage,
  showsOtherUsers,
  versionOf,
} from '../continuous/format.ts';
import { type Chain, firstSegmentOf, listChains } from '../continuous/layout.ts';
import { openNewestFirst, type Tail } from './attach.ts';
import type { ChainUploader } from './chain-uploader.ts';
import { type Failures, type UploaderContext, uploadNew } from './context.ts';
import { uploadParts } from './full-backup.ts';
import { LISTING_INTERVAL_MS, untilHole } from './holes.ts';
import { backoffMs } from './timing.ts';
import type { KnownUsers } from './users-recorder.ts';

/** Interval between checks that the objects needed to restore the latest state still exist. */
const CHECK_INTERVAL_MS = 3_600_000;
/** Maximum backoff. It is longer than for segments, because each attempt may read the whole store. */
const RETRY_MS_MAX = 60_000;

export interface FullBackupOptions {
  /** Called while the chain has no full backup, with the time up to which a restore is possible without it. */
  readonly onMissing: (restorableUntilMs: number) => void;
  readonly onTaken: (manifest: Manifest) => void;
  /** Called if a full backup is due because an object is missing or damaged. */
  readonly onDamage: (problem: string) => void;
  readonly attempts: Failures;
  /** The failures of the object that is being uploaded, within one attempt. */
  readonly uploads: Failures;
}

export class FullBackups {
  /** The newest full backup that was found or taken. It may be of an earlier chain. */
  newest: Manifest | null = null;
  readonly #context: UploaderContext;
  readonly #uploader: ChainUploader;
  readonly #options: FullBackupOptions;
  #isBusy = false;
  /**
   * Time of the last full backup that repaired a loss, and the backoff during which a missing segment triggers no
   * check. Null if there was no repair.
   */
  #repair: { readonly atMs: number; readonly pauseMs: number } | null = null;
  /** Whether a check has found a loss since the last full backup. */
  #hasLoss = false;
  /**
   * Whether the users have changed since `newest`. Comparing versions is not enough, because a version can recur, as in
   * etcd 3.4.
   */
  #hasLaterChange = false;
  /** The retention setting of `newest`. Null if it has none, or its record is damaged. */
  #retention: RetentionPolicy | null = null;

  constructor(context: UploaderContext, uploader: ChainUploader, options: FullBackupOptions) {
    this.#context = context;
    this.#uploader = uploader;
    this.#options = options;
  }

  /** Whether the current chain has a full backup, without which it cannot be restored. */
  get isRestorable(): boolean {
    return this.newest !== null && this.newest.chainId === this.#uploader.tail?.chain.start.chainId;
  }

  get isIdle(): boolean {
    return !this.#isBusy && !this.#isDue();
  }

  /** Takes due full backups until `signal` aborts, and then rejects with its reason. */
  async run(signal: AbortSignal): Promise<never> {
    const { changed } = this.#context;
    const uploader = this.#uploader;
    for (;;) {
      await changed.until(() => uploader.writer !== null && uploader.tailUsers !== null, signal);
      const { tail, tailUsers } = uploader;
      assert(tail !== null, 'a writer has started, but the end of its chain is unknown');
      if (tailUsers === null) continue; // another writer has started meanwhile
      this.#isBusy = true;
      try {
        await this.#check(tail);
        if (this.#isDue(tailUsers)) await this.#take(tail, tailUsers, signal);
        this.#options.attempts.clear();
      } catch (error) {
        signal.throwIfAborted();
        this.#options.attempts.add(error);
      }
      this.#isBusy = false;
      changed.notify();
      const { count } = this.#options.attempts;
      if (count > 0) await changed.pause(backoffMs(count, RETRY_MS_MAX), signal);
      else await this.#untilNextCheck(tail, signal);
    }
  }

  /**
   * Waits until the next check is due, or a missing segment is found. The search for those runs concurrently, so that a
   * slow listing delays no full backup.
   */
  async #untilNextCheck(checked: Tail, stop: AbortSignal): Promise<void> {
    if (this.newest === null) return;
    const { changed, clock } = this.#context;
    const pauseLeftMs = this.#repair === null ? 0 : this.#repair.atMs + this.#repair.pauseMs - clock.elapsedMs();
    const search = {
      listed: checked,
      currentTail: () => this.#uploader.tail,
      firstSegment: this.newest.firstSegment,
      delayMs: Math.max(LISTING_INTERVAL_MS, pauseLeftMs),
    };
    const ended = new AbortController();
    const signal = AbortSignal.any([stop, ended.signal]);
    const due = changed.until(() => this.#isDue(), signal, CHECK_INTERVAL_MS);
    await Promise.race([due, untilHole(this.#context, search, signal)]).finally(() => ended.abort());
  }

  /**
   * Doubles the backoff between repairs, because each uploads the whole store. It resets after a further hour without a
   * loss.
   */
  #onRepaired(): void {
    const atMs = this.#context.clock.elapsedMs();
    const last = this.#repair;
    const isRepeated = last !== null && atMs < last.atMs + last.pauseMs + CHECK_INTERVAL_MS;
    this.#repair = { atMs, pauseMs: isRepeated ? Math.min(2 * last.pauseMs, CHECK_INTERVAL_MS) : LISTING_INTERVAL_MS };
    this.#hasLoss = false;
  }

  async #check(tail: Tail): Promise<void> {
    const { folder, start } = tail.chain;
    const known = this.newest?.chainId === start.chainId ? this.newest : null;
    const found = await orDamage(readNewestManifest(tail));
    const manifest = isDamage(found) ? null : found;
    const retention = manifest && (await orDamage(tail.chain.readRetention(manifest.backup)));
    this.#setNewest(manifest, isDamage(retention) ? null : retention);
    this.#hasLaterChange = this.newest !== null && (await hasLaterChange(tail.chain, this.newest));
    if (isDamage(found)) this.#onLoss(found);
    if (found === null) {
      if (known !== null) this.#onLoss(folder.missing(folder.manifestPath(known.backup)));
      this.#options.onMissing(await restorableUntilMs(tail.chain));
    }
    this.#context.changed.notify();
  }

  /**
   * Sets `newest` and notifies at once, so that the progress report matches the status before the next request to the
   * destination.
   */
  #setNewest(manifest: Manifest | null, retention: RetentionPolicy | null): void {
    this.newest = manifest;
    this.#retention = retention;
    this.#context.changed.notify();
  }

  #onLoss({ message }: Error): void {
    this.#hasLoss = true;
    this.#options.onDamage(message);
  }

  /**
   * Returns whether a full backup is due: by age, or for changes that no watch reports. Those are the users, the
   * retention setting, and the leases that `shards grow` gives to keys with deadlines.
   */
  #isDue(users: KnownUsers | null = this.#uploader.tailUsers): boolean {
    if (this.newest === null || !this.isRestorable || this.#hasLaterChange) return true;
    if (!equal(this.#retention, this.#uploader.latestRetention)) return true;
    if (this.#uploader.stoppedClock !== null && !this.newest.clock?.isStopped) return true;
    const ageMs = Math.abs(this.#context.clock.wallMs() - this.newest.takenAtMs);
    return ageMs >= FULL_BACKUP_INTERVAL_MS || this.newest.authVersion !== users?.authVersion;
  }

  async #take(start: Tail, users: KnownUsers, signal: AbortSignal): Promise<void> {
    const { chain } = start;
    // read this before the snapshot, so that the snapshot is known to follow `shards grow`
    const { stoppedClock } = this.#uploader;
    const { manifest: uploaded, retention } = await uploadParts(
      this.#context,
      start,
      users,
      this.#options.uploads,
      signal,
    );
    const manifest = stoppedClock === null ? uploaded : { clock: stoppedClock, ...uploaded };
    // A copy of the store may have continued the chain. So write the manifest only once this uploader's chain has
    // reached the snapshot's revision.
    const isOther = (tail: Tail | null): boolean => tail?.chain.start.chainId !== chain.start.chainId;
    const hasReached = (tail: Tail | null): boolean =>
      tail !== null && tail.segment >= manifest.firstSegment && tail.position.revision >= manifest.revision;
    const probe = await this.#uploader.probe(signal);
    await this.#uploader.flush(probe, (tail) => isOther(tail) || hasReached(tail), signal);
    if (isOther(this.#uploader.tail)) return;
    const object = await encodeObject(manifestV1, manifest, versionOf(manifest));
    await uploadNew(this.#context, chain.folder.manifestPath(manifest.backup), object, this.#options.uploads, signal);
    this.#setNewest(manifest, retention);
    if (this.#hasLoss) this.#onRepaired();
    this.#options.onTaken(manifest);
    this.#hasLaterChange = await hasLaterChange(chain, manifest);
  }
}

/**
 * Returns whether a users record shows a change after this full backup, so that a restore would refuse its users.
 * Unreadable records are ignored.
 */
async function hasLaterChange(chain: Chain, manifest: Manifest): Promise<boolean> {
  const { backup, firstSegment } = manifest;
  const names = await chain.folder.listUsersRecords().catch(() => []);
  for (const name of names.filter((name) => name !== backup && firstSegmentOf(name) >= firstSegment)) {
    const record = await chain.readUsersRecord(name).catch(() => null);
    if (record !== null && showsOtherUsers(record, manifest)) return true;
  }
  return false;
}

/**
 * Reads and checks the newest manifest. Returns null if the chain has no full backup.
 * @throws BackupError  if the manifest is damaged, or one of its parts or a segment after it is missing
 */
async function readNewestManifest({ chain, segment }: Tail): Promise<Manifest | null> {
  const { folder } = chain;
  const backup = (await folder.listManifests()).at(-1);
  if (backup === undefined) return null;
  const manifest = await chain.readManifest(backup);
  const { parts, firstSegment } = manifest;
  const missingPart = firstMissing(await folder.listParts(backup), 1, parts);
  if (missingPart !== null) throw folder.missing(folder.partPath(backup, missingPart));
  const missingSegment = firstMissing(await folder.listSegmentsBetween(firstSegment, segment), firstSegment, segment);
  if (missingSegment !== null) throw folder.missing(folder.segmentPath(missingSegment));
  return manifest;
}

/**
 * Returns the end time of the store's last chain that has a full backup. If there is none, returns the start time of
 * its first chain.
 */
async function restorableUntilMs(own: Chain): Promise<number> {
  const { destination, signal, number } = own.folder;
  const earlier = (await listChains(destination, signal)).filter((folder) => folder.number < number);
  let later = own;
  for await (const { chain } of openNewestFirst(earlier)) {
    if (chain === null || later.start.cause !== 'gap') break;
    const last = (await chain.folder.listManifests()).length === 0 ? null : await orDamage(chain.readLastSegment());
    if (last !== null && !isDamage(last)) return last.position.completeAtMs;
    later = chain;
  }
  return later.start.startedAtMs;
}

/**
 * Returns the first number from `first` to `last` that is not in `found`, or null.
 * @param found  sorted, with no number below `first`
 */
function firstMissing(found: readonly number[], first: number, last: number): number | null {
  for (let number = first; number <= last; number += 1) if (found[number - first] !== number) return number;
  return null;
}
