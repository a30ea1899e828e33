import { closeSync, mkdirSync, openSync, readdirSync, rmSync, statSync, writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { type Address, address, type NodeId } from '../../../kernel/address.ts';
import { decode } from '../../../kernel/data/decode.ts';
import { encode } from '../../../kernel/data/encode.ts';
import type { Event, Message } from '../../../kernel/process.ts';
import type { FoundRow } from '../../../kernel/storage/observed-storage.ts';
import type { RecordedStep } from '../../../kernel/traces/recording.ts';
import type { NodeStep } from '../../../kernel/traces/trace.ts';
import type { DirectoryGuard } from '../directory/guard.ts';
import { CorruptFrameError, FRAME_HEAD_BYTES, FrameReader, sealFrame } from '../net/frame.ts';

/**
 * The first value in a recording file, with a snapshot of the node. Frames of steps follow, and may be truncated at any
 * point.
 */
export interface RecordingHead {
  readonly format: 'coterie-recording';
  readonly version: 1;
  /** The version of Coterie that wrote the file. Absent before 0.3.0. */
  readonly writtenBy?: string;
  readonly node: NodeId;
  /** Name of the recorded system. A replay uses it to find the node's definition. */
  readonly subject: string;
  /** True if no steps are missing between the previous file and this one. */
  readonly continues: boolean;
  /** A random id that the files of one run of the node share. Absent before 0.4.0. */
  readonly run?: string;
  /** Set if the file only marks the start of a pause. It then has no snapshot and no steps. */
  readonly paused?: PauseReason;
  readonly boot: NodeStep;
}

export type PauseReason = 'sizeLimit' | 'writeFailed';

/**
 * The compact stored form of a step. A message is stored either in full, or as a reference to the local step and effect
 * that sent it.
 */
export type PackedStep = readonly [
  at: number,
  /**
   * Which process ran the step. Processes are numbered in the order of the snapshot at the start of the file
   * (`boot.state`), followed by those spawned since.
   */
  process: number,
  event:
    | Exclude<Event, { type: 'message' }>
    | readonly [from: Address, message: Message]
    | readonly [stepsAgo: number, effect: number],
  digest: number,
  choices?: readonly number[],
  found?: readonly FoundRow[],
  error?: string,
];

interface RingFile {
  readonly path: string;
  bytes: number;
}

const EXTENSION = '.recording';
const NUMBER_DIGITS = 8;
const BUFFER_BYTES = 65_536;
const LENGTH_BYTES = 4;
/** Space reserved for the file that marks a pause, so that writing it does not evict the steps before the pause. */
const PAUSE_BYTES = 512;

/**
 * The files of a recording. The oldest file is deleted when their total size would exceed the limit. Writes are
 * synchronous but not synced, so they survive a crash of the process.
 */
export class RecordingRing {
  readonly #directory: string;
  readonly #bytesMax: number;
  readonly #guard: DirectoryGuard | undefined;
  /** Oldest first. If a file is open, it is the last one. */
  readonly #files: RingFile[];
  #next: number;
  #descriptor: number | null = null;
  /** Limit on the total size while the open file is written. */
  #limitBytes = 0;
  /** Bytes used in `#buffer`, which holds one frame: space for its header, then length-prefixed values. */
  #used = FRAME_HEAD_BYTES;
  readonly #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES);

  constructor(directory: string, bytesMax: number, guard?: DirectoryGuard) {
    guard?.check();
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    this.#directory = directory;
    this.#bytesMax = bytesMax;
    this.#guard = guard;
    const paths = recordingFiles(directory);
    this.#files = paths.map((path) => ({ path, bytes: statSync(path).size }));
    this.#next = numberOf(paths.at(-1) ?? '0') + 1;
  }

  /** Size of the open file, or 0 if no file is open. */
  get bytes(): number {
    return this.#descriptor === null ? 0 : (this.#files.at(-1)?.bytes ?? 0);
  }

  /**
   * Starts a new recording file with `head`, which contains the node's snapshot. Returns false if that alone exceeds
   * the recording's size limit.
   */
  begin(head: RecordingHead): boolean {
    this.end();
    const path = join(this.#directory, `${String(this.#next).padStart(NUMBER_DIGITS, '0')}${EXTENSION}`);
    this.#next += 1;
    this.#guard?.check();
    this.#descriptor = openSync(path, 'wx', 0o600);
    this.#files.push({ path, bytes: 0 });
    this.#limitBytes = this.#bytesMax - (head.paused === undefined ? PAUSE_BYTES : 0);
    return this.add(head) && this.write();
  }

  /** Buffers a value until the next `write`. Returns false if the size limit is exceeded. */
  add(value: unknown): boolean {
    const bytes = encode(value);
    const end = this.#used + LENGTH_BYTES + bytes.length;
    if (end > BUFFER_BYTES) return this.write() && this.#addLarge(bytes);
    this.#buffer.writeUInt32LE(bytes.length, this.#used);
    this.#buffer.set(bytes, this.#used + LENGTH_BYTES);
    this.#used = end;
    return true;
  }

  /** Writes the buffered values to the file. Returns false if the size limit is exceeded. */
  write(): boolean {
    if (this.#used === FRAME_HEAD_BYTES) return true;
    const frame = this.#buffer.subarray(0, this.#used);
    this.#used = FRAME_HEAD_BYTES;
    return this.#writeFrame([frame]);
  }

  #addLarge(bytes: Uint8Array): boolean {
    const head = Buffer.alloc(FRAME_HEAD_BYTES + LENGTH_BYTES);
    head.writeUInt32LE(bytes.length, FRAME_HEAD_BYTES);
    return this.#writeFrame([head, bytes]);
  }

  #writeFrame(payload: readonly Uint8Array[]): boolean {
    const file = this.#files.at(-1);
    const { parts, length } = sealFrame(payload);
    if (this.#descriptor === null || file === undefined || !this.#freeSpace(length)) return false;
    for (const part of parts) {
      for (let at = 0; at < part.length;) {
        const written = writeSync(this.#descriptor, part, at);
        at += written;
        file.bytes += written;
      }
    }
    return true;
  }

  /** Closes the open file, and deletes it if it is empty. Discards the buffered values. */
  end(): void {
    const descriptor = this.#descriptor;
    if (descriptor === null) return;
    const isEmpty = this.bytes === 0;
    this.#descriptor = null;
    this.#used = FRAME_HEAD_BYTES;
    closeSync(descriptor);
    if (isEmpty) this.#remove(this.#files.pop() as RingFile);
  }

  /** Deletes all files of the recording. No file may be open. */
  clear(): void {
    for (let oldest = this.#files[0]; oldest !== undefined; oldest = this.#files[0]) {
      this.#remove(oldest);
      this.#files.shift();
    }
  }

  #remove({ path }: RingFile): void {
    this.#guard?.check();
    rmSync(path, { force: true });
  }

  /** Deletes the oldest files to make room. Deletes none if the open file alone would exceed the limit. */
  #freeSpace(bytes: number): boolean {
    if (this.bytes + bytes > this.#limitBytes) return false;
    let all = this.#files.reduce((sum, file) => sum + file.bytes, bytes);
    while (all > this.#limitBytes) {
      const oldest = this.#files.shift() as RingFile;
      this.#remove(oldest);
      all -= oldest.bytes;
    }
    return true;
  }
}

/** Returns the paths of a recording's files, the oldest first. */
export function recordingFiles(directory: string): string[] {
  const names = readdirSync(directory).filter((name) => name.endsWith(EXTENSION));
  return names.sort().map((name) => join(directory, name));
}

function numberOf(path: string): number {
  return Number(path.slice(0, -EXTENSION.length).slice(-NUMBER_DIGITS));
}

/**
 * Returns the header and node snapshot at the start of a recording's oldest file, or null if the recording is empty.
 */
export async function readRecordingHead(directory: string): Promise<RecordingHead | null> {
  for (const path of recordingFiles(directory)) for await (const head of readValues(path)) return head as RecordingHead;
  return null;
}

/** A period in which the node ran, but whose steps are not in the recording. */
export interface RecordingGap {
  readonly type: 'gap';
  /** Time of the last step before the gap. */
  readonly at: number;
  /** Time at which the recording resumed, or null if it did not resume while the node ran. */
  readonly resumedAt: number | null;
  /** Why steps are missing. `damaged` means that a file is missing, truncated or corrupt. */
  readonly reason: PauseReason | 'damaged';
}

/**
 * Yields the steps of a recording, oldest first. Each file starts with a snapshot of the node. For the first file, and
 * after a gap or a crash, that snapshot is yielded as a `boot` step. Otherwise it is skipped. A node cannot record its
 * own crash, so a crash has the time of the last thing that the node did record.
 * @param onBoot  called with a file's header just before its `boot` step is yielded
 */
export async function* readRecording(
  directory: string,
  onBoot?: (head: RecordingHead) => void,
): AsyncIterable<RecordedStep | NodeStep | RecordingGap> {
  let before: RecordingHead | null = null;
  /** Expected number of the next file: one above the last file that was read completely. */
  let nextNumber: number | null = null;
  let lastAt = 0;
  for (const path of recordingFiles(directory)) {
    let head: RecordingHead | null = null;
    const names: string[] = [];
    for await (const value of readValues(path, () => (nextNumber = numberOf(path) + 1))) {
      if (head !== null) {
        const packed = value as PackedStep | NodeStep;
        if ('type' in packed) names.push(...namesIn(packed));
        const step = 'type' in packed ? packed : unpack(head, names, packed);
        lastAt = step.at;
        yield step;
        continue;
      }
      head = value as RecordingHead;
      const { boot, continues, paused } = head;
      if (before === null || !continues || numberOf(path) !== nextNumber) {
        if (before !== null) yield* interruption(before, head, lastAt);
        if (before === null || !isSameRun(before, head) || paused === undefined) lastAt = boot.at;
        if (paused === undefined) {
          onBoot?.(head);
          yield boot;
        }
      }
      before = head;
      names.push(...namesIn(boot));
    }
  }
  if (before?.paused !== undefined) yield { type: 'gap', at: lastAt, resumedAt: null, reason: before.paused };
}

/**
 * Returns whether two files come from the same run of the node. Files from before 0.4.0 have no run id, so a pause
 * looks like a restart.
 */
function isSameRun(before: RecordingHead, after: RecordingHead): boolean {
  return after.continues || (after.run !== undefined && after.run === before.run);
}

/** Yields the crash or gap between two files, if the second does not continue the first. */
function* interruption(before: RecordingHead, after: RecordingHead, at: number): Iterable<NodeStep | RecordingGap> {
  if (!isSameRun(before, after)) {
    if (before.paused !== undefined) yield { type: 'gap', at, resumedAt: null, reason: before.paused };
    yield { type: 'crash', at, node: before.node };
  } else if (after.paused === undefined) {
    // A pause has no marker file if the disk accepted no writes.
    const reason = before.paused ?? (after.continues ? 'damaged' : 'writeFailed');
    yield { type: 'gap', at, resumedAt: after.boot.at, reason };
  }
}

function namesIn(step: NodeStep): string[] {
  return Object.keys(('state' in step && step.state?.processes) || {});
}

function unpack({ node }: RecordingHead, names: readonly string[], packed: PackedStep): RecordedStep {
  const [at, index, event, digest, choices = [], found = [], error] = packed;
  const process = address(node, names[index]);
  const step = { at, process, event: unpackEvent(event), choices, digest };
  return { ...step, ...(found.length > 0 && { found }), ...(error !== undefined && { error }) };
}

function unpackEvent(packed: PackedStep[2]): RecordedStep['event'] {
  if ('type' in packed) return packed;
  const [first, second] = packed;
  return typeof first === 'number'
    ? { type: 'sent', stepsAgo: first, effect: second as number }
    : { type: 'message', from: first, message: second as Message };
}

/**
 * Yields the values in a file, stopping at the first truncated or corrupt frame.
 * @param onComplete  called at the end if there was no such frame
 */
async function* readValues(path: string, onComplete?: () => void): AsyncIterable<unknown> {
  await using file = await open(path);
  const reader = new FrameReader();
  let unreadBytes = 0;
  try {
    for await (const chunk of file.createReadStream({ autoClose: false, highWaterMark: READ_BYTES })) {
      unreadBytes += chunk.length;
      for (const frame of reader.read(chunk, () => FRAME_BYTES_MAX)) {
        unreadBytes -= FRAME_HEAD_BYTES + frame.length;
        for (let at = 0; at < frame.length;) {
          const end = at + LENGTH_BYTES + frame.readUInt32LE(at);
          yield decode(frame.subarray(at + LENGTH_BYTES, end));
          at = end;
        }
      }
    }
    if (unreadBytes === 0) onComplete?.();
  } catch (error) {
    if (!(error instanceof CorruptFrameError)) throw error;
  }
}

const READ_BYTES = 1 << 20;
const FRAME_BYTES_MAX = 2 ** 31;
