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
  /** Identifies the log's folder of the store that this process knows. Null until it knows one. */
  #knownLog: string | null = null;
  #lastChange: { readonly contents: string; readonly atMs: number } | null = null;

  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Takes the store that is now in the directory as the known one. */
  rememberStore(): void {
    try {
      this.#knownLog = this.#identifyLog() ?? this.#knownLog;
    } catch {
      // A client needs no access to the log. A takeover reports the cause.
    }
  }

  /** Whether the known store has left the directory. */
  get hasBegun(): boolean {
    return this.#knownLog !== null && this.#identifyLog() !== this.#knownLog;
  }

  /** Compares the directory with what earlier calls have found. */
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
