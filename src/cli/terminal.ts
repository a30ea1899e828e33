import { fstatSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { collectLimited } from '../runtimes/host/read-limited.ts';
import { UsageError } from './command.ts';
import { TEXT_BYTES_MAX } from './input/files.ts';
import { readHiddenLines } from './input/hidden-lines.ts';
import { exactText } from './input/text-input.ts';
import { lossyLines } from './output/lossy-lines.ts';
import { writeToStdout } from './output/stdout.ts';

/** A command's environment and standard streams. Tests substitute their own implementation. */
export interface Terminal {
  readonly env: {
    readonly [variable: string]: string | undefined;
    readonly COTERIE_ENDPOINTS?: string | undefined;
    readonly COTERIE_USER?: string | undefined;
    readonly COTERIE_PASSWORD?: string | undefined;
  };
  /** Whether stdout is a terminal, and not a pipe or a file. */
  readonly isTty: boolean;
  /** Width of stdout in characters. Undefined unless it is a terminal that knows its size. */
  readonly columns?: number | undefined;
  /** Whether stderr is a terminal. Default: false. */
  readonly isStderrTty?: boolean;
  /**
   * Writes to stdout, and waits for its reader. After an interruption, it waits only briefly. A failure is an
   * `OutputError`, which commands leave to guarded-output.ts.
   */
  write(chunk: string | Uint8Array): Promise<void>;
  /** Like `write`, for output that is useless unless complete: rejects after a closed pipe too. Default: `write`. */
  writeChecked?(chunk: Uint8Array): Promise<void>;
  /** Aborts when a `write` finds that the reader has closed stdout. For endless commands whose `output` is `result`. */
  readonly closedByReader?: AbortSignal;
  /** Writes a line to stderr. Lines are dropped while its reader is megabytes behind. */
  warn(line: string): void;
  /** Replaces the progress line on stderr, or clears it if `line` is null. Does nothing unless stderr is a terminal. */
  progress(line: string | null): void;
  /** Reads all of stdin as text. Throws above `bytesMax`, which defaults to `TEXT_BYTES_MAX`. */
  input(bytesMax?: number): Promise<string>;
  /** Returns stdin as bytes, or null if it is a terminal. */
  inputChunks?(): AsyncIterable<Uint8Array> | null;
  /** Whether stdin is a pipe or a file, and neither a terminal nor the null device. Default: false. */
  isInputPiped?(): boolean;
  /** Asks for one line per prompt, without echo. Resolves with null unless stdin is a terminal. */
  askHidden?(prompts: readonly string[]): Promise<string[] | null>;
  /** Resolves on SIGINT, SIGTERM, SIGHUP or one of `more`, or when the parent that forked this process exits. */
  interrupted(more?: readonly NodeJS.Signals[]): Promise<void>;
  /** Sends an event to the parent over IPC, if this process was forked. */
  notifyParent(event: { readonly event: string; readonly name: string }): void;
  /** Ends the process at once. Absent if the command shares its process, as in a test. */
  exit?(code: number): void;
  /**
   * Kills the process with the signal that interrupted it, or else with SIGTERM. Unlike `exit`, this does not wait for
   * threads that hang in the kernel. Absent if the command shares its process.
   */
  endBySignal?(): void;
}

/** How long a process that must stop waits for the readers of its output. */
export const OUTPUT_GRACE_MS = 1_000;

const interruption = Promise.withResolvers<void>();
/** Resolves when this process is interrupted, if its command has called `Terminal.interrupted`. */
export const processInterrupted: Promise<void> = interruption.promise;

let endingSignal: NodeJS.Signals = 'SIGTERM';

function interrupt(signal?: NodeJS.Signals): void {
  if (signal === 'SIGINT' || signal === 'SIGHUP') endingSignal = signal;
  interruption.resolve();
}

let ignoresHangup = false;

/**
 * Lets a server survive SIGHUP unless it prints to a terminal. That is the effect of `nohup`, which cannot be detected
 * directly, because Node resets the signals that its parent has ignored.
 */
export function ignoreHangupWithoutTerminal(): void {
  ignoresHangup = !process.stdout.isTTY && !process.stderr.isTTY;
  if (ignoresHangup) process.on('SIGHUP', () => {});
}

/** The resolve functions of the pending writes to stdout. */
const pendingWrites = new Set<() => void>();
let isWaitingForReader = true;
void processInterrupted.then(async () => {
  await setTimeout(OUTPUT_GRACE_MS, undefined, { ref: false });
  isWaitingForReader = false;
  for (const resolve of pendingWrites) resolve();
});

function writeUnlessStalled(chunk: string | Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    pendingWrites.add(resolve);
    void writeToStdout(chunk)
      .then(resolve, reject)
      .finally(() => pendingWrites.delete(resolve));
    if (!isWaitingForReader) resolve();
  });
}

let hasCheckedWrites = false;

/** Whether the command has used `Terminal.writeChecked`, and so reports a stalled stdout itself. */
export function isOutputChecked(): boolean {
  return hasCheckedWrites;
}

function writeChecked(chunk: Uint8Array): Promise<void> {
  hasCheckedWrites = true;
  return writeToStdout(chunk);
}

export const processTerminal: Terminal = {
  env: process.env,
  isTty: process.stdout.isTTY === true,
  columns: process.stdout.columns || undefined,
  isStderrTty: process.stderr.isTTY === true,
  write: writeUnlessStalled,
  writeChecked,
  warn: lossyLines((text) => new Promise((resolve) => process.stderr.write(text, () => resolve()))),
  progress: (line) => {
    const { isTTY, columns } = process.stderr;
    // A terminal of unknown size reports 0 columns.
    if (isTTY) process.stderr.write(`\r\x1b[K${line?.slice(0, (columns || 80) - 1) ?? ''}`);
  },
  input: async (bytesMax = TEXT_BYTES_MAX) => {
    if (process.stdin.isTTY) process.stderr.write('reading from the terminal; Ctrl-D ends the input\n');
    return exactText(await collectLimited(readableStdin(), 'stdin', bytesMax, UsageError), 'stdin');
  },
  inputChunks: () => (process.stdin.isTTY ? null : readableStdin()),
  isInputPiped: () => !fstatSync(0).isCharacterDevice(),
  askHidden: async (prompts) => (process.stdin.isTTY ? readHiddenLines(prompts, process.stdin, process.stderr) : null),
  interrupted: (more = []) => {
    // Under npm, SIGINT arrives twice for one Ctrl-C: from the terminal and from npm. Keep the handler installed, so
    // that the second signal does not kill the process.
    // A command may call this many times, and must not add listeners each time.
    for (const event of ['SIGINT', 'SIGTERM', 'disconnect', ...(ignoresHangup ? [] : ['SIGHUP']), ...more]) {
      if (process.listenerCount(event, interrupt) === 0) process.on(event, interrupt);
    }
    return processInterrupted;
  },
  notifyParent: (event) => void process.send?.(event),
  exit: (code) => process.exit(code),
  endBySignal: () => {
    process.removeAllListeners(endingSignal);
    process.kill(process.pid, endingSignal);
  },
};

/** Returns stdin, and throws if it is a directory, which Node would read as empty input. */
function readableStdin(): NodeJS.ReadStream {
  if (fstatSync(0).isDirectory()) throw new UsageError('stdin must be a pipe or a file, but is a directory');
  return process.stdin;
}

export function warnLines(terminal: Terminal, text: string): void {
  for (const line of text.trimEnd().split(/\r?\n/)) terminal.warn(line);
}
