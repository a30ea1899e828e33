/** The entry point of a member's worker thread. `thread-host.ts` starts it, and describes its lifecycle. */
import { assert } from '../../../kernel/assert.ts';
import { enterNodeThread } from '../../../runtimes/host/disk-thread/connections.ts';
import { serializeError } from './thread-errors.ts';
import type {
  FromThread,
  MemberEvents,
  QueueCommand,
  ThreadMember,
  ThreadRequest,
  ThreadStart,
  ToThread,
} from './thread-protocol.ts';

const { port, data } = enterNodeThread<ThreadStart>();
const post = (message: FromThread): void => port.postMessage(message);
const closing = new AbortController();
const closeRequested = new Promise((resolve) => closing.signal.addEventListener('abort', resolve));
let member: ThreadMember | null = null;

port.on('message', (message: ToThread) => (message.type === 'close' ? closing.abort() : respond(message)));
await run().catch((error) => post({ type: 'failed', error: serializeError(error) }));
process.exit(); // ends only this thread

async function run(): Promise<void> {
  let consoleUrl: string | null = null;
  member = await startMember(data, {
    onConsole: (url) => {
      consoleUrl = url;
    },
    onWarning: (code, message) => post({ type: 'warning', code, message }),
    onStopped: (error) => post({ type: 'stopped', error: serializeError(error) }),
  });
  post({ type: 'started', consoleUrl });
  await closeRequested;
  await member.close();
}

/** Starts a member of the given kind, and loads only that kind's modules. */
async function startMember({ kind, options }: ThreadStart, events: MemberEvents): Promise<ThreadMember> {
  switch (kind.type) {
    case 'instance': {
      const { serveInstance } = await import('./instance-requests.ts');
      return serveInstance(kind, options, events);
    }
    case 'shared': {
      const { startOwner } = await import('../shared/owner.ts');
      return startOwner(kind, options, events, closing);
    }
    default:
      return kind satisfies never;
  }
}

function respond(request: ThreadRequest | QueueCommand): void {
  assert(member?.handle !== undefined, 'only an instance that has started gets requests');
  if ('stream' in request) return member.handleQueue?.(request, post);
  member.handle(request).then(
    (value) => post({ type: 'response', id: request.id, value }),
    (error) => post({ type: 'rejection', id: request.id, error: serializeError(error) }),
  );
}
