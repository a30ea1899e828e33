/**
 * The worker thread of `ThreadedBackend`. It runs the member, so that the application's CPU work cannot delay
 * heartbeats or replication. Each request from the main thread gets one response.
 */
import { enterNodeThread } from '../../../runtimes/host/disk-thread/connections.ts';
import { OWN_PROCESS } from '../../api/calls/pending-calls.ts';
import { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { WatchCreate, WatchResponse } from '../../api/watch_pb.ts';
import type { BackupPart } from '../../backup/target.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { EmbeddedBackend } from './embedded.ts';
import { startInstance } from './instance.ts';
import { serializeError } from './thread-errors.ts';
import type { ThreadMessage, ThreadOptions, ThreadRequest } from './threaded.ts';

interface ActiveWatch {
  /** Null until the first `next`, whose response reports the watch's progress anyway. */
  requestProgress: (() => void) | null;
  readonly parts: AsyncIterator<WatchResponse>;
  readonly end: AbortController;
}

const watches = new Map<number, ActiveWatch>();
const backups = new Map<number, AsyncGenerator<BackupPart>>();
/** The cancellable calls in flight, by request id. */
const calls = new Map<number, AbortController>();

const { port, data: options } = enterNodeThread<ThreadOptions>();
const post = (message: ThreadMessage): void => port.postMessage(message);
let consoleUrl: string | null = null;
const instance = startInstance({
  ...options,
  onConsole: (url) => {
    consoleUrl = url;
  },
  onWaiting: (why) => post({ type: 'waiting', why }),
  onWarning: (message, code) => post({ type: 'warning', message, code }),
  onFailed: (error) => post({ type: 'stopped', failure: serializeError(error) }),
});
instance.catch(() => {}); // the error is reported in the response to 'start'

// An encoded message is a view into a larger shared buffer. Copy it out, or postMessage would clone that whole buffer.
const copy = (message: Uint8Array): Uint8Array => message.slice();

port.on('message', (command: ThreadRequest) => {
  handle(command).then(
    (value) => post({ type: 'response', id: command.id, value }),
    (error) => post({ type: 'failure', id: command.id, failure: serializeError(error) }),
  );
});

async function handle(command: ThreadRequest): Promise<unknown> {
  const { member, monitor, close } = await instance;
  switch (command.type) {
    case 'start':
      return consoleUrl;
    case 'call': {
      const request = StoreRequest.decode(command.request);
      if (command.isCancellable) calls.set(command.id, new AbortController());
      const signal = calls.get(command.id)?.signal;
      const called = member.call(request, { client: OWN_PROCESS, signal, timeoutMs: options.timeoutMs });
      const response = signal ? called.finally(() => calls.delete(command.id)) : called;
      monitor.calls.track(request, response, { address: '', principal: TRUSTED });
      return copy(StoreResponse.encode(await response));
    }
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
    case 'close':
      return close();
    default:
      return command satisfies never;
  }
}
