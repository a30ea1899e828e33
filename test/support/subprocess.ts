import assert from 'node:assert/strict';
import { type ChildProcess, type ForkOptions, fork, type SpawnOptions, spawn } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { suspend } from './suspend.ts';
import { PATIENCE_MS, until } from './until.ts';

/** One run of a process, from its start to its exit. */
interface Run {
  readonly child: ChildProcess;
  readonly options: SpawnOptions;
  readonly output: Record<Stream, string>;
  readonly ended: Promise<number | null>;
}

type Stream = 'stdout' | 'stderr';

/** Passes stderr through, for a server whose later errors would otherwise go unreported. */
export const SHOW_STDERR: SpawnOptions = { stdio: ['ignore', 'pipe', 'inherit'] };

/** Runs whose output streams are still open. */
const openRuns = new Set<Run>();

process.on('exit', () => {
  for (const run of openRuns) killRun(run);
});

/**
 * A member or another server that a test or a benchmark runs. It can start again after it has exited, and is killed
 * when this process exits, unless by a signal. Its properties describe the latest run.
 */
export class Subprocess implements AsyncDisposable {
  readonly name: string;
  #run: Run | null = null;

  constructor(name: string) {
    this.name = name;
  }

  /** Starts a program. With `detached`, it leads a process group, and `kill` ends the whole group. */
  spawn(file: string, words: readonly string[], options: SpawnOptions = {}): this {
    return this.#start(() => spawn(file, words, { stdio: ['ignore', 'pipe', 'pipe'], ...options }), options);
  }

  /** Starts a Node module with an IPC channel. */
  fork(module: string, words: readonly string[], options: ForkOptions = {}): this {
    return this.#start(() => fork(module, words, { stdio: ['ignore', 'ignore', 'pipe', 'ipc'], ...options }), options);
  }

  #start(createChild: () => ChildProcess, options: SpawnOptions): this {
    assert(!this.isRunning, `${this.name} must exit before it starts again`);
    const child = createChild();
    const { promise: ended, resolve } = Promise.withResolvers<number | null>();
    const run = { child, options, output: { stdout: '', stderr: '' }, ended };
    for (const stream of ['stdout', 'stderr'] as const) {
      child[stream]?.setEncoding('utf8').on('data', (text: string) => {
        run.output[stream] += text;
      });
    }
    openRuns.add(run);
    child.once('close', (code) => {
      openRuns.delete(run);
      resolve(code);
    });
    this.#run = run;
    return this;
  }

  get child(): ChildProcess {
    assert(this.#run !== null, `${this.name} has not been started`);
    return this.#run.child;
  }

  get pid(): number {
    return this.child.pid ?? assert.fail(`${this.name} could not be started`);
  }

  get isRunning(): boolean {
    return this.#run !== null && this.child.exitCode === null && this.child.signalCode === null;
  }

  /** Resolves once the process has exited and its output is complete: with the exit code, or null after a signal. */
  get ended(): Promise<number | null> {
    return this.#run?.ended ?? Promise.resolve(null);
  }

  get stdout(): string {
    return this.#run?.output.stdout ?? '';
  }

  /** The output on stderr so far. */
  get complaints(): string {
    return this.#run?.output.stderr ?? '';
  }

  /** Waits for the next IPC message. A member sends its first when it serves clients. Rejects if none comes. */
  async ready(): Promise<void> {
    const failed = this.ended.then((code) => {
      throw new Error(`${this.name} ended with code ${code} before it served: ${this.complaints}`);
    });
    const overdue = sleep(PATIENCE_MS, undefined, { ref: false }).then(() => {
      throw new Error(`${this.name} has not become ready: ${this.complaints}`);
    });
    await Promise.race([new Promise((resolve) => this.child.once('message', resolve)), failed, overdue]);
  }

  /** Waits for work that needs the process. If the work fails or the process ends, rejects with the output. */
  async during<T>(work: Promise<T>): Promise<T> {
    const failed = this.ended.then((code) => Promise.reject(new Error(`${this.name} ended with code ${code}`)));
    try {
      return await Promise.race([work, failed]);
    } catch (cause) {
      throw new Error(`${cause}; it has printed:\n${this.#allOutput}`, { cause });
    }
  }

  /** Waits for the first matching line on stdout. */
  line(pattern: RegExp): Promise<string> {
    return this.#untilOutput(pattern, () => this.#findLine(this.stdout, pattern));
  }

  /** Waits for the first matching line on stderr. */
  complaint(pattern: RegExp): Promise<string> {
    return this.#untilOutput(pattern, () => this.#findLine(this.complaints, pattern));
  }

  /** Waits until stdout as a whole matches, and returns the match. */
  printed(pattern: RegExp): Promise<string> {
    return this.#untilOutput(pattern, () => pattern.exec(this.stdout)?.[0]);
  }

  /** Does nothing unless the process is running. */
  signal(signal: NodeJS.Signals): void {
    this.#run?.child.kill(signal);
  }

  /** Resolves once every thread of the process has stopped. Does nothing unless the process is running. */
  async pause(): Promise<void> {
    try {
      if (this.isRunning) await suspend(this.pid);
    } catch (error) {
      if (this.isRunning) throw error;
    }
  }

  resume(): void {
    this.signal('SIGCONT');
  }

  /** Sends a signal, and waits for the exit code. Kills the process if it is still running after `graceMs`. */
  async end(signal: NodeJS.Signals, graceMs?: number): Promise<number | null> {
    this.signal(signal);
    const timer = graceMs === undefined ? undefined : setTimeout(() => void this.kill(), graceMs);
    return await this.ended.finally(() => clearTimeout(timer));
  }

  /** Shuts the process down gracefully. */
  stop(): Promise<number | null> {
    return this.end('SIGTERM');
  }

  /** Ends the process like a crash, with SIGKILL or its `killSignal` option. */
  async kill(): Promise<void> {
    if (this.#run !== null) killRun(this.#run);
    await this.ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }

  get #allOutput(): string {
    return `${this.stdout}\n${this.complaints}`;
  }

  get #mayPrint(): boolean {
    return this.#run !== null && openRuns.has(this.#run);
  }

  #findLine(output: string, pattern: RegExp): string | undefined {
    const lines = output.split(/\r?\n/);
    if (this.#mayPrint || lines.at(-1) === '') lines.pop(); // not a complete line
    return lines.find((line) => pattern.test(line));
  }

  /** Rejects as soon as the output is complete without a match. */
  #untilOutput(pattern: RegExp, find: () => string | undefined): Promise<string> {
    const missing = (): string => `${this.name} has printed nothing like ${pattern}:\n${this.#allOutput}`;
    return until(() => {
      const found = find();
      if (found === undefined && !this.#mayPrint) throw new Error(`the process has ended, and ${missing()}`);
      return found;
    }, missing);
  }
}

function killRun({ child, options: { detached, killSignal = 'SIGKILL' } }: Run): void {
  if (detached) signalGroup(child, killSignal);
  else child.kill(killSignal);
}

/** Signals the process group of a `detached` child. The group may outlive the child. */
export function signalGroup({ pid }: ChildProcess, signal: NodeJS.Signals | number): void {
  try {
    if (pid !== undefined) process.kill(-pid, signal);
  } catch {
    // The group is empty.
  }
}
