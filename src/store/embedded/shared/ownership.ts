/** Makes this process the owner of a shared directory that has no owner, if it is allowed to. */

import { asError } from '../../../kernel/realms.ts';
import type { DataPath } from '../../../runtimes/host/directory/data-path.ts';
import { lockDirectory, readOwner } from '../../../runtimes/host/directory/directory.ts';
import { DirectoryHeldError, findHolder } from '../../../runtimes/host/directory/lock.ts';
import { isError, isMissing, isOutOfDescriptors } from '../../../runtimes/host/disk.ts';
import { isBeingChecked } from '../../../runtimes/host/lmdb/check-marker.ts';
import { notExecuted } from '../../api/calls/errors.ts';
import { localClock } from '../../client/kv/clock.ts';
import { DirectoryError, InUseError } from '../../client/kv/errors.ts';
import { warn } from '../../client/kv/warnings.ts';
import { needsMigration, ownerAfterMigration } from '../../migrations/index.ts';
import type { Occasion } from '../../server/index.ts';
import { ThreadHost } from '../member/thread-host.ts';
import type { ThreadOptions } from '../member/thread-protocol.ts';
import { findOtherUser, refuseClusterMember, requireStore } from './directory-checks.ts';
import { Replacement } from './replacement.ts';

/** After its member has failed, a process leaves the lock to the others for this long. Each further failure doubles it. */
const BACKOFF_MS_MIN = 1_000;
const BACKOFF_MS_MAX = 30_000;
/**
 * The backoff resets after this long without a failure. A successful start does not reset it, because a write may fail
 * again.
 */
const BACKOFF_RESET_MS = 120_000;

export interface OwnershipOptions extends ThreadOptions {
  readonly onConsole: (url: string) => void;
}

/** Why a directory's socket accepts no connection. */
export interface Outage {
  /** Whether an owner is starting or closing, so that waiting helps. */
  readonly isTakeover: boolean;
  /** Set while the owner is verifying a large data file, which takes as long as reading the whole file. */
  readonly isChecking?: true;
  readonly error: Error;
}

/** This process as the directory's owner. */
interface Owner {
  readonly host: ThreadHost;
  /** Resolves with the cause once the member's thread has ended and the lock is released. */
  readonly released: Promise<Error>;
}

export class Ownership {
  readonly #options: OwnershipOptions;
  readonly #replacement: Replacement;
  #owner: Owner | null = null;
  /** The last failure of this process as the owner. */
  #failure: { readonly error: Error; readonly atMs: number; readonly backoffMs: number } | null = null;
  /** The latest call of `claim`. Callers make one at a time. */
  #claiming: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(options: OwnershipOptions) {
    this.#options = options;
    this.#replacement = new Replacement(options.directory.path);
  }

  /** Must be called whenever an owner first responds on a connection. */
  onConnected(): void {
    this.#replacement.rememberStore();
  }

  get isOwner(): boolean {
    return this.#owner !== null;
  }

  /**
   * Takes the lock and starts the member. Resolves with null once the member is serving, or else with the reason why
   * the directory is unavailable.
   * @param occasion  null to check the directory without taking the lock
   * @throws any error that keeps this process from opening the directory
   */
  claim(occasion: Occasion | null): Promise<Outage | null> {
    const claiming = this.#claim(occasion).catch((error) => {
      if (!(error instanceof DirectoryHeldError)) throw error;
      return describeHolder(this.#options.directory, error);
    });
    this.#claiming = claiming.catch(() => {});
    return claiming;
  }

  /** Like `claim`, for a client that has lost its connection. If it cannot open the directory, it remains a client. */
  async recover(takesOver: boolean): Promise<Outage | null> {
    const failure = this.#failure;
    const isBackingOff = failure !== null && localClock.now() < failure.atMs + failure.backoffMs;
    try {
      const outage = await this.claim(takesOver && !isBackingOff ? 'takeover' : null);
      const isHeld = outage === null || outage.isTakeover || outage.error instanceof InUseError;
      return isBackingOff && !isHeld ? this.#cannotTakeOver(failure.error) : outage;
    } catch (error) {
      // No backoff after running out of file descriptors: that may pass in a moment, and such an attempt fails early
      // and cheaply.
      if (!isBackingOff && !isOutOfDescriptors(error)) this.#backOff(asError(error));
      return this.#cannotTakeOver(asError(error));
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([this.#claiming, this.#closeOwner()]);
  }

  /**
   * Closes this process's member, or aborts its start. A failed close loses nothing, because the next owner recovers
   * from the log.
   */
  async #closeOwner(): Promise<void> {
    await Promise.allSettled([this.#owner?.host.close(), this.#owner?.released]);
  }

  async #claim(occasion: Occasion | null): Promise<Outage | null> {
    const { directory } = this.#options;
    const holder = await findHolder(directory).catch((error) => {
      if (isMissing(error) || isError(error, 'ENOTDIR')) return null;
      throw error;
    });
    if (holder !== null) throw holder;
    const replacing = await this.#findReplacement();
    if (replacing !== null) return replacing;
    const noOwner = `no process has "${directory.name}" open with { shared: true }`;
    if (occasion === null || this.#isClosed)
      return { isTakeover: false, error: notExecuted(`${noOwner}, and this command needs one: start your service`) };
    const uid = await findOtherUser(directory);
    if (uid !== null) {
      const message = `${noOwner}, and only the user who owns its files may open it: start your service, or run as uid ${uid}`;
      return { isTakeover: false, error: new DirectoryError('directoryUnusable', message) };
    }
    await this.#start(occasion, await this.#prepare(occasion));
    return null;
  }

  /** Returns an outage if the directory is being replaced or no longer holds a store, and otherwise null. */
  async #findReplacement(): Promise<Outage | null> {
    if (!this.#replacement.hasBegun) return null;
    const { directory } = this.#options;
    const lost = `the data directory "${directory.name}" was deleted, moved or replaced while the store was open`;
    if (!this.#replacement.hasFinished())
      return { isTakeover: true, error: notExecuted(`${lost}, and is still changing`) };
    if ((await readOwner(directory)) !== null) return null;
    return { isTakeover: false, error: notExecuted(`${lost}, and holds no store now: open it again to create one`) };
  }

  /** Checks or migrates the directory before the member starts. Returns the member's name. */
  async #prepare(occasion: Occasion): Promise<string> {
    const { directory, name } = this.#options;
    if (occasion === 'open') {
      await ownerAfterMigration(directory);
      return name;
    }
    const { node } = await requireStore(directory);
    if (occasion === 'command') refuseClusterMember(directory);
    return node;
  }

  async #start(occasion: Occasion, name: string): Promise<void> {
    const { onConsole, ...options } = this.#options;
    const lock = await lockDirectory(options.directory, true);
    let owner: Owner;
    let consoleUrl: string | null;
    try {
      const settings = { ...options.settings, claim: lock.claim };
      const host = new ThreadHost({ kind: { type: 'shared', occasion }, options: { ...options, name, settings } });
      // A failed release is ignored, because the lock's socket is closed even if its files remain.
      owner = { host, released: host.ended.finally(() => lock.release().catch(() => {})) };
      this.#owner = owner;
      if (this.#isClosed) void this.#closeOwner();
      consoleUrl = await host.started;
    } catch (error) {
      await (this.#owner?.released ?? lock.release());
      this.#owner = null;
      throw error;
    }
    this.#replacement.rememberStore();
    void owner.released.then((cause) => {
      if (this.#owner === owner) this.#owner = null;
      if (this.#isClosed) return;
      if (isError(cause, 'directoryLost')) this.#failure = null; // earlier failures concern another store
      const backoffMs = this.#backOff(cause);
      const retry = `this process will not open it for ${backoffMs / 1000} s`;
      warn('ownerFailed', `the store in "${options.directory.name}" has stopped, and ${retry}: ${cause.message}`);
    });
    // Run the callback in its own microtask, so that an exception from the application surfaces and does not fail the
    // takeover.
    if (consoleUrl !== null) queueMicrotask(() => onConsole(consoleUrl));
  }

  /** Records a failure, and returns the backoff in milliseconds. */
  #backOff(error: Error): number {
    const previous = this.#failure;
    const atMs = localClock.now();
    const isRepeated = previous !== null && atMs - previous.atMs < BACKOFF_RESET_MS;
    const backoffMs = isRepeated ? Math.min(2 * previous.backoffMs, BACKOFF_MS_MAX) : BACKOFF_MS_MIN;
    this.#failure = { error, atMs, backoffMs };
    return backoffMs;
  }

  #cannotTakeOver({ message }: Error): Outage {
    const problem = `no process has taken over "${this.#options.directory.name}", and this one cannot`;
    return { isTakeover: false, error: notExecuted(`${problem}: ${message}`) };
  }
}

async function describeHolder(directory: DataPath, held: DirectoryHeldError): Promise<Outage> {
  if (held.mode === 'unverified') return { isTakeover: false, error: new InUseError(held.message, { cause: held }) };
  if (held.mode === 'exclusive') {
    const remedy =
      'It does not share the directory: stop it, or add { shared: true } to its open(). ' +
      'If it is a server or part of a cluster, connect to its address instead';
    const error = new InUseError(`${held.problem}. ${remedy}`, { cause: held });
    return { isTakeover: await needsMigration(directory), error }; // another opener may be migrating the directory
  }
  if (isBeingChecked(directory.path)) {
    const why = `process ${held.pid} is checking the data file in "${directory.name}", and serves the store when it has finished`;
    return { isTakeover: true, isChecking: true, error: notExecuted(why) };
  }
  const why = `process ${held.pid} has locked "${directory.name}", but does not serve it: if it is stopped, resume or kill it`;
  return { isTakeover: true, error: notExecuted(why) };
}
