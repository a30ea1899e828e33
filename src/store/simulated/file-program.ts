/** The life cycle of a program that starts from a file: readiness, signals, exits and restarts. */

import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { NodeId } from '../../kernel/address.ts';
import type { OptionTypes } from '../../kernel/options.ts';
import { describe } from '../../kernel/text/describe-value.ts';
import { loadEntry } from '../../runtimes/programs/modules/loader.ts';
import { isLoopback } from '../../runtimes/programs/network/addresses.ts';
import { exitIfDone, handleUncaught, SIGNAL_EXIT_BASE, sendSignal } from '../../runtimes/programs/process.ts';
import { outsidePrograms, type Program, type ProgramFile } from '../../runtimes/programs/program.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { checkOptions } from '../client/kv/options/check-options.ts';
import { crashLoopError, type Start } from './crash-loop.ts';
import { exitError, ProgramMachine, type RunContext } from './program-machine.ts';
import type { SimulatedProgram, StartOptions } from './types.ts';

const START_OPTIONS: OptionTypes<StartOptions> = {
  env: 'object',
  args: 'array',
  cwd: 'custom',
  preload: 'array',
  port: 'number',
  restart: 'boolean',
};
const RESTART_DELAY_MS = 1_000;
/** Maximum time for which a program's initial thread-pool work counts as part of its startup. */
const FIRST_WORK_MS_MAX = 5_000;
const ENDING_SIGNALS = ['SIGTERM', 'SIGINT', 'SIGKILL'] as const;
const PORT_MAX = 65_535;

export class FileProgram implements SimulatedProgram {
  readonly machine: ProgramMachine;
  readonly #context: RunContext;
  readonly #options: StartOptions;
  #exit: PromiseWithResolvers<void> | null = null;
  /** Why the program has exited permanently, or null if it is still running or succeeded. */
  #failure: Error | null = null;
  /**
   * The latest program instance to have finished its first event-loop turn. `#evaluated` is the latest whose entry file
   * has been evaluated. Both lag after a reboot.
   */
  #started: Program | null = null;
  #evaluated: Program | null = null;
  #signalled: Program | null = null;
  /**
   * The termination signal that the test has sent. Retained until the program exits for a reason other than a fault.
   */
  #endingSignal: NodeJS.Signals | undefined;
  /** The latest kill or graceful stop that a fault has injected. */
  #stop: { readonly program: Program; readonly downMs: number } | null = null;
  readonly #starts: Start[] = [];

  constructor(name: NodeId, file: string | URL, options: StartOptions, context: RunContext) {
    checkOptions('start()', options, START_OPTIONS);
    const { port } = options;
    if (port !== undefined && !(Number.isInteger(port) && port > 0 && port <= PORT_MAX))
      throw new InvalidArgumentError(`port must be a number from 1 to ${PORT_MAX}: got ${describe(port)}`);
    this.#context = context;
    this.#options = options;
    this.machine = new ProgramMachine(name, () => context, {
      file: toProgramFile(file, options),
      start: (program) => {
        const startMs = context.plan.startMs(name);
        if (startMs === 0) this.#start(program);
        else program.enqueueAfter(startMs, () => this.#start(program));
      },
      onExit: (code, error) => this.#onExit(code, error),
    });
  }

  get exited(): Promise<void> {
    if (this.#exit === null) {
      this.#exit = Promise.withResolvers();
      if (this.#failure !== null) this.#exit.reject(this.#failure);
      else if (this.#isOver) this.#exit.resolve();
    }
    return this.#exit.promise;
  }

  /** The program's failure, unless the test has accessed `exited` and so handles the failure itself. */
  get unhandledFailure(): Error | null {
    return this.#exit === null ? this.#failure : null;
  }

  /** The error with which the program has failed to load, if no start has succeeded so far. */
  get loadError(): unknown {
    return crashLoopError(this.#starts, this.#context.simulation.nowMs);
  }

  /** Whether a start attempt that began after `sinceMs` has ended, or the machine is down. */
  hasTriedSince(sinceMs: number): boolean {
    return (
      this.machine.incarnation.isCrashed ||
      this.#starts.some(({ atMs, endedAtMs }) => atMs > sinceMs && endedAtMs !== null)
    );
  }

  /** Whether the program listens on its port, or has ended for good. Without a port, whether it has started. */
  get isReady(): boolean {
    const { program } = this.machine;
    const { port } = this.#options;
    if (this.#isOver) return true;
    // A machine that the test has crashed manually may never restart, so do not wait for it.
    if (port === undefined && this.machine.incarnation.isCrashed) return this.#started !== null;
    if (this.#stop?.program === program) return false;
    if (port === undefined) return this.#started === program && !this.#isAtFirstWork;
    return program.isAlive && program.host.network.listeners.find((each) => each.port === port) !== undefined;
  }

  get port(): number | undefined {
    return this.#options.port;
  }

  get isOnLoopback(): boolean {
    const { listeners } = this.machine.program.host.network;
    const listens = (onLoopback: boolean): boolean =>
      listeners.find(({ port, address }) => port === this.port && isLoopback(address) === onLoopback) !== undefined;
    return listens(true) && !listens(false);
  }

  get #isOver(): boolean {
    return !this.machine.startsAtNextBoot;
  }

  /** Whether the program still waits for the thread pool at its start, for example to read its configuration. */
  get #isAtFirstWork(): boolean {
    const ageMs = this.#context.simulation.nowMs - (this.#starts.at(-1)?.atMs ?? 0);
    return this.machine.program.pendingWorkCount > 0 && ageMs < FIRST_WORK_MS_MAX;
  }

  readonly kill = (signal = 'SIGTERM'): void => {
    this.#signalled = this.machine.program;
    this.#endingSignal = ENDING_SIGNALS.find((each) => each === signal) ?? this.#endingSignal;
    sendSignal(this.#signalled, signal as NodeJS.Signals);
    this.#context.recordManualFault(`kill "${this.machine.name}" with ${signal}`);
  };

  /** Injects a graceful stop, or a kill if `graceMs` is 0. The program starts again `downMs` after its exit. */
  stop(graceMs: number, downMs: number): void {
    const { program } = this.machine;
    if (!program.isAlive || this.#stop?.program === program) return;
    this.#stop = { program, downMs };
    if (graceMs > 0) sendSignal(program, 'SIGTERM');
    this.#context.simulation.after(graceMs, () => sendSignal(program, 'SIGKILL'));
  }

  /** Lets the program exit if it has nothing left to wait for, or the test has killed it. Call it when the event loop is idle. */
  exitIfDone(): void {
    const { program } = this.machine;
    if (program !== this.#started || !program.isAlive) return;
    const start = this.#starts.at(-1);
    // An `async function main()` can throw after its file has been evaluated.
    if (start !== undefined && this.#evaluated === program && !this.#isAtFirstWork) start.hasLoaded = true;
    if (!program.isKeptAlive) return exitIfDone(program, () => this.#evaluated === program);
    if (this.#endingSignal === undefined || this.#signalled === program || !this.isReady) return;
    if (this.#exit === null) {
      if (this.#options.restart === true) this.#endingSignal = undefined;
      return;
    }
    // A fault restarted the program while the test was waiting for its exit, so send the signal again.
    this.#signalled = program;
    sendSignal(program, this.#endingSignal);
  }

  #start(program: Program): void {
    this.#started = program;
    const { simulation } = this.#context;
    const start: Start = { atMs: simulation.nowMs, endedAtMs: null, hasLoaded: false };
    this.#starts.push(start);
    program.onEnd(() => {
      start.endedAtMs = simulation.nowMs;
    });
    loadEntry(program, program.file as ProgramFile).then(
      () => {
        this.#evaluated = program;
      },
      (error: unknown) => {
        this.#evaluated = program;
        program.call(() => handleUncaught(program, error));
      },
    );
  }

  #onExit(code: number, error: unknown): void {
    const { name, program } = this.machine;
    if (this.#stop?.program === program) return this.#restartAfterStop(this.#stop.downMs);
    this.#endingSignal = undefined;
    const isSignalled = this.#signalled === program && code > SIGNAL_EXIT_BASE;
    const failure = (code === 0 && error === undefined) || isSignalled ? null : exitError(name, code, error);
    const exit = this.#exit;
    this.#context.asTest(() => (failure === null ? exit?.resolve() : exit?.reject(failure)));
    if (this.#options.restart !== true) {
      this.#failure = failure;
      return;
    }
    this.#exit = null;
    const start = this.#starts.at(-1);
    if (start !== undefined && exit === null) start.error ??= error;
    const isExpectedFailure = exit !== null && failure !== null;
    if (start !== undefined && (isExpectedFailure || (code === 0 && error === undefined))) start.hasLoaded = true;
    this.machine.restartAfter(RESTART_DELAY_MS);
  }

  /**
   * Schedules the restart on the simulation's clock. A paused machine's own timer would start only after the pause, and
   * outlast the faults.
   */
  #restartAfterStop(downMs: number): void {
    const { machine } = this;
    const { program } = machine;
    machine.startsAtNextBoot = true;
    this.#context.simulation.after(downMs, () => {
      if (machine.program === program) machine.restartAfter(0);
    });
  }
}

function toProgramFile(
  file: string | URL,
  { env = {}, args = [], cwd: directory = '.', preload = [] }: StartOptions,
): ProgramFile {
  if (typeof file !== 'string' && !(file instanceof URL))
    throw new InvalidArgumentError(
      `start() needs a path or file URL: got ${describe(file)}. For a function, use run()`,
    );
  if (typeof directory !== 'string' && !(directory instanceof URL))
    throw new InvalidArgumentError(`cwd must be a path or file URL: got ${describe(directory)}`);
  const cwd = toPath(directory, '.');
  if (statSync(cwd, { throwIfNoEntry: false })?.isDirectory() !== true)
    throw new InvalidArgumentError(`cwd must be a directory: got "${cwd}"`);
  const path = toPath(file, cwd);
  if (outsidePrograms(() => statSync(path, { throwIfNoEntry: false }))?.isFile() !== true)
    throw new InvalidArgumentError(`start() needs the program's entry file, but "${path}" is not a file`);
  const variables = Object.entries(env).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, String(value)]],
  );
  return { path, cwd, preload: preload.map(String), args: args.map(String), env: Object.fromEntries(variables) };
}

function toPath(location: string | URL, base: string): string {
  return resolve(base, String(location).startsWith('file:') ? fileURLToPath(location) : String(location));
}
