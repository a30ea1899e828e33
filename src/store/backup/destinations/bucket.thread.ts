/** The thread of a `BackgroundBucket`. */
import { workerData } from 'node:worker_threads';
import { errorMessage } from '../../../kernel/realms.ts';
import type { ThreadData } from '../../../runtimes/host/thread.ts';
import type { BucketCall, BucketCommand, BucketReply } from './background-bucket.ts';
import { BucketDestination } from './bucket.ts';
import type { BucketSettings } from './settings.ts';

const { port, data: settings }: ThreadData<BucketSettings> = workerData;
const bucket = new BucketDestination(settings);
const running = new Map<number, AbortController>();
const post = (reply: BucketReply): void => port.postMessage(reply);

port.on('message', ({ id, call }: BucketCommand) => {
  if (call === 'cancel') return running.get(id)?.abort();
  const controller = new AbortController();
  running.set(id, controller);
  void run(call, controller.signal)
    .then(
      (result) => post({ id, result }),
      (error) => post({ id, failure: errorMessage(error) }),
    )
    .finally(() => running.delete(id));
});

function run(call: BucketCall, signal: AbortSignal): Promise<unknown> {
  return call.method === 'create'
    ? bucket.create(call.path, call.body, signal)
    : bucket[call.method](call.path, signal);
}
