import { closeSync, constants, existsSync, openSync, writeSync } from 'node:fs';
import { errorMessage } from '../../../kernel/realms.ts';
import { END_MARKER, type Ending, type Response, STATUS, STDERR_PER_STEP_MAX, type StartRequest } from './messages.ts';
import { type ProcessGroup, spawnGroup } from './process-group.ts';

/** How many characters of stderr are passed on per step, and how many an error message shows. */
const STDERR_FORWARDED_MAX = 64 * 1024;
const STDERR_TAIL_MAX = 2_000;
/** How long the pipes may stay open after the program has ended. A process that left the group can hold them. */
const CLOSE_WAIT_MS = 1_000;
const WATCH_INTERVAL_MS = 50;

/** A child process, with a watchdog that kills it if a step takes too long or floods stderr. */
export class Child {
  readonly #status: Int32Array;
  /** A non-blocking write end of stdout, for `END_MARKER`. Null without named pipes. */
  readonly #marker: number | null;
  readonly #group: ProcessGroup | null = null;
  readonly #stdout: AsyncIterator<Uint8Array> | undefined;
  readonly #ended = Promise.withResolvers<Ending>();
  readonly #watchdog = setInterval(() => this.#watch(), WATCH_INTERVAL_MS);
  /** The reason for which the watchdog killed the child. */
  #verdict: Ending | null = null;
  /** The step that the watchdog saw last, and how long it has watched it. */
  #watched = { step: 0, ms: 0, stderrLength: 0 };
  #stderr = '';
  #stderrTail = '';

  constructor({ launch, status, pipes }: StartRequest) {
    this.#status = status;
    this.#marker = pipes && openSync(pipes.stdout, constants.O_WRONLY | constants.O_NONBLOCK);
    const onError = (error: unknown): void => {
      const reason = errorMessage(error).replace(/^spawn .* ENOENT$/s, 'no such program');
      this.#end({ type: 'spawn', reason: existsSync(launch.cwd) ? reason : `there is no directory ${launch.cwd}` });
    };
    const ends = pipes && {
      stdin: openSync(pipes.stdin, constants.O_RDONLY),
      stdout: openSync(pipes.stdout, constants.O_WRONLY),
    };
    try {
      this.#group = spawnGroup(launch, ends);
    } catch (error) {
      onError(error);
      return;
    } finally {
      for (const end of Object.values(ends ?? {})) closeSync(end);
    }
    const { leader, kill } = this.#group;
    this.#stdout = leader.stdout?.on('readable', () => {})[Symbol.asyncIterator]();
    leader.on('error', onError);
    leader.stdin?.on('error', () => {}); // the exit or the timeout is reported instead
    leader.stderr?.setEncoding('utf8').on('data', (text: string) => this.#onStderr(text));
    leader.on('exit', () => {
      kill();
      const timer = setTimeout(() => {
        for (const stream of leader.stdio) stream?.destroy();
      }, CLOSE_WAIT_MS);
      leader.on('close', () => clearTimeout(timer));
    });
    leader.on('close', (code, signal) => this.#end(this.#verdict ?? { type: 'exit', code, signal }));
  }

  write(text: string | null): void {
    if (text === null) this.#group?.leader.stdin?.end();
    else this.#group?.leader.stdin?.write(text);
  }

  async read(): Promise<Response> {
    const next = await this.#stdout?.next().catch(() => undefined);
    if (next !== undefined && next.done !== true) return { stdout: next.value };
    await this.#ended.promise;
    return {};
  }

  takeStderr(): string {
    const stderr = this.#stderr;
    this.#stderr = '';
    Atomics.store(this.#status, STATUS.hasStderr, 0);
    return stderr;
  }

  /** Kills the child, and waits until it has ended. */
  async stop(): Promise<Response> {
    this.#group?.kill();
    this.#group?.leader.stdout?.destroy();
    const ending = await this.#ended.promise;
    clearInterval(this.#watchdog);
    if (this.#marker !== null) closeSync(this.#marker);
    return { stderr: this.takeStderr(), end: { ending, stderrTail: this.#stderrTail } };
  }

  /** Counts intervals instead of reading a clock, so that a suspended machine does not look like a hung program. */
  #watch(): void {
    if (Atomics.load(this.#status, STATUS.hasEnded) === 1) this.#wakeReader();
    const watched = this.#currentStep();
    if (watched.step % 2 !== 0 && watched.ms >= Atomics.load(this.#status, STATUS.timeoutMs)) this.#kill('timeout');
    watched.ms += WATCH_INTERVAL_MS;
  }

  #currentStep(): { readonly step: number; ms: number; stderrLength: number } {
    const step = Atomics.load(this.#status, STATUS.step);
    if (step !== this.#watched.step) this.#watched = { step, ms: 0, stderrLength: 0 };
    return this.#watched;
  }

  #onStderr(text: string): void {
    const tail = this.#stderrTail + text;
    // Go names the cause of a crash first, and follows it with pages of stack traces.
    const crash = tail.search(/^fatal error: /m);
    this.#stderrTail = crash === -1 ? tail.slice(-STDERR_TAIL_MAX) : tail.slice(crash, crash + STDERR_TAIL_MAX);
    const space = STDERR_FORWARDED_MAX - this.#stderr.length;
    if (space >= 0) this.#stderr += text.length > space ? `${text.slice(0, space)}…\n` : text;
    Atomics.store(this.#status, STATUS.hasStderr, 1);
    const watched = this.#currentStep();
    watched.stderrLength += text.length;
    if (watched.stderrLength > STDERR_PER_STEP_MAX) this.#kill('flood');
  }

  #kill(type: 'timeout' | 'flood'): void {
    this.#verdict ??= { type };
    this.#group?.kill();
  }

  #end(ending: Ending): void {
    if (Atomics.exchange(this.#status, STATUS.hasEnded, 1) === 1) return;
    this.#wakeReader();
    this.#ended.resolve(ending);
  }

  /** The reader cannot wait for the end of the pipe, because a process that left the group may still hold it. */
  #wakeReader(): void {
    try {
      if (this.#marker !== null) writeSync(this.#marker, END_MARKER);
    } catch {
      // The pipe is full. The watchdog tries again.
    }
  }
}
