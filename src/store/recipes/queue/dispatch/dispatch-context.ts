import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import type { JobKeys } from '../records/job-keys.ts';
import type { RoundTrips } from '../round-trips.ts';
import type { AttachedWorker } from './attached-worker.ts';
import type { Peers } from './peers.ts';
import type { TaskSchedule } from './task-schedule.ts';

/** What the parts of a dispatcher share. */
export interface DispatchContext {
  readonly store: KeyValueStore;
  readonly keys: JobKeys;
  /** The worker that got a job longest ago comes first. */
  readonly workers: ReadonlySet<AttachedWorker>;
  readonly peers: Peers;
  readonly tasks: TaskSchedule;
  readonly roundTrips: RoundTrips;
  wake(): void;
  onWatchError(error: unknown): void;
}
