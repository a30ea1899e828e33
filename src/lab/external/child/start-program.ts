import { unguarded } from '../../../kernel/determinism/guard.ts';
import { type Program, ProgramError } from '../program.ts';
import { parseReplyLine } from '../reply.ts';
import { Instance } from './instance.ts';
import { RepetitionCheck } from './repetition.ts';
import { StepCache } from './step-cache.ts';

const STEP_TIMEOUT_MS = 10_000;

/** Makes common interpreters flush each line, use UTF-8, and order their hash tables the same way in every run. */
const REPRODUCIBLE = { PYTHONUNBUFFERED: '1', PYTHONUTF8: '1', PYTHONHASHSEED: '0', PERL_HASH_SEED: '0' };
/** Another fixed seed reveals a dependence on the order of a Python set, with the same verdict in every run. */
const SECOND_INSTANCE = { PYTHONHASHSEED: '1' };

export interface ProgramOptions {
  /** Default: the current directory. */
  readonly cwd?: string | undefined;
  /** Variables added to the inherited environment. A value of undefined removes one. */
  readonly env?: Readonly<Record<string, string | undefined>> | undefined;
  /** The wall-clock limit for one step. The first step after a start gets three times as long. Default: 10000. */
  readonly stepTimeoutMs?: number | undefined;
  /** Receives the program's stderr in pieces, during calls, and at most 64 KiB per call. Default: it is dropped. */
  readonly onStderr?: ((text: string) => void) | undefined;
  /**
   * Variables added to the environment of the second instance, which repeats a sample of the steps.
   * @internal
   */
  readonly secondEnv?: Readonly<Record<string, string>>;
  /**
   * Whether to repeat every restart of a node, even a cached one, to find state that survives a crash.
   * @internal
   */
  readonly checksRestarts?: boolean;
  /**
   * A line at which the program resets itself, and prints an empty line. Default: a reset takes a new process.
   * @internal
   */
  readonly restartLine?: string | undefined;
}

export interface RunningProgram extends Program, Disposable {
  /** The number of events sent to the program, without cached steps and repetitions. */
  readonly calls: number;
  /**
   * Forgets all events so far, as if the program had just been started.
   * @internal
   */
  restart(): void;
}

/**
 * Runs a program as a child process, from the first call until it is disposed. After a failure, the next call starts it
 * again. Results are cached, including failures, so the same event never waits twice for a program that hangs.
 * @param command  a string runs through the shell, and a list is a program with its arguments
 */
export function startProgram(command: string | readonly string[], options: ProgramOptions = {}): RunningProgram {
  return new ChildProgram(command, options);
}

/**
 * Runs one instance of a program, until this process ends. Every event reaches it: no step is cached or repeated, so
 * hidden state and randomness go unnoticed.
 */
export function startUncheckedProgram(command: string | readonly string[], options: ProgramOptions): Program {
  const instance = createInstance(command, options);
  return { call: (line) => instance.ask(line) };
}

function createInstance(command: string | readonly string[], options: ProgramOptions): Instance {
  const { cwd = process.cwd(), stepTimeoutMs = STEP_TIMEOUT_MS, onStderr = ignore, restartLine } = options;
  if (!(stepTimeoutMs > 0)) throw new RangeError(`stepTimeoutMs must be positive: got ${stepTimeoutMs}`);
  const env = { ...process.env, ...REPRODUCIBLE, ...options.env };
  return new Instance({ command, cwd, env }, stepTimeoutMs, onStderr, restartLine);
}

class ChildProgram implements RunningProgram {
  calls = 0;
  readonly #first: Instance;
  readonly #second: Instance;
  readonly #checksRestarts: boolean;
  #repetition: RepetitionCheck;
  #cache = new StepCache();
  /** The events since the last repeated step. An extra line that looks like a reply may have displaced their replies. */
  #unconfirmed: string[] = [];
  #isDisposed = false;

  constructor(command: string | readonly string[], options: ProgramOptions) {
    this.#first = createInstance(command, options);
    const secondEnv = { ...options.env, ...SECOND_INSTANCE, ...options.secondEnv };
    this.#second = createInstance(command, { ...options, env: secondEnv, onStderr: ignore });
    this.#checksRestarts = options.checksRestarts ?? false;
    this.#repetition = new RepetitionCheck(this.#first, this.#second, this.#checksRestarts);
  }

  restart(): void {
    this.#first.restart();
    this.#second.restart();
    this.#repetition = new RepetitionCheck(this.#first, this.#second, this.#checksRestarts);
    this.#cache = new StepCache();
    this.#unconfirmed = [];
  }

  call(line: string): string {
    let result = this.#cache.get(line);
    if (result === undefined) {
      result = unguarded(() => this.#execute(line));
      this.#cache.set(line, result);
    } else if (typeof result === 'string' && !this.#isDisposed) {
      this.#repetition.onCached(line, result);
    }
    if (typeof result !== 'string') throw result;
    return result;
  }

  #execute(line: string): string | ProgramError {
    if (this.#isDisposed) throw new Error('the program was called after it was disposed');
    this.calls += 1;
    try {
      const reply = this.#first.ask(line);
      // A traceback may contain addresses, so an error is not repeated.
      if (typeof parseReplyLine(reply).reply['error'] === 'string') return reply;
      if (this.#repetition.sample({ line, reply })) this.#unconfirmed = [];
      else this.#unconfirmed.push(line);
      return reply;
    } catch (error) {
      if (!(error instanceof ProgramError)) throw error;
      this.#first.stop();
      const unconfirmed = this.#unconfirmed.splice(0);
      if (error.code === 'garbage') for (const earlier of unconfirmed) this.#cache.delete(earlier);
      return error;
    }
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    unguarded(() => {
      this.#first.stop();
      this.#second.stop();
    });
  }
}

function ignore(): void {}
