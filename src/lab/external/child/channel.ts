/**
 * Blocking access to a child's stdin and stdout. Node has none for ordinary pipes, so this uses named pipes where it
 * can. Elsewhere, as on Windows, the bytes pass through the other thread, which is several times slower.
 */
import { spawnSync } from 'node:child_process';
import { closeSync, constants, mkdtempSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ChildPipes, END_MARKER, type Launch, STATUS } from './messages.ts';
import { request } from './thread.ts';

const READ_BYTES_MAX = 256 * 1024;
/** The pause before writing to a full pipe again. */
const WRITE_RETRY_MS = 0.2;

export interface Channel {
  /** Returns early if the child ends. A text of null closes stdin. */
  write(text: string | null): void;
  /** Returns the next bytes, which are valid until the next call, or null after the child's end. */
  read(): Buffer | null;
  /** Call only after the child has been stopped. */
  close(): void;
}

/** Starts a child process. */
export function openChannel(id: number, launch: Launch, status: Int32Array): Channel {
  const start = (pipes: ChildPipes | null): void => void request({ type: 'start', id, launch, status, pipes });
  const ends = process.platform === 'win32' ? null : startWithNamedPipes(start);
  if (ends !== null) return new PipeChannel(ends, status);
  start(null);
  return relayedChannel(id);
}

function relayedChannel(id: number): Channel {
  return {
    write: (text) => void request({ type: 'write', id, text }),
    read: () => {
      const { stdout } = request({ type: 'read', id });
      return stdout === undefined ? null : Buffer.from(stdout);
    },
    close: () => {},
  };
}

/** This thread's ends of the pipes. The other thread opens its own, because on Deno threads share no descriptors. */
type NamedPipes = Readonly<Record<'writer' | 'reader', number>>;

/** Returns null, and starts nothing, if the system has no `mkfifo`, or no temporary directory that supports it. */
function startWithNamedPipes(start: (pipes: ChildPipes) => void): NamedPipes | null {
  const { O_RDONLY, O_WRONLY, O_NONBLOCK } = constants;
  let directory: string;
  try {
    directory = mkdtempSync(join(tmpdir(), 'coterie-exec-'));
  } catch {
    return null;
  }
  try {
    const [input, output] = [join(directory, 'in'), join(directory, 'out')];
    if (spawnSync('mkfifo', [input, output], { stdio: 'ignore' }).status !== 0) return null;
    // Opening one end blocks until the other end is open, except for a non-blocking reader.
    const placeholders = [input, output].map((path) => openSync(path, O_RDONLY | O_NONBLOCK));
    const writer = openSync(input, O_WRONLY | O_NONBLOCK);
    start({ stdin: input, stdout: output });
    const reader = openSync(output, O_RDONLY);
    for (const placeholder of placeholders) closeSync(placeholder);
    return { writer, reader };
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

class PipeChannel implements Channel {
  readonly #pipes: NamedPipes;
  readonly #status: Int32Array;
  readonly #buffer = Buffer.allocUnsafe(READ_BYTES_MAX);
  #isStdinOpen = true;
  #hasEnded = false;

  constructor(pipes: NamedPipes, status: Int32Array) {
    this.#pipes = pipes;
    this.#status = status;
  }

  write(text: string | null): void {
    if (text === null) {
      if (this.#isStdinOpen) closeSync(this.#pipes.writer);
      this.#isStdinOpen = false;
      return;
    }
    const bytes = Buffer.from(text);
    for (let written = 0; written < bytes.length;) {
      try {
        written += writeSync(this.#pipes.writer, bytes, written);
      } catch (error) {
        // After any other error the child has closed its stdin, and the read reports its exit or its timeout.
        if (!hasCode(error, 'EAGAIN')) return;
        if (Atomics.wait(this.#status, STATUS.hasEnded, 0, WRITE_RETRY_MS) !== 'timed-out') return;
      }
    }
  }

  read(): Buffer | null {
    if (this.#hasEnded) return null;
    const bytes = this.#buffer.subarray(0, this.#readSome());
    const end = Atomics.load(this.#status, STATUS.hasEnded) === 1 ? bytes.indexOf(END_MARKER) : -1;
    if (end === -1) return bytes;
    this.#hasEnded = true;
    return end === 0 ? null : bytes.subarray(0, end);
  }

  #readSome(): number {
    for (;;) {
      try {
        return readSync(this.#pipes.reader, this.#buffer, 0, READ_BYTES_MAX, null);
      } catch (error) {
        if (!hasCode(error, 'EINTR')) throw error;
      }
    }
  }

  close(): void {
    this.write(null);
    closeSync(this.#pipes.reader);
  }
}

function hasCode(error: unknown, code: string): boolean {
  return typeof error === 'object' && error !== null && 'code' in error && error.code === code;
}
