/**
 * An ordinary Node program on a simulated machine, from its start until it exits or the machine crashes.
 *
 * All programs share the test's realm. An `AsyncLocalStorage` names the program whose code is running, and the replaced
 * functions of Node (see `platform.ts`) act for that program. Outside a program they are the real ones.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Random } from '../../kernel/random.ts';
import { refusal } from './call-site.ts';
import type { EventLoop } from './event-loop.ts';
import type { NetworkStack } from './network/stack.ts';

/** A simulated machine between a boot and the next crash. Its faults apply to everything here. */
export interface ProgramHost {
  /** The machine's name, which is also its host name. */
  readonly name: string;
  readonly network: NetworkStack;
  /** The machine's monotonic clock, in milliseconds. */
  now(): number;
  /** The machine's wall clock, in milliseconds since 1970. */
  dateMs(): number;
  /**
   * Returns a function that cancels the timer. The callback runs inside the simulator, so it must pass the program's
   * code to `Program.enqueue`.
   */
  setTimer(delayMs: number, callback: () => void): () => void;
}

/** The entry file, arguments and environment of a program that starts from a file. */
export interface ProgramFile {
  /** Absolute path of the entry file. */
  readonly path: string;
  readonly args: readonly string[];
  /** Absolute path of the working directory. */
  readonly cwd: string;
  /** Modules to load before the entry file, after those in `NODE_OPTIONS`. */
  readonly preload: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/** Random delays and failures that are injected into a program's calls. */
export interface CallFaults {
  /** Returns a random duration for a small operation on the thread pool. */
  workMs(): number;
  /** Decides at random whether a DNS lookup fails temporarily. */
  failsLookup(): boolean;
}

export interface ProgramOptions {
  readonly faults: CallFaults;
  /** Maps additional host names to machine names. */
  readonly aliases: Readonly<Record<string, string>>;
  readonly host: ProgramHost;
  readonly loop: EventLoop;
  readonly random: Random;
  readonly pid: number;
  /**
   * The entry file and its arguments. Null for a program that starts from a function, and so shares modules and
   * `process` with the test.
   */
  readonly file: ProgramFile | null;
  /** The test's own program, if this one shares its `process` and so its listeners for uncaught errors. */
  readonly parent?: Program | undefined;
  /** Whether output also goes to the real standard output and error. */
  readonly echoes: boolean;
  readonly onOutput: (stream: 'stdout' | 'stderr', text: string) => void;
  readonly beforeCallback: (program: Program) => void;
  readonly beforeEnd: () => void;
  readonly onUncaughtError: (program: Program, error: unknown) => void;
  /** Called when the program ends by itself. `error` is its uncaught error, if it had one. */
  readonly onExit: (code: number, error?: unknown) => void;
}

const running = new AsyncLocalStorage<Program | undefined>();

/** Returns the program whose code is running, which may have ended. */
export function currentProgram(): Program | undefined {
  return running.getStore();
}

/** Runs code with Node's real functions. Whatever it starts belongs to no program. */
export function outsidePrograms<R>(code: () => R): R {
  return running.run(undefined, code);
}

/** Returns a getter of state that each program has for itself. The state is created at first use. */
export function perProgram<T>(create: (program: Program) => T): (program: Program) => T {
  const states = new WeakMap<Program, T>();
  return (program) => {
    if (!states.has(program)) states.set(program, create(program));
    return states.get(program) as T;
  };
}

export class Program {
  readonly aliases: ProgramOptions['aliases'];
  readonly faults: CallFaults;
  readonly host: ProgramHost;
  readonly loop: EventLoop;
  /** The source of the program's `Math.random` and `node:crypto`. */
  readonly random: Random;
  readonly pid: number;
  readonly file: ProgramFile | null;
  readonly parent: Program | undefined;
  readonly echoes: boolean;
  /** The reading of `host.now()` at the program's start. */
  readonly startedAtMs: number;
  /** The reading of `host.dateMs()` at the program's start. */
  readonly timeOriginMs: number;
  /** False once the program has exited, its machine has crashed or the run is over. Its code must then have no effect. */
  isAlive = true;
  /** Number of thread-pool operations whose virtual duration has not yet passed. */
  pendingWorkCount = 0;
  readonly #options: ProgramOptions;
  readonly #endListeners = new Set<() => void>();
  #keepAliveCount = 0;

  constructor(options: ProgramOptions) {
    this.#options = options;
    this.host = options.host;
    this.loop = options.loop;
    this.random = options.random;
    this.pid = options.pid;
    this.file = options.file;
    this.parent = options.parent;
    this.echoes = options.echoes;
    this.startedAtMs = options.host.now();
    this.timeOriginMs = options.host.dateMs();
    this.faults = options.faults;
    this.aliases = options.aliases;
  }

  /** Whether something keeps the program from exiting: see `keepAlive`. */
  get isKeptAlive(): boolean {
    return this.#keepAliveCount > 0;
  }

  /** Runs code as this program, now. */
  run<R>(code: () => R): R {
    return running.run(this, code);
  }

  /** Runs code as this program, now, unless it has ended. An exception is the program's uncaught error. */
  call(callback: () => void): void {
    if (!this.isAlive) return;
    this.#options.beforeCallback(this);
    this.run(() => {
      try {
        callback();
      } catch (error) {
        if (this.isAlive) this.#options.onUncaughtError(this, error);
      }
    });
  }

  /**
   * Runs the callback in its own event-loop turn, at the current virtual time, after the turns queued earlier. Bind the
   * callback with `AsyncResource.bind` if the program's own `AsyncLocalStorage` must reach it.
   */
  enqueue(callback: () => void): void {
    this.loop.enqueue(() => this.call(callback));
  }

  /** Like `enqueue`, after a delay on the machine's clock. The program does not exit by itself before that. */
  enqueueAfter(delayMs: number, callback: () => void): void {
    const release = this.keepAlive();
    this.host.setTimer(delayMs, () => {
      release();
      this.enqueue(callback);
    });
  }

  /** Keeps the program from exiting, as a referenced handle does, until the returned function is first called. */
  keepAlive(): () => void {
    let isReleased = false;
    this.#keepAliveCount += 1;
    return () => {
      if (!isReleased) this.#keepAliveCount -= 1;
      isReleased = true;
    };
  }

  /** Calls `listener` when the program ends, for whatever reason. Returns a function that removes it. */
  onEnd(listener: () => void): () => void {
    this.#endListeners.add(listener);
    return () => void this.#endListeners.delete(listener);
  }

  /** Adds text to the machine's output. */
  print(stream: 'stdout' | 'stderr', text: string): void {
    if (this.isAlive) this.#options.onOutput(stream, text);
  }

  /** Ends the program, and reports its exit. The machine stays up. */
  exit(code: number, error?: unknown): void {
    if (!this.isAlive) return;
    this.end();
    this.#options.onExit(code, error);
  }

  /** Ends the program without a report, as a crash of its machine does. */
  end(): void {
    this.#options.beforeEnd();
    this.isAlive = false;
    for (const listener of this.#endListeners) listener();
    this.#endListeners.clear();
  }

  /**
   * Fails the run because the program has called something that depends on the real world. The run fails even if the
   * program catches the error.
   * @param name  what was called, such as `child_process.spawn`
   * @param advice  what to do instead
   */
  refuse(name: string, advice: string): never {
    const error = refusal(this.host.name, name, advice);
    if (this.isAlive) this.loop.fail(error);
    throw error;
  }
}
