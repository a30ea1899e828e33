import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { until } from '../support/until.ts';
import { ROOT } from '../support/paths.ts';

/** Runs a program until it is ended, and keeps what it has printed so far. */
export class Program {
  static readonly #all = new Set<Program>();
  readonly #child: ChildProcess;
  readonly #lines: string[] = [];
  #complaints = '';
  /** Resolves when it has ended, and all that it printed is here. */
  readonly ended: Promise<number | null>;
  #hasEnded = false;

  constructor(program: string, typed: readonly string[], cwd = ROOT) {
    // It has a group of its own, so that whatever it starts can be ended with it when a test fails.
    const child = spawn(program, typed, { cwd, stdio: ['ignore', 'pipe', 'pipe'], detached: true });
    Program.#all.add(this);
    createInterface({ input: child.stdout }).on('line', (line) => this.#lines.push(line));
    child.stderr.on('data', (chunk) => {
      this.#complaints += chunk;
    });
    this.#child = child;
    this.ended = new Promise((resolve) => {
      child.once('close', (code) => {
        this.#hasEnded = true;
        resolve(code);
      });
    });
  }

  static async killAll(): Promise<void> {
    for (const program of Program.#all) await program.kill();
  }

  get pid(): number | undefined {
    return this.#child.pid;
  }

  /** Holds what it has written to stderr so far. */
  get complaints(): string {
    return this.#complaints;
  }

  /** Waits for what needs the program; fails as soon as that has ended, and tells what it has printed. */
  async during<T>(work: Promise<T>): Promise<T> {
    const ended = this.ended.then((code) => Promise.reject(new Error(`the program ended with code ${code}`)));
    try {
      return await Promise.race([work, ended]);
    } catch (cause) {
      throw new Error(`${cause}; it has printed:\n${this.#printed}`, { cause });
    }
  }

  /** Resolves with the first line that matches; fails as soon as none can come any more. */
  line(pattern: RegExp): Promise<string> {
    const missing = () => `there is no line like ${pattern} in:\n${this.#printed}`;
    return until(() => {
      const found = this.#lines.find((candidate) => pattern.test(candidate));
      if (found === undefined && this.#hasEnded) throw new Error(`the program has ended, and ${missing()}`);
      return found;
    }, missing);
  }

  get #printed(): string {
    return `${this.#lines.join('\n')}\n${this.#complaints}`;
  }

  /** Reads the process id of a member from what was printed. */
  async pidOf(name: string): Promise<number> {
    const [, pid] = /\bpid (\d+)/.exec(await this.line(new RegExp(`^${name}: .*\\bpid \\d+`))) ?? [];
    return Number(pid);
  }

  /** Tells everything in the foreground, as Ctrl-C does. */
  interrupt(): Promise<number | null> {
    process.kill(-(this.#child.pid ?? 0), 'SIGINT');
    return this.ended;
  }

  async kill(): Promise<void> {
    try {
      process.kill(-(this.#child.pid ?? 0), 'SIGKILL');
    } catch {
      // gone already
    }
    await this.ended;
  }

  end(signal: NodeJS.Signals): Promise<number | null> {
    this.#child.kill(signal);
    return this.ended;
  }
}
