/**
 * Keeps the samples of a `Retention` in the data directory. Without them, a process that lives shorter than its
 * retention period would never compact. The file is only a hint: if it is lost or damaged, compaction happens later.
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
  /** The samples by revisions written, beside those by time, if a sharded store keeps both a period and a number. */
  readonly counts?: readonly Sample[];
}

const samplesV1 = list(record<Sample>({ at: ['at', finite], revision: ['revision', count] }));
const savedSamplesV1 = record<SavedSamples>({
  unit: ['unit', oneOf('time', 'count')],
  samples: ['samples', samplesV1],
  counts: ['counts', optional(samplesV1)],
});

export class RetentionFile {
  readonly #path: string;
  readonly #guard: DirectoryGuard;

  constructor(guard: DirectoryGuard) {
    this.#guard = guard;
    this.#path = join(guard.shared.path, 'retention.json');
  }

  /** The clock of the saved samples. Unlike the member's monotonic clock, it continues between processes. */
  wallClockMs(): number {
    return Date.now();
  }

  read(): SavedSamples | null {
    try {
      const saved: unknown = JSON.parse(readFileSync(this.#path, 'utf8'));
      return savedSamplesV1.check(saved, 'ignore') === null ? (saved as SavedSamples) : null;
    } catch {
      return null;
    }
  }

  write(saved: SavedSamples): void {
    if (!this.#guard.isOwn()) return;
    try {
      writeFileSync(`${this.#path}.new`, JSON.stringify(saved), { mode: 0o600 });
      // Not retried on Windows, because that would block the member. The next write makes up for a failure.
      renameSync(`${this.#path}.new`, this.#path);
    } catch {
      tryRemove(`${this.#path}.new`); // a full disk must not stop the compaction that would free it
    }
  }
}
