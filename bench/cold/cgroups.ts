/**
 * Limits a process's memory and disk reads with cgroup v1. The cgroups are new children of this process's own, so every
 * outer limit still holds.
 */
import { existsSync, mkdirSync, readFileSync, realpathSync, rmdirSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Setup } from './setup.ts';

const READS_PER_SECOND = 3_000;
const READ_BYTES_PER_SECOND = 125_000_000;
/** A killed process leaves its cgroups once its reads have finished. `all.ts` waits 5 s after an interrupt. */
const REMOVAL_TIMEOUT_MS = 4_000;
const REMOVAL_RETRY_MS = 10;

/** The directories that are still to be removed. */
const created = new Set<string>();
let nextId = 0;

/** The limits of one process. Disposing of them kills that process. */
export class Cgroups implements Disposable {
  readonly #memory: string;
  readonly #blkio: string;
  readonly #disk: string;

  constructor({ data, memoryBytes }: Pick<Setup, 'data' | 'memoryBytes'>) {
    this.#disk = diskOf(data);
    this.#memory = create('memory');
    this.#blkio = create('blkio');
    writeFileSync(join(this.#memory, 'memory.limit_in_bytes'), String(memoryBytes));
    writeFileSync(join(this.#blkio, 'blkio.throttle.read_iops_device'), `${this.#disk} ${READS_PER_SECOND}`);
    writeFileSync(join(this.#blkio, 'blkio.throttle.read_bps_device'), `${this.#disk} ${READ_BYTES_PER_SECOND}`);
  }

  /** A command that executes the rest of its command line within the limits. Node sizes its heap by them as it starts. */
  get launcher(): string[] {
    const script = 'echo $$ > "$1/cgroup.procs" && echo $$ > "$2/cgroup.procs" && shift 2 && exec "$@"';
    return ['/bin/sh', '-c', script, 'sh', this.#memory, this.#blkio];
  }

  /** Bytes read from the disk so far, by all threads. */
  get readBytes(): number {
    return this.#readCounter('blkio.throttle.io_service_bytes');
  }

  /** Number of reads from the disk so far, by all threads. */
  get reads(): number {
    return this.#readCounter('blkio.throttle.io_serviced');
  }

  get hasRunOutOfMemory(): boolean {
    return /^oom_kill [1-9]/m.test(readFileSync(join(this.#memory, 'memory.oom_control'), 'latin1'));
  }

  [Symbol.dispose](): void {
    remove([this.#memory, this.#blkio]);
  }

  #readCounter(file: string): number {
    const counters = readFileSync(join(this.#blkio, file), 'latin1');
    return Number(new RegExp(`^${this.#disk} Read (\\d+)`, 'm').exec(counters)?.[1] ?? 0);
  }
}

/** Returns what is missing to limit the processes that read `directory`, or null. */
export function whyNoCgroups(directory: string): string | null {
  if (process.platform !== 'linux') return 'needs Linux';
  try {
    using _trial = new Cgroups({ data: directory, memoryBytes: 2 ** 30 });
    return null;
  } catch (error) {
    removeAllCgroups();
    const cause = error instanceof Error ? error.message : error;
    return `needs root, the memory and blkio controllers of cgroup v1, and data on a block device: ${cause}`;
  }
}

/** Is synchronous, so that it can run as the process exits. */
export function removeAllCgroups(): void {
  remove([...created]);
}

function create(controller: 'memory' | 'blkio'): string {
  const own = new RegExp(`^\\d+:${controller}:(.*)`, 'm').exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  if (own === undefined) throw new Error(`/proc/self/cgroup lists no ${controller} controller`);
  const directory = join('/sys/fs/cgroup', controller, own, `coterie-bench-${process.pid}-${nextId++}`);
  mkdirSync(directory);
  created.add(directory);
  return directory;
}

function remove(directories: readonly string[]): void {
  const deadlineMs = performance.now() + REMOVAL_TIMEOUT_MS;
  for (const directory of directories) killProcessesIn(directory);
  for (const directory of directories) {
    while (created.has(directory)) {
      try {
        rmdirSync(directory);
        created.delete(directory);
      } catch (error) {
        if (performance.now() > deadlineMs) {
          console.error(`could not remove a cgroup: ${error}`);
          break;
        }
        killProcessesIn(directory);
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, REMOVAL_RETRY_MS);
      }
    }
  }
}

function killProcessesIn(directory: string): void {
  for (const pid of readFileSync(join(directory, 'cgroup.procs'), 'latin1').match(/[1-9]\d*/g) ?? []) {
    try {
      process.kill(Number(pid), 'SIGKILL');
    } catch {
      // It has just exited.
    }
  }
}

/** Returns `MAJOR:MINOR` of the whole disk that holds a directory, because a partition cannot be throttled. */
function diskOf(directory: string): string {
  const { dev } = statSync(directory);
  const device = `/sys/dev/block/${(dev >> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
  if (!existsSync(device)) throw new Error(`${directory} is not on a block device; choose another with --data`);
  const disk = existsSync(join(device, 'partition')) ? join(realpathSync(device), '..') : device;
  return readFileSync(join(disk, 'dev'), 'latin1').trim();
}
