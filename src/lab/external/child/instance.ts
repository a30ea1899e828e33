import { isUtf8 } from 'node:buffer';
import { assert } from '../../../kernel/assert.ts';
import { printableLines } from '../../../kernel/text/printable.ts';
import { excerpt, LOG_TO_STDERR, ProgramError } from '../program.ts';
import { parseReplyLine } from '../reply.ts';
import { type Channel, openChannel } from './channel.ts';
import { type Launch, type Response, STATUS, STDERR_PER_STEP_MAX } from './messages.ts';
import { request } from './thread.ts';

const MIB = 1024 * 1024;
const LINE_BYTES_MAX = 4 * MIB;
/** The first step may take this many times the limit, because it includes the start of an interpreter or a compiler. */
const FIRST_STEP_FACTOR = 3;
const INT32_MAX = 2 ** 31 - 1;
/** The exit codes with which a shell reports that it cannot run a command. The last one is that of cmd.exe. */
const CANNOT_RUN = [126, 127, 9009];
const NEWLINE = 0x0a;

interface Running {
  readonly id: number;
  readonly status: Int32Array;
  readonly channel: Channel;
  hasReplied: boolean;
}

let nextId = 0;

/** One instance of a program. It starts at the first event, and again after `stop` or a failure. */
export class Instance {
  readonly #launch: Launch;
  readonly #timeoutMs: number;
  readonly #onStderr: (text: string) => void;
  readonly #restartLine: string | undefined;
  #running: Running | null = null;

  constructor(launch: Launch, timeoutMs: number, onStderr: (text: string) => void, restartLine?: string) {
    this.#launch = launch;
    this.#restartLine = restartLine;
    this.#timeoutMs = timeoutMs;
    this.#onStderr = onStderr;
  }

  /**
   * Writes a line, and returns the next line of output.
   * @throws ProgramError
   */
  ask(line: string): string {
    this.#running ??= this.#start();
    const running = this.#running;
    const { id, status, channel } = running;
    this.#beginStep(running);
    channel.write(`${line}\n`);
    const bytes = this.#readLine(running);
    Atomics.add(status, STATUS.step, 1);
    const end = bytes.indexOf(NEWLINE);
    if (!isUtf8(bytes.subarray(0, end))) {
      throw this.#stopWith('garbage', `the program printed a line that is not valid UTF-8: ${firstLineOf(bytes)}`);
    }
    const reply = bytes
      .toString('utf8', 0, end)
      .replace(/^\uFEFF/, '')
      .trimEnd();
    if (end + 1 < bytes.length) {
      this.stop();
      // Whether two lines arrive together is a matter of timing. If the first is the stray one, the error must not differ.
      parseReplyLine(reply);
      const lines = `first ${firstLineOf(bytes)}, then ${firstLineOf(bytes.subarray(end + 1))}`;
      throw new ProgramError('garbage', `the program printed more than one line: ${lines}; ${LOG_TO_STDERR}`);
    }
    running.hasReplied = true;
    if (Atomics.load(status, STATUS.hasStderr) === 1) this.#forward(request({ type: 'stderr', id }));
    return reply;
  }

  /**
   * Closes stdin and waits for the program to end, which reveals any output that is still unread.
   * @throws ProgramError if there is some
   */
  finish(): void {
    const running = this.#running;
    if (running === null) return;
    this.#beginStep(running);
    running.channel.write(null);
    const extra = running.channel.read();
    if (extra !== null) {
      const problem = `the program printed more lines than it received events, such as ${firstLineOf(extra)}`;
      throw this.#stopWith('garbage', `${problem}; ${LOG_TO_STDERR}`);
    }
    this.stop();
  }

  /** Makes the next event find a program that has seen no other. */
  restart(): void {
    if (this.#running !== null && this.#restartLine !== undefined) {
      try {
        if (this.ask(this.#restartLine) === '') return;
      } catch (error) {
        if (!(error instanceof ProgramError)) throw error;
      }
    }
    this.stop();
  }

  /** Kills the program, if it runs, and returns how it ended. */
  stop(): Response['end'] {
    const running = this.#running;
    if (running === null) return undefined;
    this.#running = null;
    const response = request({ type: 'stop', id: running.id });
    running.channel.close();
    this.#forward(response);
    return response.end;
  }

  #start(): Running {
    const id = nextId++;
    const status = new Int32Array(new SharedArrayBuffer(Object.keys(STATUS).length * Int32Array.BYTES_PER_ELEMENT));
    return { id, status, channel: openChannel(id, this.#launch, status), hasReplied: false };
  }

  #limitMs({ hasReplied }: Running): number {
    return Math.min(INT32_MAX, this.#timeoutMs * (hasReplied ? 1 : FIRST_STEP_FACTOR));
  }

  #beginStep(running: Running): void {
    Atomics.store(running.status, STATUS.timeoutMs, this.#limitMs(running));
    Atomics.add(running.status, STATUS.step, 1);
  }

  /** Returns bytes that contain a newline. */
  #readLine(running: Running): Buffer {
    const parts: Buffer[] = [];
    let length = 0;
    for (let bytes = running.channel.read(); bytes !== null; bytes = running.channel.read()) {
      const end = bytes.indexOf(NEWLINE);
      length += end === -1 ? bytes.length : end;
      if (end !== -1 && parts.length === 0) return bytes;
      parts.push(Buffer.from(bytes));
      if (length > LINE_BYTES_MAX) {
        const start = firstLineOf(Buffer.concat(parts));
        throw this.#stopWith('flood', `the program printed a line of more than ${LINE_BYTES_MAX / MIB} MiB: ${start}`);
      }
      if (end !== -1) return Buffer.concat(parts);
    }
    throw this.#explainEnd(running, Buffer.concat(parts));
  }

  #explainEnd(running: Running, partial: Buffer): ProgramError {
    const end = this.stop();
    assert(end !== undefined, 'a stopped program has an ending');
    const { ending } = end;
    const stderr = printableLines(end.stderrTail.replaceAll('\r\n', '\n').trimEnd());
    const tail = stderr === '' ? '' : `. Its stderr ends with:\n${stderr}`;
    const unfinished = partial.length === 0 ? null : `it printed ${firstLineOf(partial)} without a newline`;
    const { command } = this.#launch;
    const cannotStart = `cannot start '${excerpt(typeof command === 'string' ? command : command.join(' '))}'`;
    switch (ending.type) {
      case 'spawn':
        return new ProgramError('spawn', `${cannotStart}: ${ending.reason}`);
      case 'flood':
        return new ProgramError(
          'flood',
          `the program wrote more than ${STDERR_PER_STEP_MAX / MIB} MiB to stderr in one step${tail}`,
        );
      case 'timeout': {
        const advice = unfinished ?? 'look for an endless loop, and flush stdout after each reply';
        return new ProgramError(
          'timeout',
          `the program did not reply within ${this.#limitMs(running) / 1000} s; ${advice}${tail}`,
        );
      }
      case 'exit': {
        const { code, signal } = ending;
        const hasShell = typeof command === 'string';
        if (hasShell && !running.hasReplied && code !== null && CANNOT_RUN.includes(code)) {
          return new ProgramError('spawn', `${cannotStart}: exit code ${code}${tail}`);
        }
        const how = code === null ? `was killed by ${signal}` : `exited with code ${code}`;
        const advice = unfinished ?? (code === 0 ? 'it must answer events until stdin ends' : null);
        return new ProgramError(
          'exited',
          `the program ${how} instead of replying${advice === null ? '' : `; ${advice}`}${tail}`,
        );
      }
      default:
        return ending satisfies never;
    }
  }

  #stopWith(code: ProgramError['code'], message: string): ProgramError {
    this.stop();
    return new ProgramError(code, message);
  }

  #forward({ stderr = '' }: Response): void {
    if (stderr !== '') this.#onStderr(stderr);
  }
}

function firstLineOf(bytes: Buffer): string {
  const [line = ''] = bytes.toString('utf8', 0, 1024).split(/\r?\n/, 1);
  return line === '' ? 'an empty line' : excerpt(line);
}
