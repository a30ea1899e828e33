/** The thread of a `BackgroundDestination`. */
import { workerData } from 'node:worker_threads';
import { errorMessage } from '../../../kernel/realms.ts';
import type { ThreadData } from '../../../runtimes/host/thread.ts';
import { seal } from '../continuous/envelope.ts';
import type { DestinationCall, DestinationCommand, DestinationReply } from './background.ts';
import { BLOCKING_FILES } from './files.ts';
import { openDestination } from './open.ts';
import type { DestinationSettings } from './settings.ts';

const { port, data: settings }: ThreadData<DestinationSettings> = workerData;
const destination = await openDestination(settings, BLOCKING_FILES);
const running = new Map<number, AbortController>();
const post = (reply: DestinationReply): void => port.postMessage(reply);

port.on('message', ({ id, call }: DestinationCommand) => {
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

async function run(call: DestinationCall, signal: AbortSignal): Promise<unknown> {
  if (call.method === 'seal') return seal(call.body, call.version);
  return call.method === 'create'
    ? destination.create(call.path, call.body, signal)
    : destination[call.method](call.path, signal);
}
