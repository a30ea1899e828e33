/**
 * Persists the samples of a `Retention` in the data directory. Without them, a process that lives shorter than its
 * retention period would never compact. The file is only a hint: if it is lost or damaged, compaction happens later.
 *
 * A wall clock that was set back and then corrected must not look like downtime. So while the clock is behind an
 * earlier reading, the file records that reading. Once the clock has passed it, the time since the last sample is not
 * counted.
 */

import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { count, finite, list, oneOf, optional, record } from '../../../kernel/data/schema.ts';
import type { DirectoryGuard } from '../../../runtimes/host/directory/guard.ts';
import { tryRemove } from '../../../runtimes/host/disk.ts';
import type { Sample } from './retention.ts';

export interface SavedSamples {
  /** The unit of `Sample.at`: milliseconds since the Unix epoch, or revisions written. */
  readonly unit: 'time' | 'count';
  readonly samples: readonly Sample[];
  /**
   * The samples by revision count, if a sharded store's policy has both a period and a count. `samples` is then by
   * time.
   */
  readonly counts?: readonly Sample[];
}

interface Contents extends SavedSamples {
  /** The highest earlier reading of the wall clock, if the clock was behind it when the samples were saved. */
  readonly setBackFromMs?: number;
}

/** Minimum backward step at which the clock counts as set back. Smaller steps are ordinary clock corrections. */
const SET_BACK_MS_MIN = 60_000;

const samplesV1 = list(record<Sample>({ at: ['at', finite], revision: ['revision', count] }));
const contentsV1 = record<Contents>({
  unit: ['unit', oneOf('time', 'count')],
  samples: ['samples', samplesV1],
  counts: ['counts', optional(samplesV1)],
  setBackFromMs: ['setBackFromMs', optional(finite)],
});

export class RetentionFile {
  readonly #path: string;
  readonly #guard: DirectoryGuard;
  /** The highest known reading of the wall clock, in this process or an earlier one. */
  #highestMs = 0;

  constructor(guard: DirectoryGuard) {
    this.#guard = guard;
    this.#path = join(guard.shared.path, 'retention.json');
  }

  /** The clock of the saved samples. Unlike the member's monotonic clock, it continues between processes. */
  wallClockMs(): number {
    return Date.now();
  }

  read(): SavedSamples | null {
    const saved = this.#readContents();
    if (saved?.unit !== 'time') return saved;
    const { samples, setBackFromMs } = saved;
    const [nowMs, newestMs] = [this.wallClockMs(), samples.at(-1)?.at ?? 0];
    this.#highestMs = Math.max(this.#highestMs, nowMs, setBackFromMs ?? newestMs);
    if (setBackFromMs === undefined || nowMs < setBackFromMs - SET_BACK_MS_MIN) return saved;
    return { ...saved, samples: samples.map(({ at, revision }) => ({ at: at + nowMs - newestMs, revision })) };
  }

  write(saved: SavedSamples): void {
    if (!this.#guard.isOwn()) return;
    const nowMs = this.wallClockMs();
    this.#highestMs = Math.max(this.#highestMs, nowMs);
    const contents = nowMs < this.#highestMs - SET_BACK_MS_MIN ? { ...saved, setBackFromMs: this.#highestMs } : saved;
    try {
      writeFileSync(`${this.#path}.new`, JSON.stringify(contents), { mode: 0o600 });
      // The rename is not retried on Windows, because that would block the member. After a failure, the next write
      // saves the samples.
      renameSync(`${this.#path}.new`, this.#path);
    } catch {
      tryRemove(`${this.#path}.new`); // a full disk must not stop the compaction that would free it
    }
  }

  #readContents(): Contents | null {
    try {
      const contents: unknown = JSON.parse(readFileSync(this.#path, 'utf8'));
      return contentsV1.check(contents, 'ignore') === null ? (contents as Contents) : null;
    } catch {
      return null;
    }
  }
}
