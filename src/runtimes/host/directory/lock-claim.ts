/**
 * A claim is a file that names a process that holds the directory lock or is trying to take it. Everything needed to
 * check whether that process is alive is in the file's name, which appears atomically, survives a power failure, and
 * can be read without permission on the file.
 *
 *     claim-PID-START-TOKEN-FLAGS-BOOT-MACHINE-PIDNAMESPACE-DIRECTORY     this version
 *     claim-PID-START-UUID, lock-PID-START-UUID                           releases 0.1 and 0.2
 *
 * The first form also matches the second, so those releases respect it. They check only the pid and start time.
 */
import type { SocketState } from './lock-socket.ts';
import { isSocketBound, type Location, processState, UNKNOWN } from './lock-system.ts';

export interface Claim extends Location {
  readonly pid: number;
  /** Distinguishes the claim's owner from a later process with the same pid. See `processStartId`. */
  readonly start: string;
  /** A random string that makes the file name unique. */
  readonly token: string;
  readonly hasSocket: boolean;
  /** True if the owner is a worker thread, which can exit while its process keeps running. */
  readonly isWorker: boolean;
}

export type Liveness = 'alive' | 'dead' | 'unknown';

const CLAIM_NAME = /^(?:claim|lock)-(\d+)-([\w.]+)-([\w-]+)$/;
const SOCKET_NAME = /^lock-(\d+)\.\w+\.sock$/;
const DETAILS = /^(\w+)-v([swn]*)-(\w+)-(\w+)-(\w+)-(\w+)$/;

export function claimName(claim: Claim): string {
  const { pid, start, token, boot, machine, pidNamespace, directoryId } = claim;
  const flags = `v${claim.hasSocket ? 's' : ''}${claim.isWorker ? 'w' : ''}${claim.isShared ? 'n' : ''}`;
  return ['claim', pid, start, token, flags, boot, machine, pidNamespace, directoryId].join('-');
}

export function socketName({ pid, token }: Pick<Claim, 'pid' | 'token'>): string {
  return `lock-${pid}.${token}.sock`;
}

/** Returns the pid in the name of a lock's socket, or null for any other file. */
export function pidOfSocket(name: string): number | null {
  const [, pid] = SOCKET_NAME.exec(name) ?? [];
  return pid === undefined ? null : Number(pid);
}

export function isLockFile(name: string): boolean {
  return CLAIM_NAME.test(name) || SOCKET_NAME.test(name);
}

/**
 * Parses the name of a claim file, or returns null for any other file. Names written by releases 0.1 and 0.2 do not say
 * where their owner runs, so the caller's own location, `here`, is assumed.
 */
export function parseClaim(name: string, here: Location): Claim | null {
  const [, pid, start, rest] = CLAIM_NAME.exec(name) ?? [];
  if (pid === undefined || start === undefined || rest === undefined) return null;
  const owner = { pid: Number(pid), start };
  const [, token, flags, boot, machine, pidNamespace, directoryId] = DETAILS.exec(rest) ?? [];
  if (token && flags !== undefined && boot && machine && pidNamespace && directoryId) {
    const flagged = { hasSocket: flags.includes('s'), isWorker: flags.includes('w'), isShared: flags.includes('n') };
    return { ...owner, ...flagged, token, boot, machine, pidNamespace, directoryId };
  }
  const [, oldBoot = UNKNOWN] = /^(\w+)\./.exec(start) ?? [];
  return { ...here, ...owner, token: rest, boot: oldBoot, machine: UNKNOWN, hasSocket: false, isWorker: false };
}

/**
 * Determines whether the owner of a claim can still write to the directory. Returns `dead` only with proof.
 * @param socket  the result of probing the claim's socket, or null if it has none
 * @param byStorage  the owner's liveness according to the lock on the storage
 */
export function livenessOf(
  claim: Claim,
  here: Location,
  socket: SocketState | null,
  byStorage: () => Liveness = () => 'unknown',
): Liveness {
  if (socket === 'listening') return 'alive';
  const isShared = claim.isShared || here.isShared;
  const isSameMachine = isKnownAndEqual(claim.machine, here.machine);
  if (!isKnownAndEqual(claim.boot, here.boot)) {
    // Neither a socket nor a pid says anything about a process on another machine.
    if (isShared && !isSameMachine) return 'unknown';
    if (claim.boot !== UNKNOWN && here.boot !== UNKNOWN) return 'dead'; // the boot id differs: the machine has rebooted, or the disk was moved to another machine
  }
  const isSameDirectory = claim.directoryId === here.directoryId;
  if (!isSameDirectory && !isShared) return 'dead'; // the claim file belongs to another directory, and was copied here with the data

  const byPid = isKnownAndEqual(claim.pidNamespace, here.pidNamespace)
    ? processState(claim.pid, claim.start)
    : 'unknown';
  // Rely on the pid alone if the socket probe proves nothing. That includes a shared file system that is mounted twice:
  // a socket created through one mount cannot be reached through the other.
  if (socket === null || socket === 'unknown' || !isSameDirectory) return byPid;
  // A missing socket alone does not prove that the owner is dead: Node deletes the file when its thread ends, but
  // anyone can delete it while the owner runs. A Windows named pipe cannot be deleted.
  if (byPid === 'unknown' && socket === 'missing' && process.platform !== 'win32') return byStorage();
  if (byPid !== 'alive') return 'dead';
  // The process is alive but its socket does not answer. The socket file may have been deleted or replaced.
  if (process.platform === 'linux') return isSocketBound(claim.pid, socketName(claim)) ? 'alive' : 'dead';
  // On BSD and macOS, a refused connection does not prove that the owner is gone: it may be suspended, with a full
  // listen backlog.
  return socket === 'refused' && !claim.isWorker ? 'alive' : 'dead';
}

function isKnownAndEqual(one: string, other: string): boolean {
  return one !== UNKNOWN && one === other;
}
