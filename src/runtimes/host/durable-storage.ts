import type { Storage } from '../../kernel/storage.ts';

export interface DurableStorage extends Storage {
  /** Sets aside what was written so far and makes it durable, as one unit; later writes are not part of it. */
  flush(): Promise<void>;
}

/** Holds a node's named storages. */
export interface StorageEngine {
  /** The database file, for error messages. */
  readonly file?: string;
  /** Every call with one name gives the same object. */
  storage(name: string): DurableStorage;
  /** Names the storages that hold something; at least the numbered ones, of spawned processes. */
  storages(): Iterable<string>;
  /** Removes a numbered storage, after its flushes under way. */
  erase(name: string): Promise<void>;
  /** Gives the room that is free within the files back to the disk, however little it is; an engine does it by itself if it is much. */
  reclaim(): Promise<void>;
  /** Waits for flushes under way; what was not flushed is lost. */
  close(): Promise<void>;
}
