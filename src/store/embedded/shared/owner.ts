/** Starts the member of a shared directory, in the member's thread of the process that holds the directory's lock. */
import { errorMessage } from '../../../kernel/realms.ts';
import type { HostedUploader } from '../../backup/uploader/hosted-uploader.ts';
import { localRecordIn, NO_BACKUP } from '../../backup/uploader/local-record.ts';
import { describeMissingBackup, isWarningEvent } from '../../client/kv/warnings.ts';
import type { Listener, Occasion, ServerParts, SharedKind } from '../../server/index.ts';
import { startSharedServer } from '../../server/shared-server.ts';
import type { MemberEvents, ThreadMember, ThreadOptions } from '../member/thread-protocol.ts';

interface Owner extends ThreadOptions, MemberEvents {
  readonly occasion: Occasion;
}

const NO_LISTENER: Listener = { close: async () => {} };

/**
 * Starts the owner's member, and resolves once its socket is open.
 * @param closing  aborting it cancels the start, and makes the thread close the member
 */
export async function startOwner(
  kind: SharedKind,
  options: ThreadOptions,
  events: MemberEvents,
  closing: AbortController,
): Promise<ThreadMember> {
  const { directory, name, settings } = options;
  const { occasion } = kind;
  const owner = { ...options, ...events, occasion };
  let uploader: HostedUploader | null = null;
  // The uploader is the first listener, so it is closed last, when no process can write any more.
  const upload = async (parts: ServerParts): Promise<Listener> => {
    const hosted = await startUploader(owner, parts);
    uploader = hosted;
    return hosted === null ? NO_LISTENER : { close: () => hosted.close().then(() => hosted.closeAgain()) };
  };
  const server = await startSharedServer({
    ...settings,
    kind,
    name,
    directory: directory.name,
    dataPath: directory,
    signal: closing.signal,
    listeners: [upload, (parts) => serveConsole(owner, parts), (parts) => serveMetrics(owner, parts)],
    onFailed: (error) => {
      events.onStopped(error);
      closing.abort(); // so that another process can take over
    },
    onLog: (message, fields) => {
      // A CLI command gives no history warning, because it cannot know whether the service compacts the history.
      if (occasion === 'command' && fields?.event === 'mostlyHistory') return;
      if (isWarningEvent(fields?.event)) events.onWarning(fields.event, message);
    },
  });
  const close = async (): Promise<void> => {
    await uploader?.close();
    await server.close();
  };
  try {
    if (occasion === 'open') {
      await server.member.applyRetention(); // the process may exit before the first periodic check
      await server.monitor.checkWarnings();
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { close };
}

async function startUploader(owner: Owner, parts: ServerParts): Promise<HostedUploader | null> {
  const { backup, onWarning } = owner;
  if (backup === null) {
    noteMissingBackup(owner, parts);
    return null;
  }
  const { HostedUploader } = await import('../../backup/uploader/hosted-uploader.ts');
  const { BackgroundDestination } = await import('../../backup/destinations/background.ts');
  const destination = new BackgroundDestination(backup.destination); // the destination's thread exits with this thread
  const uploader = new HostedUploader(parts.member, { ...backup, destination, onWarning });
  uploader.start();
  return uploader;
}

/**
 * Warns if a takeover by a process without the `backup` option stops a backup. The previous owner may have been the
 * last process with the option, so no other could warn.
 */
function noteMissingBackup({ directory, occasion, onWarning }: Owner, { member }: ServerParts): void {
  const { guard } = member.node;
  if (guard === null || occasion === 'command') return;
  const record = localRecordIn(guard);
  if ((record.read() ?? NO_BACKUP).destinationId === null) return;
  record.write(NO_BACKUP);
  if (occasion === 'takeover') onWarning('backupFailing', describeMissingBackup(directory.name));
}

async function serveConsole(owner: Owner, parts: ServerParts): Promise<Listener> {
  const { at, mode } = owner.console;
  if (at === null) return NO_LISTENER;
  const { consoleListener } = await import('../../console/listener.ts');
  return consoleListener('shared', at, mode, owner.access, owner.onConsole)
    .then((listen) => listen(parts))
    .catch((error) => goOnWithout(owner, 'console', error));
}

async function serveMetrics(owner: Owner, parts: ServerParts): Promise<Listener> {
  if (owner.metrics === null) return NO_LISTENER;
  const { metricsListener } = await import('../member/metrics-listener.ts');
  return metricsListener(owner.metrics)(parts).catch((error) => goOnWithout(owner, 'metrics', error));
}

/**
 * Handles a port that cannot be opened. That fails an `open()`, but only warns in a takeover, for which other processes
 * are waiting.
 */
function goOnWithout({ directory, occasion, onWarning }: Owner, port: 'console' | 'metrics', error: unknown): Listener {
  if (occasion === 'open') throw error;
  const message = `this process has taken over "${directory.name}", but serves no ${port}: ${errorMessage(error)}`;
  onWarning(`${port}NotServed`, message);
  return NO_LISTENER;
}
