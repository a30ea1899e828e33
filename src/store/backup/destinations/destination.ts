import type { Version } from '../continuous/envelope.ts';

/**
 * Where a continuous backup is kept: a directory or a bucket. Objects are immutable, and small enough to be held in
 * memory. A path is relative to the destination, with `/` between its parts.
 *
 * A failed request rejects with a `BackupError` that says what to check, and holds no credentials. A bucket
 * has retried it a few times by then.
 */
export interface Destination {
  /** The destination's name for messages. It contains no credentials. */
  readonly name: string;
  /**
   * Creates an object durably and atomically, unless it exists. Of concurrent calls, only one body is stored.
   * @returns whether the stored object has these bytes, so that a retry after a lost response also returns true
   */
  create(path: string, body: Uint8Array, signal: AbortSignal): Promise<boolean>;
  /** Reads an object. Returns null if it does not exist. */
  read(path: string, signal: AbortSignal, options?: ReadOptions): Promise<Uint8Array | null>;
  /** Returns the names of the objects and folders directly in a folder, in any order. The root folder is `''`. */
  list(folder: string, signal: AbortSignal): Promise<string[]>;
  /** Deletes an object, if it exists. */
  remove(path: string, signal: AbortSignal): Promise<void>;
  /** Runs `seal` of `envelope.ts` in the destination's own thread, if it has one. */
  seal?(body: Uint8Array, version: Version, signal: AbortSignal): Promise<Uint8Array>;
}

/** Read options for a destination that keeps retrying, as in a restore. Other destinations ignore them. */
export interface ReadOptions {
  /** Whether the caller's result no longer depends on the object, so that it is not worth a long wait. */
  isOptional(): boolean;
}
