/**
 * Delays a takeover while the directory is being deleted or replaced. The old owner stops at the first missing file, and
 * a successor that started then would write into the middle of `rm -rf`, or open half of a copy.
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { WAL_FOLDER } from '../../../runtimes/host/directory/guard.ts';
import { isError, isMissing } from '../../../runtimes/host/disk.ts';
import { localClock } from '../../client/kv/clock.ts';

/** A replacement counts as finished once no file has changed for this long. */
const QUIET_MS = 1_000;

export class Replacement {
  readonly #directory: string;
  /**
   * The file identity of the write-ahead log's folder of the store that this process has been using. Null until it has
   * seen a store.
   */
  #knownLog: string | null = null;
  #lastChange: { readonly contents: string; readonly atMs: number } | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Records the identity of the store that is now in the directory. */
  rememberStore(): void {
    try {
      this.#knownLog = this.#identifyLog() ?? this.#knownLog;
    } catch {
      // Ignore the error: a client needs no access to the log, and a takeover would report it.
    }
  }

  /** Whether a replacement has begun: the directory no longer holds the recorded store. */
  get hasBegun(): boolean {
    return this.#knownLog !== null && this.#identifyLog() !== this.#knownLog;
  }

  /** Whether the directory has been unchanged for `QUIET_MS`, compared with what earlier calls have found. */
  hasFinished(): boolean {
    const contents = this.#describeContents();
    const nowMs = localClock.now();
    if (contents !== this.#lastChange?.contents) this.#lastChange = { contents, atMs: nowMs };
    return nowMs - this.#lastChange.atMs >= QUIET_MS;
  }

  #identifyLog(): string | null {
    return unlessMissing(() => {
      const { dev, ino, birthtimeNs } = statSync(join(this.#directory, WAL_FOLDER), { bigint: true });
      return `${dev}:${ino}:${birthtimeNs}`;
    });
  }

  #describeContents(): string {
    const names = unlessMissing(() => readdirSync(this.#directory, { encoding: 'utf8', recursive: true })) ?? [];
    const describe = (name: string): string => {
      const found = unlessMissing(() => statSync(join(this.#directory, name)));
      return `${name} ${found?.size} ${found?.ctimeMs} ${found?.mtimeMs}`; // on Deno, the ctime is in whole seconds
    };
    return names.map(describe).join('\n');
  }
}

function unlessMissing<T>(look: () => T): T | null {
  try {
    return look();
  } catch (error) {
    if (isMissing(error) || isError(error, 'ENOTDIR')) return null;
    throw error;
  }
}
