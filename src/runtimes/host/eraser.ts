import { existsSync, rmSync } from 'node:fs';
import { storageNumber } from '../../kernel/child-processes.ts';
import type { Node } from '../../kernel/node.ts';
import type { NodeData } from './node-data.ts';
import type { FlightRecorder } from './recording/flight-recorder.ts';
import { recordingFiles } from './recording/recording-ring.ts';
import { now } from './runtime.ts';
import type { Wal } from './wal/wal.ts';

/**
 * Lets a purge replace those files of a running node that still contain bytes of deleted rows and superseded log
 * records.
 */
export class Eraser {
  readonly #data: NodeData;
  readonly #node: Pick<Node, 'residents'>;
  readonly #recorder: FlightRecorder | null;

  constructor(data: NodeData, node: Pick<Node, 'residents'>, recorder: FlightRecorder | null) {
    this.#data = data;
    this.#node = node;
    this.#recorder = recorder;
  }

  get log(): Pick<Wal, 'beginErasure' | 'leaveOldFiles' | 'removeOldFiles'> {
    return this.#data.wal;
  }

  /** Path of the storage's data file. It changes with each compacted copy. */
  get dataFile(): string | undefined {
    return this.#data.storage.file;
  }

  /** Whether a snapshot keeps the data file from being replaced. */
  get isPinned(): boolean {
    return this.#data.storage.isPinned;
  }

  /** Whether the directory still has the old files kept by a format migration, which only the user may delete. */
  get hasMigratedFiles(): boolean {
    return existsSync(this.#data.directory.file('format-2'));
  }

  /** Whether the data file still has the rows of a retired process. */
  hasRetiredStorage(): boolean {
    const used = new Set(this.#node.residents.values().map(({ storage }) => storage));
    return [...this.#data.storage.storages()].some((name) => storageNumber(name) !== null && !used.has(name));
  }

  /** Deletes the recording, and one that an earlier run has left in the data directory. Must be called between steps. */
  restartRecording(): void {
    const { directory } = this.#data;
    const earlier = directory.file('recording');
    try {
      this.#recorder?.discard();
      directory.guard.check();
      for (const path of existsSync(earlier) ? recordingFiles(earlier) : []) rmSync(path);
    } finally {
      this.#recorder?.begin(now(), this.#node.residents.values());
    }
  }
}
