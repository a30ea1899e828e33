import { execFileSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Subprocess } from '../support/subprocess.ts';
import type { Machine } from './network.ts';

const DISK_MEGABYTES = 256;

/** A `coterie serve` process on a machine of its own, with a small disk of its own. */
export class RealNode extends Subprocess {
  readonly machine: Machine;
  readonly client: string;
  /** Mount point of the node's disk. */
  readonly disk: string;
  readonly data: string;
  readonly logFile: string;
  /** The file of the `coterie` command that the next start runs. */
  program: string;
  /** True while a fault or a drain gives the process a reason to exit. */
  mayExit = false;
  /** Describes the first exit that the test did not cause or allow. Null if there was none. */
  unexpectedExit: string | null = null;
  readonly #flags: readonly string[];

  constructor(name: string, machine: Machine, logDirectory: string, program: string, flags: readonly string[]) {
    super(name);
    this.machine = machine;
    this.program = program;
    this.client = `${machine.host}:2379`;
    this.disk = join('/run/disks', name);
    this.data = join(this.disk, 'data');
    this.logFile = join(logDirectory, `${name}.log`);
    const addresses = ['--client', this.client, '--peer', peerAddress(machine), '--insecure'];
    this.#flags = ['--name', name, '--data', this.data, ...addresses, ...flags];
    mkdirSync(this.disk, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${DISK_MEGABYTES}m`, 'tmpfs', this.disk]);
  }

  /** The format of the data directory. */
  get format(): number {
    return JSON.parse(readFileSync(join(this.data, 'identity.json'), 'utf8')).format;
  }

  /** Starts the process unless it is running. Resolves when it serves clients, or has exited. */
  async start(): Promise<void> {
    if (this.isRunning) return;
    const log = openSync(this.logFile, 'a');
    const command = ['netns', 'exec', this.machine.namespace, process.execPath, this.program, 'serve', ...this.#flags];
    this.spawn('ip', command, { stdio: ['ignore', log, log, 'ipc'] });
    closeSync(log);
    this.child.once('exit', (code, signal) => {
      const isExpected = this.mayExit || signal === 'SIGKILL';
      if (!isExpected) this.unexpectedExit ??= `${this.name} exited with ${signal ?? code}: see ${this.logFile}`;
    });
    await this.ready().catch(() => {}); // `unexpectedExit` reports it
  }

  /** Kills the process and frees its disk. */
  async destroy(): Promise<void> {
    await this.kill();
    execFileSync('umount', ['--lazy', this.disk]);
  }
}

export function peerAddress({ host }: Machine): string {
  return `${host}:2380`;
}
