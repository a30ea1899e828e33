/** What the directory lock needs to know about this machine, its processes and its file systems. */

import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { readFileSync, readlinkSync } from 'node:fs';
import { realpath, stat, statfs } from 'node:fs/promises';
import { hostname } from 'node:os';
import { isError, isOutOfDescriptors } from '../disk.ts';
import { readProcStat } from '../proc-stat.ts';

/**
 * Placeholder for a value that the platform does not provide. It appears in file names that releases 0.1 and 0.2 read.
 */
export const UNKNOWN = 'unknown';

/** Identifies the machine and pid namespace in which a process runs, and the data directory as that process sees it. */
export interface Location {
  /** Identifies the running kernel. All containers of a machine share it. */
  readonly boot: string;
  /** Identifies the machine across reboots. Unknown in a container, whose host name says nothing about the machine. */
  readonly machine: string;
  readonly pidNamespace: string;
  /** Hash of the directory's device and inode. */
  readonly directoryId: string;
  /**
   * True if the directory may be on a shared file system, such as NFS, which another machine can mount at the same
   * time.
   */
  readonly isShared: boolean;
}

const IS_LINUX = process.platform === 'linux';
/**
 * Inode number of Linux's initial pid namespace, the one outside all containers (PROC_PID_INIT_INO in the kernel's
 * sources).
 */
const INITIAL_PID_NAMESPACE = '4026531836';

/** The types of file systems that several machines can mount at once, as `f_type` values of Linux's statfs(2). */
const SHARED_FILE_SYSTEMS: ReadonlySet<number> = new Set(
  Object.values({
    nfs: 0x6969,
    smb: 0x517b,
    smb2: 0xfe534d42,
    cifs: 0xff534d42,
    fuseAndVirtiofs: 0x65735546,
    plan9: 0x01021997,
    ceph: 0x00c36400,
    afs: 0x5346414f,
    kernelAfs: 0x6b414653,
    coda: 0x73757245,
    gfs2: 0x01161970,
    ocfs2: 0x7461636f,
    lustre: 0x0bd00bd0,
    gpfs: 0x47504653,
    beegfs: 0x19830326,
    virtualBox: 0x786f4256,
  }),
);

export async function locate(directory: string): Promise<Location> {
  const { dev, ino } = await stat(directory, { bigint: true });
  const pidNamespace = IS_LINUX ? orUnknown(() => readlinkSync('/proc/self/ns/pid').replace(/\D/g, '')) : 'host';
  return {
    boot: bootId(),
    machine: machineId(pidNamespace),
    pidNamespace,
    directoryId: shortHash(`${dev}:${ino}`),
    isShared: await isOnSharedFileSystem(directory).catch(() => true),
  };
}

/**
 * Distinguishes a process from a later one with the same pid. On Linux this is the boot id and the start time in clock
 * ticks, in exactly the form that releases 0.1 and 0.2 compare.
 */
export function processStartId(pid: number): string {
  if (process.platform === 'win32') return UNKNOWN;
  return orUnknown(() => {
    if (IS_LINUX) return bootId() === UNKNOWN ? '' : `${bootId()}.${readProcStat(pid).startTicks}`;
    const env = { TZ: 'UTC', LC_ALL: 'C' };
    return shortHash(execFileSync('/bin/ps', ['-o', 'lstart=', '-p', String(pid)], { env, encoding: 'utf8' }));
  });
}

/** Checks whether the process with this pid and start id is running in the current pid namespace. */
export function processState(pid: number, start: string): 'alive' | 'dead' | 'unknown' {
  try {
    process.kill(pid, 0);
  } catch (error) {
    if (!isError(error, 'EPERM')) return 'dead'; // EPERM: it exists, and belongs to another user
  }
  if (orUnknown(() => String(isZombie(pid))) === 'true') return 'dead';
  const found = processStartId(pid);
  if (found === UNKNOWN || start === UNKNOWN) return 'unknown';
  return found === start ? 'alive' : 'dead';
}

/** Checks whether a Unix socket of this name is open in a Linux process's network namespace, even if its file is gone. */
export function isSocketBound(pid: number, name: string): boolean {
  return orUnknown(() => readFileSync(`/proc/${pid}/net/unix`, 'utf8')).includes(name);
}

/** Returns whether all threads of a process have exited. The state is also `Z` if only the main thread has exited. */
function isZombie(pid: number): boolean {
  const { state, threads } = readProcStat(pid);
  return state === 'Z' && threads === 1;
}

function bootId(): string {
  return orUnknown(() => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').slice(0, 8));
}

function machineId(pidNamespace: string): string {
  if (!IS_LINUX) return shortHash(hostname());
  if (pidNamespace !== INITIAL_PID_NAMESPACE) return UNKNOWN;
  const id = orUnknown(() => readFileSync('/etc/machine-id', 'utf8').trim());
  return id === UNKNOWN ? UNKNOWN : shortHash(`${id}:${hostname()}`);
}

async function isOnSharedFileSystem(directory: string): Promise<boolean> {
  if (process.platform === 'win32') return (await realpath(directory)).startsWith('\\\\');
  const { type } = await statfs(directory, { bigint: true });
  if (IS_LINUX) return SHARED_FILE_SYSTEMS.has(Number(BigInt.asUintN(32, type)));
  // Outside Linux, file system type numbers are assigned at boot, so no fixed list works. Assume that the root file
  // system is local, and that any other type may be shared.
  return type !== (await statfs('/', { bigint: true })).type;
}

function shortHash(text: string): string {
  return hash('sha256', text).slice(0, 12);
}

/**
 * Returns `UNKNOWN` if `read` fails. Running out of file descriptors is rethrown, because it would make a live lock
 * holder look dead.
 */
function orUnknown(read: () => string): string {
  try {
    return read() || UNKNOWN;
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    return UNKNOWN;
  }
}
