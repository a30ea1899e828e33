/** The messages between `LmdbWriter` and its thread. An environment is named by its path. */
import type { SharedGuard } from '../directory/guard.ts';
import type { Mapping } from '../glibc.ts';
import type { Stamp } from './stamp.ts';

export interface WriterData {
  /** The storage directory, which holds all environments and the stamps. */
  readonly directory: string;
  readonly guard: SharedGuard;
  /** The stamp to write after each change of the database file, or null for none. */
  readonly stamp: Stamp | null;
}

export interface CommitRequest {
  readonly type: 'commit';
  readonly environment: string;
  readonly storage: string;
  /** The file's mapping if readahead is off in it. See readahead.ts. */
  readonly oversized: Mapping | null;
  /** Size of the file's free pages that the commit can use before the file grows. */
  readonly reusableBytes: number;
}

export interface CopyRequest {
  readonly type: 'copy';
  readonly environment: string;
  readonly into: string;
  /** Expected size of the copy. */
  readonly bytes: number;
}

/** A request to the writer thread. Each gets one reply, in order. */
export type WriterRequest =
  | CommitRequest
  | CopyRequest
  /**
   * Syncs the storage directory after a compaction's rename, or its rollback. `environment` is the current one
   * afterwards.
   */
  | { readonly type: 'confirm'; readonly environment: string }
  | { readonly type: 'remove'; readonly environment: string }
  /** Checks that the thread has started. */
  | { readonly type: 'ping' };

export type WriterInput =
  | WriterRequest
  /** Writes for the storage's next commit, in the format of writes.ts. */
  | { readonly type: 'slice'; readonly storage: string; readonly bytes: Uint8Array }
  | { readonly type: 'close' };

export type WriterOutput =
  | { readonly type: 'done' }
  | { readonly type: 'failed'; readonly reason: string; readonly code: unknown; readonly isDamage: boolean };
