/** What the thread that runs a protocol shares with the thread that owns the child processes. */

export interface Launch {
  /** A string runs through the shell. */
  readonly command: string | readonly string[];
  readonly cwd: string;
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** The indexes of the integers that the threads share for each child, so that a step needs no message. */
export const STATUS = {
  /** Incremented at the start and at the end of each step, so it is odd during one. */
  step: 0,
  timeoutMs: 1,
  hasStderr: 2,
  hasEnded: 3,
} as const;

export const STDERR_PER_STEP_MAX: number = 16 * 1024 * 1024;

/** Written into a child's stdout pipe after its end, to wake the reader. It is not valid UTF-8, so no reply has it. */
export const END_MARKER: Buffer = Buffer.from([0xff, 0x00, 0xfe, 0x00]);

/** Paths of named pipes. The caller's thread has both open, so that opening the child's ends does not block. */
export interface ChildPipes {
  readonly stdin: string;
  readonly stdout: string;
}

export interface StartRequest {
  readonly type: 'start';
  readonly id: number;
  readonly launch: Launch;
  readonly status: Int32Array;
  /** Null if the child's input and output pass through `write` and `read` requests. */
  readonly pipes: ChildPipes | null;
}

export type Request =
  | StartRequest
  /** A text of null closes stdin. */
  | { readonly type: 'write'; readonly id: number; readonly text: string | null }
  | { readonly type: 'read' | 'stderr' | 'stop'; readonly id: number };

/** Why a child is no longer running. */
export type Ending =
  | { readonly type: 'exit'; readonly code: number | null; readonly signal: string | null }
  | { readonly type: 'spawn'; readonly reason: string }
  | { readonly type: 'timeout' | 'flood' };

export interface Response {
  /** What the thread threw while it handled the request. */
  readonly error?: Error;
  /** For `read`: the next bytes of stdout. Absent after the child's end. */
  readonly stdout?: Uint8Array;
  /** For `stderr` and `stop`: what the child has written since the previous such request. */
  readonly stderr?: string;
  /** For `stop`. */
  readonly end?: { readonly ending: Ending; readonly stderrTail: string };
}
