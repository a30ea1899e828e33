/**
 * Decides whether a start checks the B-trees of the database file, from the stamps that the last run has left (stamp.ts).
 *
 *     closed cleanly, and unmodified since              no check
 *     as the last flush left it, in the same boot       no check, and no stamp until a clean close
 *     anything else                                     a check, with the repair of keys, before the file is opened
 *
 * The death of a process cannot damage the file, but damage can be what kills a process, and such a crash leaves the same
 * stamp as a SIGTERM. That is why the second unclean exit in a row is always followed by a check.
 *
 * A node has a large file checked on a thread beforehand: see background-check.ts.
 *
 * Damage that is found later ends all flushes: LMDB would spread it, and the log that could be replayed would be cut.
 */
import { nameBoot } from '../boot.ts';
import type { DirectoryGuard } from '../directory/guard.ts';
import { findDataFileFault } from './check.ts';
import {
  CLEAN_CLOSE,
  consumeStamp,
  lastFlushStamp,
  matchesStamp,
  removeStamp,
  type Stamp,
  writeStamp,
} from './stamp.ts';
import { DataFileFault } from './tree-check.ts';

/** Returns whether a start must check the trees of the file. */
export function isCheckDue(file: string, directory: string): boolean {
  return ![CLEAN_CLOSE, lastFlushStamp(nameBoot())].some((stamp) => matchesStamp(directory, stamp, file));
}

export function damagedFile(file: string, fault: string): DataFileFault {
  return new DataFileFault(`"${file}" is damaged: ${fault}`);
}

export class Integrity {
  /** The stamp that each flush must write, or null if this start has skipped the check after an unclean exit. */
  readonly flushStamp: Stamp | null;
  readonly #directory: string;
  readonly #guard: DirectoryGuard;
  /** The first error that suggested that the file is damaged, or null. */
  #doubt: unknown = null;

  /**
   * Checks as much of the file as is needed before LMDB opens it.
   * @param isChecked  whether this start has already checked the trees
   * @throws DataFileFault
   */
  constructor(file: string, directory: string, guard: DirectoryGuard, isChecked: boolean) {
    this.#directory = directory;
    this.#guard = guard;
    const lastFlush = lastFlushStamp(nameBoot());
    const isClosed = consumeStamp(directory, CLEAN_CLOSE, file);
    const isAsFlushed = consumeStamp(directory, lastFlush, file);
    const fault = findDataFileFault(file, isChecked || isClosed || isAsFlushed ? 'header' : 'repair');
    if (fault !== null) throw damagedFile(file, fault);
    this.flushStamp = isAsFlushed && !isClosed ? null : lastFlush;
    // Writes nothing if there is no database file yet.
    if (this.flushStamp !== null) writeStamp(directory, this.flushStamp, file);
  }

  /** Refuses further writes, and makes the next start check the file before it opens it. */
  distrust(cause: unknown): void {
    this.#doubt ??= cause;
    if (this.#guard.isOwn()) this.#removeFlushStamp();
  }

  /** Throws if an earlier error has suggested that the file is damaged. */
  requireTrust(): void {
    if (this.#doubt !== null) throw this.#doubt;
  }

  /**
   * Writes the clean-close stamp for the next start, after LMDB has closed `file`. A file that may be damaged gets no
   * stamp.
   */
  stampClosed(file: string): void {
    if (!this.#guard.isOwn()) return;
    if (this.#doubt !== null || writeStamp(this.#directory, CLEAN_CLOSE, file)) this.#removeFlushStamp();
  }

  #removeFlushStamp(): void {
    if (this.flushStamp !== null) removeStamp(this.#directory, this.flushStamp);
  }
}
