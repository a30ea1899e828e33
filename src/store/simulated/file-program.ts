/** The life cycle of a program that starts from a file: readiness, signals, exits and restarts. */
import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { NodeId } from '../../kernel/address.ts';
import { loadEntry } from '../../runtimes/programs/modules/loader.ts';
import { exitIfDone, handleUncaught, SIGNAL_EXIT_BASE, sendSignal } from '../../runtimes/programs/process.ts';
import { outsidePrograms, type Program, type ProgramFile } from '../../runtimes/programs/program.ts';
import { describe } from '../client/kv/bytes.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { type OptionNames, warnOfUnknownOptions } from '../client/kv/options/unknown-options.ts';
import { exitError, ProgramMachine, type RunContext } from './program-machine.ts';
import type { SimulatedProgram, StartOptions } from './types.ts';

const START_OPTIONS: OptionNames<StartOptions> = { env: true, args: true, port: true, restart: true };
const RESTART_DELAY_MS = 1_000;
const PORT_MAX = 65_535;

export class FileProgram implements SimulatedProgram {
  readonly machine: ProgramMachine;
  readonly #context: RunContext;
  readonly #options: StartOptions;
  #exit: PromiseWithResolvers<void> | null = null;
  /** Why the program has ended for good, or null if it has not or if it succeeded. */
  #failure: Error | null = null;
  /** The program that has finished its first turn, and the one whose entry file is evaluated. They lag after a reboot. */
  #started: Program | null = null;
  #evaluated: Program | null = null;
  #signalled: Program | null = null;

  constructor(name: NodeId, file: string | URL, options: StartOptions, context: RunContext) {
    warnOfUnknownOptions('start', options, START_OPTIONS);
    const { port } = options;
    if (port !== undefined && !(Number.isInteger(port) && port > 0 && port <= PORT_MAX))
      throw new InvalidArgumentError(`port must be a number from 1 to ${PORT_MAX}: got ${describe(port)}`);
    this.#context = context;
    this.#options = options;
    this.machine = new ProgramMachine(name, () => context, {
      file: toProgramFile(file, options),
      start: (program) => this.#start(program),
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

  /** The failure of a program whose `exited` the test has not asked for. */
  get unhandledFailure(): Error | null {
    return this.#exit === null ? this.#failure : null;
  }

  /** Whether the program listens on its port, or has ended for good. Without a port, whether it has ever started. */
  get isReady(): boolean {
    const { program } = this.machine;
    const { port } = this.#options;
    if (this.#isOver) return true;
    if (port === undefined) return this.#started !== null;
    return program.isAlive && program.host.network.listeners.find((each) => each.port === port) !== undefined;
  }

  get port(): number | undefined {
    return this.#options.port;
  }

  get #isOver(): boolean {
    return !this.machine.startsAtNextBoot;
  }

  readonly kill = (signal = 'SIGTERM'): void => {
    this.#signalled = this.machine.program;
    sendSignal(this.#signalled, signal as NodeJS.Signals);
  };

  /** Lets the program exit if it has nothing left to wait for. Call it when the event loop is idle. */
  exitIfDone(): void {
    const { program } = this.machine;
    if (program === this.#started && program.isAlive && !program.isKeptAlive)
      exitIfDone(program, () => this.#evaluated === program);
  }

  #start(program: Program): void {
    this.#started = program;
    loadEntry(program, (program.file as ProgramFile).path).then(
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
    const { simulation, loop } = this.#context;
    const isSignalled = this.#signalled === program && code > SIGNAL_EXIT_BASE;
    const failure = (code === 0 && error === undefined) || isSignalled ? null : exitError(name, code, error);
    const exit = this.#exit;
    this.#context.asTest(() => (failure === null ? exit?.resolve() : exit?.reject(failure)));
    if (this.#options.restart !== true) {
      this.#failure = failure;
      return;
    }
    this.#exit = null;
    this.machine.startsAtNextBoot = true;
    // A machine runs one program per boot, so the supervisor reboots it. A crash before then has the same effect.
    const reboot = (): void => {
      if (this.machine.program !== program || !simulation.isUp(name)) return;
      simulation.crash(name);
      simulation.restart(name);
    };
    program.host.setTimer(RESTART_DELAY_MS, () => loop.enqueue(reboot));
  }
}

function toProgramFile(file: string | URL, { env = {}, args = [] }: StartOptions): ProgramFile {
  if (typeof file !== 'string' && !(file instanceof URL))
    throw new InvalidArgumentError(
      `start() needs a path or file URL: got ${describe(file)}. For a function, use run()`,
    );
  const path = String(file).startsWith('file:') ? fileURLToPath(file) : resolve(String(file));
  if (outsidePrograms(() => statSync(path, { throwIfNoEntry: false }))?.isFile() !== true)
    throw new InvalidArgumentError(`start() needs the program's entry file, but "${path}" is not a file`);
  const variables = Object.entries(env).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, String(value)]],
  );
  return { path, args: args.map(String), env: Object.fromEntries(variables) };
}
