/** Executes the requests of `ThreadedBackend` in the thread of an instance's member. Each request gets one response. */
import { nextTurn } from '../../../runtimes/host/time.ts';
import { OWN_PROCESS } from '../../api/calls/pending-calls.ts';
import type { QueueStream, ToWorker } from '../../api/calls/queue-messages.ts';
import { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import type { BackupPart } from '../../backup/target.ts';
import { localClock } from '../../client/kv/clock.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import type { InstanceKind, Server } from '../../server/index.ts';
import { queueHostOf } from '../../server/queues/queue-host.ts';
import { EmbeddedBackend } from './embedded.ts';
import { startInstance } from './instance.ts';
import { serializeError } from './thread-errors.ts';
import type {
  MemberEvents,
  QueueCommand,
  QueueEvent,
  ThreadMember,
  ThreadOptions,
  ThreadRequest,
} from './thread-protocol.ts';

interface ActiveWatch {
  /**
   * Requests a progress notification. Null until the first `next`, whose response reports the watch's progress anyway.
   */
  requestProgress: (() => void) | null;
  readonly parts: AsyncIterator<WatchResponse>;
  readonly end: AbortController;
}

const watches = new Map<number, ActiveWatch>();
const backups = new Map<number, AsyncGenerator<BackupPart>>();
const queueStreams = new Map<number, QueueStream>();
/** The cancellable calls in flight, by request id. */
const calls = new Map<number, AbortController>();

// An encoded message is a view into a larger shared buffer. Copy it out, or postMessage would clone that whole buffer.
const copy = (message: Uint8Array): Uint8Array => message.slice();

/**
 * Starts an instance's member, and serves its thread's requests. If the member stops by itself, it stays open until the
 * application closes the store.
 */
export async function serveInstance(
  kind: InstanceKind,
  options: ThreadOptions,
  events: MemberEvents,
): Promise<ThreadMember> {
  const server = await startInstance(kind, options, events);
  return {
    handle: (request) => handle(request, server, options),
    handleQueue: (command, post) => handleQueue(command, server, post),
    // Wait one turn, so that the requests that the close has failed get their responses before the thread exits.
    close: () => server.close().finally(nextTurn),
  };
}

function handleQueue(command: QueueCommand, { member }: Server, post: (event: QueueEvent) => void): void {
  const { stream } = command;
  switch (command.type) {
    case 'openQueue': {
      const link = { isLocal: false, send: (message: ToWorker) => post(toQueueEvent(stream, message)) };
      return void queueStreams.set(stream, queueHostOf(member, localClock).attach(command.queue, command.hello, link));
    }
    case 'toDispatcher':
      return queueStreams.get(stream)?.send(command.message);
    case 'closeQueue':
      queueStreams.get(stream)?.close();
      return void queueStreams.delete(stream);
    default:
      return command satisfies never;
  }
}

function toQueueEvent(stream: number, message: ToWorker): QueueEvent {
  if (!('error' in message) || message.error === null) return { type: 'toWorker', stream, message, error: null };
  return { type: 'toWorker', stream, message: { ...message, error: null }, error: serializeError(message.error) };
}

async function handle(
  command: ThreadRequest,
  { member, monitor }: Server,
  { timeoutMs }: ThreadOptions,
): Promise<unknown> {
  switch (command.type) {
    case 'call': {
      const request = StoreRequest.decode(command.request);
      if (command.isCancellable) calls.set(command.id, new AbortController());
      const signal = calls.get(command.id)?.signal;
      const called = member.call(request, { client: OWN_PROCESS, signal, timeoutMs });
      const response = signal ? called.finally(() => calls.delete(command.id)) : called;
      monitor.calls.track(request, response, { address: '', principal: TRUSTED });
      return copy(StoreResponse.encode(await response));
    }
    case 'purge':
      return member.purge(command.target);
    case 'backup': {
      const cancelled = new AbortController();
      calls.set(command.id, cancelled);
      const saved = new EmbeddedBackend(member).backup(command.path, { keep: command.keep, signal: cancelled.signal });
      return saved.finally(() => calls.delete(command.id));
    }
    case 'readBackup': {
      const parts = backups.get(command.backup) ?? new EmbeddedBackend(member).backupParts();
      backups.set(command.backup, parts);
      const part = await parts.next();
      return part.done ? null : part.value;
    }
    case 'endBackup':
      await backups.get(command.backup)?.return(null);
      backups.delete(command.backup);
      return null;
    case 'cancel':
      return calls.get(command.call)?.abort();
    case 'watch': {
      const end = new AbortController();
      const onOpen = (requestProgress: () => void): void => {
        watch.requestProgress = requestProgress;
      };
      const parts = new EmbeddedBackend(member).watch(WatchCreate.decode(command.request), end.signal, onOpen);
      const watch: ActiveWatch = { parts, end, requestProgress: null };
      watches.set(command.watch, watch);
      return null;
    }
    case 'requestProgress':
      return watches.get(command.watch)?.requestProgress?.();
    case 'next': {
      const part = await watches.get(command.watch)?.parts.next();
      return part === undefined || part.done ? null : copy(WatchResponse.encode(part.value));
    }
    case 'unwatch':
      watches.get(command.watch)?.end.abort();
      await watches.get(command.watch)?.parts.return?.(); // closes a watch that is not being read
      watches.delete(command.watch);
      return null;
    case 'status':
      await Promise.all([member.refresh(), member.estimateHistory()]);
      return { ...member.status() }; // copying the status evaluates its getters now, so the result is a snapshot
    default:
      return command satisfies never;
  }
}
