/**
 * Where a continuous backup is kept: a directory or a bucket. Objects are immutable, and small enough to be held in
 * memory. A path is relative to the destination, with `/` between its parts.
 *
 * A failed request rejects with a `BackupError` that says what to check, and holds no credentials. No method retries.
 */
export interface Destination {
  /** For messages. It holds no credentials. */
  readonly name: string;
  /**
   * Creates an object durably and atomically, unless it exists. Of several concurrent calls at most one succeeds.
   * @returns false if the object exists. It may be that of an earlier call whose response was lost
   */
  create(path: string, body: Uint8Array, signal: AbortSignal): Promise<boolean>;
  /** Returns null if the object does not exist. */
  read(path: string, signal: AbortSignal): Promise<Uint8Array | null>;
  /** Returns the names of the objects and folders directly in a folder, in any order. The root folder is `''`. */
  list(folder: string, signal: AbortSignal): Promise<string[]>;
  /** Deletes an object, if it exists. */
  remove(path: string, signal: AbortSignal): Promise<void>;
}
