/** Opens a data directory for a command. Client commands import this lazily, because it loads the storage engine. */
import { dataPath } from '../../runtimes/host/directory/data-path.ts';
import { acceptsConnections, findPrivateSocket } from '../../runtimes/host/directory/private-socket.ts';
import { findOtherUser, requireStore } from '../../store/embedded/shared/directory-checks.ts';
import { openForCommand } from '../../store/embedded/shared/open-shared.ts';
import type { SharedBackend } from '../../store/embedded/shared/shared-backend.ts';
import type { Arguments } from '../arguments.ts';
import { printWarning } from '../output/json.ts';
import type { Terminal } from '../terminal.ts';

const NOT_SUSPENDED =
  "this command cannot be suspended, because it would keep the directory's lock and stall your service. Ctrl-C ends it";

export interface DirectoryOptions {
  /**
   * Whether another process must already own the directory. Set it for a command that may run forever, and so must not
   * take the lock. Default: false.
   */
  readonly needsOwner?: boolean;
  /** Cancels the wait for the directory's owner. A command that handles Ctrl-C itself must pass this. */
  readonly signal?: AbortSignal | undefined;
}

export interface OpenDirectory extends AsyncDisposable {
  readonly backend: SharedBackend;
}

/**
 * Connects to the process that owns the directory, or else opens the directory in shared mode until the result is
 * disposed.
 */
export async function openDirectory(
  directory: string,
  given: Arguments,
  terminal: Terminal,
  { needsOwner = false, signal }: DirectoryOptions,
): Promise<OpenDirectory> {
  const onSuspend = (): void => printWarning(given, terminal, NOT_SUSPENDED);
  const allowSuspend = (): void => void process.off('SIGTSTP', onSuspend);
  if (!needsOwner) process.on('SIGTSTP', onSuspend);
  try {
    const backend = await openForCommand(directory, { needsOwner, signal });
    if (!backend.isOwner) allowSuspend();
    return { backend, [Symbol.asyncDispose]: () => backend.close().finally(allowSuspend) };
  } catch (error) {
    allowSuspend();
    throw error;
  }
}

/**
 * Returns whether an application, and not a CLI command, has the directory open in shared mode.
 * @throws DirectoryError if the directory has no store that this user may use
 */
export async function isSharedByProgram(given: string): Promise<boolean> {
  const directory = dataPath(given);
  await findOtherUser(directory);
  await requireStore(directory);
  const at = findPrivateSocket(directory.path);
  return at !== null && !at.isCommand && (await acceptsConnections(at));
}
