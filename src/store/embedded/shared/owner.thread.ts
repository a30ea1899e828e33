/** The thread in which the owner of a shared directory runs the member, so that its own work stalls no other opener. */
import { once } from 'node:events';
import { errorMessage } from '../../../kernel/realms.ts';
import type { DirectoryGuard } from '../../../runtimes/host/directory/guard.ts';
import { enterNodeThread } from '../../../runtimes/host/disk-thread/connections.ts';
import type { HostedUploader } from '../../backup/uploader/hosted-uploader.ts';
import { localRecordIn, NO_BACKUP } from '../../backup/uploader/local-record.ts';
import { isWarningEvent } from '../../client/kv/warnings.ts';
import type { Listener, ServerParts } from '../../server/index.ts';
import { startSharedServer } from '../../server/shared-server.ts';
import { serializeError } from '../member/thread-errors.ts';
import { describeMissingBackup } from './directory-checks.ts';
import type { OwnerMessage, OwnerThreadData } from './owner.ts';

const { port, data: options } = enterNodeThread<OwnerThreadData>();
const post = (message: OwnerMessage): void => port.postMessage(message);
const NO_LISTENER: Listener = { close: async () => {} };
let consoleUrl: string | null = null;
let uploader: HostedUploader | null = null;

await run().catch((error) => post({ type: 'failed', failure: serializeError(error) }));
process.exit(); // ends only this thread

async function run(): Promise<void> {
  const { directory, claim, name, occasion, settings } = options;
  const closing = new AbortController();
  const closeRequested = once(port, 'message').then(() => closing.abort());
  const failed = Promise.withResolvers<Error>();
  const { member, monitor, close } = await startSharedServer({
    ...settings,
    directory: directory.name,
    dataPath: directory,
    claim,
    name,
    kind: { type: 'shared', occasion },
    signal: closing.signal,
    listeners: [startUploader, serveConsole, serveMetrics],
    onFailed: failed.resolve,
    onLog: (message, fields) => {
      if (isWarningEvent(fields?.event)) post({ type: 'warning', code: fields.event, message });
    },
  });
  try {
    if (occasion === 'open') {
      await member.applyRetention(); // the process may exit before the first periodic check
      await monitor.checkWarnings();
    }
    post({ type: 'started', consoleUrl });
    const failure = await Promise.race([failed.promise, closeRequested.then(() => null)]);
    if (failure !== null) throw failure;
  } finally {
    await uploader?.close();
    await close();
  }
}

/** As the first listener, it is closed last, when no process can write any more. */
async function startUploader({ member }: ServerParts): Promise<Listener> {
  if (options.backup === null) return noteMissingBackup(member.node.guard ?? null);
  const { HostedUploader } = await import('../../backup/uploader/hosted-uploader.ts');
  const { BackgroundDestination } = await import('../../backup/destinations/background.ts');
  const hosted = new HostedUploader(member, {
    ...options.backup,
    destination: new BackgroundDestination(options.backup.destination), // its thread ends with this one
    onWarning: (code, message) => post({ type: 'warning', code, message }),
  });
  hosted.start();
  uploader = hosted;
  return { close: () => hosted.close().then(() => hosted.closeAgain()) };
}

/** The previous owner may have been the last process with the option, so that no other can warn. */
function noteMissingBackup(guard: DirectoryGuard | null): Listener {
  if (guard === null || options.occasion === 'command') return NO_LISTENER;
  const record = localRecordIn(guard);
  if ((record.read() ?? NO_BACKUP).destinationId === null) return NO_LISTENER;
  record.write(NO_BACKUP);
  if (options.occasion === 'takeover')
    post({ type: 'warning', code: 'backupFailing', message: describeMissingBackup(options.directory) });
  return NO_LISTENER;
}

async function serveConsole(parts: ServerParts): Promise<Listener> {
  const { at, mode } = options.console;
  if (at === null) return NO_LISTENER;
  const { consoleListener } = await import('../../console/listener.ts');
  const onListening = (url: string): void => {
    consoleUrl = url;
  };
  return consoleListener(at, mode, options.access, onListening)
    .then((listen) => listen(parts))
    .catch((error) => goOnWithout('console', error));
}

async function serveMetrics(parts: ServerParts): Promise<Listener> {
  if (options.metrics === null) return NO_LISTENER;
  const { metricsListener } = await import('../member/metrics-listener.ts');
  return metricsListener(options.metrics)(parts).catch((error) => goOnWithout('metrics', error));
}

/** A port that cannot be opened fails an `open()`, but not a takeover, for which other processes are waiting. */
function goOnWithout(port: 'console' | 'metrics', error: unknown): Listener {
  if (options.occasion === 'open') throw error;
  const message = `this process has taken over "${options.directory.name}", but serves no ${port}: ${errorMessage(error)}`;
  post({ type: 'warning', code: `${port}NotServed`, message });
  return NO_LISTENER;
}
