/** The dispatchers of this process: one for each queue of each store object, for as long as the queue has a worker there. */
import type { QueueStream, WorkerHello } from '../../../api/calls/queue-messages.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { JobKeys } from '../records/job-keys.ts';
import type { WorkerLink } from './attached-worker.ts';
import { Dispatcher } from './dispatcher.ts';

/** Dispatchers by store, and then by the queue's key prefix. */
const dispatchers = new WeakMap<KeyValueStore, Map<string, Dispatcher>>();

export function attachWorker(store: KeyValueStore, prefix: string, hello: WorkerHello, link: WorkerLink): QueueStream {
  const byPrefix = dispatchers.get(store) ?? new Map<string, Dispatcher>();
  dispatchers.set(store, byPrefix);
  const dispatcher = byPrefix.get(prefix) ?? new Dispatcher(store, new JobKeys(prefix), () => byPrefix.delete(prefix));
  byPrefix.set(prefix, dispatcher);
  return dispatcher.attach(hello, link);
}
