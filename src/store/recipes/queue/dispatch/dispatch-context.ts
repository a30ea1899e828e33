import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import type { JobKeys } from '../records/job-keys.ts';
import type { RoundTrips } from '../round-trips.ts';
import type { AttachedWorker } from './attached-worker.ts';
import type { Peers } from './peers.ts';
import type { TaskSchedule } from './task-schedule.ts';

/** State shared by the components of a dispatcher. */
export interface DispatchContext {
  readonly store: KeyValueStore;
  readonly keys: JobKeys;
  /** The attached workers, ordered by when they last got a job, least recent first. */
  readonly workers: ReadonlySet<AttachedWorker>;
  readonly peers: Peers;
  readonly tasks: TaskSchedule;
  readonly roundTrips: RoundTrips;
  wake(): void;
  onWatchError(error: unknown): void;
}
