import type { Storage } from '../../kernel/storage/storage.ts';

/** A `Storage` as the host sees it, with the method that implements `Part.flush`. */
export interface DurableStorage extends Storage {
  /** Whether a snapshot is pinned that makes `StorageEngine.reclaim` wait. @internal */
  readonly isPinned?: boolean;
  /** Atomically makes all writes so far durable. Writes made after the call are not included. */
  flush(): Promise<void>;
}

/** Holds the named storages of one node. The default implementation is `LmdbEngine`. */
export interface StorageEngine {
  /** The database file, for error messages. */
  readonly file?: string;
  /** Free space inside the files, which new data uses before the files grow. */
  readonly reusableBytes?: number;
  /**
   * The part of `reusableBytes` that a steady series of flushes cannot use, as estimated when the files last grew.
   * @internal
   */
  readonly unusableBytes?: number;
  /** Returns the storage with this name, creating it if needed. Repeated calls return the same object. */
  storage(name: string): DurableStorage;
  /** Lists non-empty storages. Must include at least the numbered storages of child processes. */
  storages(): Iterable<string>;
  /** Deletes the numbered storage of a child process, after its flushes in progress have finished. */
  erase(name: string): Promise<void>;
  /**
   * Returns all free space inside the files to the file system. An engine also does this by itself when much space is
   * free.
   */
  reclaim(): Promise<void>;
  /** Waits for flushes in progress, then closes. Unflushed writes are lost. */
  close(): Promise<void>;
}
