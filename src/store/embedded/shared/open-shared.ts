/**
 * Opens a data directory that several processes share.
 *
 *   1. The process that holds the directory's lock is its owner, and runs the member in a thread (owner.ts).
 *   2. Every opener, the owner too, is a native client of a private socket in the directory (shared-backend.ts).
 *   3. An opener that cannot connect tries to take the lock (ownership.ts).
 *
 * To the clients, a new owner is a restarted server. So sessions, watches and leases recover as they always do, and
 * the operating system still allows one writer.
 *
 * One process can open a directory several times. The option `name` counts only in an `open` that finds no owner, and
 * the owner's `close` does not wait for the other processes.
 */
import { type DataPath, dataPath } from '../../../runtimes/host/directory/data-path.ts';
import { ensureWritable, readOwner } from '../../../runtimes/host/directory/directory.ts';
import {
  acceptsConnections,
  findPrivateSocket,
  type PrivateSocket,
} from '../../../runtimes/host/directory/private-socket.ts';
import { requireInstallation } from '../../../runtimes/host/installation.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';
import { rejectForCaller } from '../../client/kv/caller-stack.ts';
import { localClock } from '../../client/kv/clock.ts';
import { describeMissingBackup, warn, warnOnce } from '../../client/kv/warnings.ts';
import type { Occasion } from '../../server/index.ts';
import { openFailure } from '../member/embedded.ts';
import { toMemoryBytes } from '../options/memory-option.ts';
import { findOtherUser, requireStore } from './directory-checks.ts';
import { backoffMsSince, pause, REDIAL_MS, TAKEOVER_MS_MAX } from './owner-link.ts';
import { Ownership, type OwnershipOptions } from './ownership.ts';
import { SharedBackend } from './shared-backend.ts';

/**
 * An error that blocks the open is reported only if it lasts this long, because the lock may be passing from one owner
 * to the next.
 */
const OBSTACLE_MS_MIN = 1_000;
/**
 * How long a CLI command waits for another command that owns the directory to exit. Only then does it become that
 * command's client, because it could not take over.
 */
const COMMAND_TURN_MS = 3_000;

/** Opens a shared directory for `open(directory, { shared: true })`. */
export function openShared(
  options: OwnershipOptions,
  signal: AbortSignal | undefined,
  timeoutMs?: number,
): Promise<SharedBackend> {
  return attach(options, 'open', signal, timeoutMs);
}

/**
 * Opens a shared directory for a CLI command. A command never creates a store, starts a cluster member or takes over
 * from another owner. With `needsOwner`, it does not take the lock at all.
 */
export async function openForCommand(
  directory: string,
  { needsOwner, signal }: { readonly needsOwner: boolean; readonly signal?: AbortSignal | undefined },
): Promise<SharedBackend> {
  const settings = { memoryBytes: toMemoryBytes(undefined), hasDefaultMemory: true };
  const withoutPorts = { console: { mode: undefined, at: null }, metrics: null, access: {}, onConsole: () => {} };
  const options = { directory: dataPath(directory), name: '', settings, backup: null, ...withoutPorts };
  return await attach(options, needsOwner ? null : 'command', signal);
}

async function attach(
  options: OwnershipOptions,
  occasion: 'open' | 'command' | null,
  signal: AbortSignal | undefined,
  timeoutMs?: number,
): Promise<SharedBackend> {
  requireInstallation();
  const { directory } = options;
  const isProgram = occasion === 'open';
  const releaseProcess = localClock.keepProcess();
  let opened: Ownership | SharedBackend | null = null;
  try {
    await findOtherUser(directory);
    await (isProgram ? ensureWritable(directory) : requireStore(directory));
    opened = new Ownership(options);
    await waitForOwner(directory, opened, occasion, signal);
    opened = new SharedBackend(directory, opened, isProgram, timeoutMs);
    await opened.connect(signal);
    if (options.backup !== null) await checkOwnersBackup(opened, directory, signal);
    return opened;
  } catch (error) {
    await opened?.close();
    return await rejectForCaller(openFailure(error), signal);
  } finally {
    releaseProcess();
  }
}

/** Warns of an owner without a backup, now and after each change of owner. */
async function checkOwnersBackup(
  backend: SharedBackend,
  directory: DataPath,
  signal: AbortSignal | undefined,
): Promise<void> {
  backend.onReconnected = () => void warnUnlessOwnerUploads(backend, directory, undefined);
  await warnUnlessOwnerUploads(backend, directory, signal);
}

/**
 * Warns if the owner runs no backup. A CLI command as the owner causes no warning, because it soon hands the directory
 * back to a service.
 */
async function warnUnlessOwnerUploads(
  backend: SharedBackend,
  directory: DataPath,
  signal: AbortSignal | undefined,
): Promise<void> {
  if (backend.isOwner || findPrivateSocket(directory.path)?.isCommand) return;
  const status = await backend.status(signal).catch(() => null); // a failure means that the owner is changing
  signal?.throwIfAborted();
  if (status !== null && status.backup === undefined) warn('backupFailing', describeMissingBackup(directory.name));
}

/** Resolves once a process listens in the directory, which may be this one. */
async function waitForOwner(
  directory: DataPath,
  ownership: Ownership,
  firstOccasion: Occasion | null,
  signal: AbortSignal | undefined,
): Promise<void> {
  const startMs = localClock.now();
  let deadlineMs = startMs + TAKEOVER_MS_MAX;
  let occasion = firstOccasion;
  for (let obstacleMs = 0; ; await pause()) {
    signal?.throwIfAborted();
    const at = findPrivateSocket(directory.path);
    if (at !== null && (await canJoin(at, firstOccasion !== 'open'))) return;
    const outage = await untilAborted(ownership.claim(occasion), signal);
    if (outage === null) return;
    if (outage.isChecking) {
      deadlineMs = localClock.now() + TAKEOVER_MS_MAX;
      warnOnce('checkingData', directory.path, `waiting for the check of the data file in "${directory.name}"`);
    }
    obstacleMs = outage.isTakeover ? 0 : obstacleMs + REDIAL_MS;
    if (obstacleMs >= OBSTACLE_MS_MIN || localClock.now() > deadlineMs) throw outage.error;
    // The store is already in use, so treat this as a takeover: it keeps its name, counts no closed time, and a busy
    // port must not block its clients.
    if (occasion === 'open' && outage.isTakeover && (await readOwner(directory).catch(() => null)))
      occasion = 'takeover';
    if (outage.isTakeover) await untilAborted(pause(backoffMsSince(startMs)), signal);
  }
}

async function canJoin(at: PrivateSocket, isCommand: boolean): Promise<boolean> {
  const turnMs = isCommand && at.isCommand ? COMMAND_TURN_MS : 0;
  for (let waitedMs = 0; await acceptsConnections(at); waitedMs += REDIAL_MS) {
    if (waitedMs >= turnMs) return true;
    await pause();
  }
  return false;
}
