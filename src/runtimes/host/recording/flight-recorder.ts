import { randomUUID } from 'node:crypto';
import type { Address, NodeId } from '../../../kernel/address.ts';
import type { Birth } from '../../../kernel/child-processes.ts';
import type { Resident } from '../../../kernel/node.ts';
import { type Effect, type Event, type Message, type StepContext, step } from '../../../kernel/process.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { type FoundRow, ObservedStorage } from '../../../kernel/storage/observed-storage.ts';
import type { Storage } from '../../../kernel/storage/storage.ts';
import { digestOf } from '../../../kernel/traces/recording.ts';
import { saveState } from '../../../kernel/traces/saved-state.ts';
import type { NodeStep } from '../../../kernel/traces/trace.ts';
import { VERSION } from '../../../kernel/version.ts';
import type { DirectoryGuard } from '../directory/guard.ts';
import type { Log, LogFields } from '../log.ts';
import { type PackedStep, type PauseReason, type RecordingHead, RecordingRing } from './recording-ring.ts';

/** Options of the flight recorder, which records a node's inputs for later replay. */
export interface RecordingOptions {
  /** Directory for the recording's files, created if missing. */
  readonly directory: string;
  /** Maximum total size of the recording's files. The oldest file is deleted first. */
  readonly bytesMax: number;
  /** Name of the recorded system. A replay uses it to find the node's definition. */
  readonly subject: string;
  /** Selects the processes to record. Default: all. */
  readonly includes?: (process: string) => boolean;
  /**
   * Called when the current recording file is full. Each file starts with a snapshot of the processes, and writing the
   * snapshot blocks the node, so this callback can first make the processes drop state such as caches. It must then
   * call `Host.record` to start the next file. If this option is set, the first file also needs a call of
   * `Host.record`. Default: start each file immediately.
   */
  readonly onFull?: () => void;
}

interface RecordingPlace {
  /** The absolute path of `RecordingOptions.directory`. */
  readonly path?: string | undefined;
  /** The guard of the node's data directory, which may contain the recording. */
  readonly guard?: DirectoryGuard | undefined;
}

/** Target number of files, so that deleting the oldest loses only a small part of the recording. */
const FILES = 4;
/** Maximum time for which steps are buffered before they are written to the file. */
const WRITE_AFTER_MS = 5;
/** Delay before a paused recording resumes. It doubles with each failed attempt, because a snapshot blocks the node. */
const RESUME_AFTER_MS = 100;
const RESUME_AFTER_MS_MAX = 30_000;

const PAUSE_EVENTS: Readonly<Record<PauseReason, LogFields>> = {
  sizeLimit: { level: 'warn', event: 'recordingFull' },
  writeFailed: { level: 'error', event: 'recordingFailed' },
};

/**
 * Records all inputs of a node's processes in a ring of files: events, clock readings, random choices and the storage
 * rows that they read. Together with the snapshot at the start of each file, this is enough to replay the run
 * deterministically.
 *
 * If a file would exceed the size limit or cannot be written, the recording pauses, and resumes with a new file.
 */
export class FlightRecorder {
  readonly #node: NodeId;
  readonly #options: RecordingOptions;
  readonly #onLog: Log;
  readonly #ring: RecordingRing;
  readonly #run = randomUUID();
  readonly #storages = new Map<string, ObservedStorage>();
  /** The storages that any process may read. A child process's storage is read only by that child. */
  readonly #shared: ObservedStorage[] = [];
  /** Index of each recorded process in the current file: first those in the snapshot, then those spawned since. */
  #processes = new Map<Address, number>();
  #nextIndex = 0;
  /**
   * Local messages not yet delivered, with the step and effect that sent each. They are recorded as references, because
   * a replay reproduces them.
   */
  readonly #inFlight = new Map<Message, readonly [step: number, effect: number]>();
  #isRecording = false;
  /** True once `onFull` has been called for the current file. */
  #isRotationRequested = false;
  /** File size at which the next file is due. */
  #rotateAtBytes = 0;
  #steps = 0;
  /** Time of the latest step or snapshot. */
  #lastAt = 0;
  #choices: number[] = [];
  #timeout: NodeJS.Timeout | null = null;
  /** The next attempt to resume, or null unless the recording is paused. */
  #pause: { readonly delayMs: number; readonly timeout: NodeJS.Timeout } | null = null;

  /** @throws if the directory cannot be created or read */
  constructor(
    node: NodeId,
    options: RecordingOptions,
    onLog: Log,
    { path = options.directory, guard }: RecordingPlace = {},
  ) {
    this.#node = node;
    this.#options = options;
    this.#onLog = onLog;
    this.#ring = new RecordingRing(path, options.bytesMax, guard);
  }

  /** Wraps a process's storage so that its reads are recorded. Returns it unchanged if the process is not recorded. */
  observe(process: string, name: string, storage: Storage): Storage {
    if (!this.#includes(process)) return storage;
    const known = this.#storages.get(name);
    if (known !== undefined) return known;
    const observed = new ObservedStorage(name, storage);
    this.#storages.set(name, observed);
    if (name === process) this.#shared.push(observed);
    return observed;
  }

  /** Starts a new file with a snapshot of the processes. Must be called between steps. */
  begin(at: number, residents: Iterable<Resident>): void {
    this.#lastAt = at;
    this.#write();
    const recorded = [...residents].filter(({ name }) => this.#includes(name));
    const processes = Object.fromEntries(recorded.map(({ name, process }) => [name, saveState(process)]));
    const storages = Object.fromEntries(Array.from(this.#storages, ([name, storage]) => [name, storage.begin()]));
    const births = recorded.flatMap(({ birth }) => birth ?? []);
    const boot: NodeStep = { at, node: this.#node, type: 'boot', state: { processes, storages, births } };
    const head = this.#head(boot, this.#isRecording);
    this.#processes = new Map(recorded.map((resident, index) => [resident.address, index]));
    this.#nextIndex = recorded.length;
    this.#inFlight.clear();
    this.#isRotationRequested = false;
    this.#isRecording = this.#tryWrite(() => this.#ring.begin(head));
    if (!this.#isRecording) return;
    // Choose the rotation size so that a file holds at least as many bytes of steps as of snapshot, unless it would
    // then end too close to the size limit.
    const { bytesMax, directory } = this.#options;
    const { bytes } = this.#ring;
    this.#rotateAtBytes = Math.max(bytesMax / FILES, Math.min(2 * bytes, (bytes + bytesMax) / 2));
    if (this.#pause === null) return;
    clearTimeout(this.#pause.timeout);
    this.#pause = null;
    this.#onLog(`the recording in "${directory}" has resumed`, { level: 'info', event: 'recordingResumed' });
  }

  /** Deletes the recording, which stops until the next `begin`. */
  discard(): void {
    this.#stop();
    this.#ring.clear();
  }

  onSpawned(at: number, { name, address, process }: Resident, birth: Birth): void {
    if (!this.#isRecording || !this.#includes(name)) return;
    const begun = this.#storages.get(birth.storage)?.begin();
    const state = { processes: { [name]: saveState(process) }, storages: begun ? { [birth.storage]: begun } : {} };
    this.#processes.set(address, this.#nextIndex);
    this.#nextIndex += 1;
    this.#add({ at, node: this.#node, type: 'spawn', birth, isNew: true, state });
  }

  onRetired(at: number, { name, address, storage }: Resident): void {
    this.#storages.delete(storage);
    if (this.#processes.delete(address)) this.onNode({ at, node: this.#node, type: 'retire', name });
  }

  onChoice(choice: number): void {
    if (this.#isRecording) this.#choices.push(choice);
  }

  /** Runs one step of a process and records it. */
  step({ address, process, birth }: Resident, event: Event, context: StepContext): Effect[] {
    const index = this.#isRecording ? this.#processes.get(address) : undefined;
    if (index === undefined) return step(process, event, context);
    if (this.#choices.length > 0) this.#choices = []; // discard random choices made by a process that is not being recorded
    const packed = this.#pack(event);
    try {
      const effects = step(process, event, context);
      this.#recordStep(index, birth, context.now, packed, effects);
      return effects;
    } catch (error) {
      this.#recordStep(index, birth, context.now, packed, [], errorMessage(error));
      this.#write();
      throw error;
    }
  }

  onNode(step: NodeStep): void {
    if (this.#isRecording) this.#add(step);
  }

  close(): void {
    this.#write();
    this.#stop();
    clearTimeout(this.#pause?.timeout);
  }

  #head(boot: NodeStep, continues: boolean): RecordingHead {
    const { subject } = this.#options;
    const [node, run] = [this.#node, this.#run];
    return { format: 'coterie-recording', version: 1, writtenBy: VERSION, node, subject, run, continues, boot };
  }

  #includes(process: string): boolean {
    return this.#options.includes?.(process) ?? true;
  }

  #pack(event: Event): PackedStep[2] {
    if (event.type !== 'message') return event;
    const { from, message } = event;
    const sent = this.#inFlight.get(message);
    if (sent === undefined) return [from, message];
    this.#inFlight.delete(message);
    return [this.#steps + 1 - sent[0], sent[1]];
  }

  #recordStep(
    process: number,
    birth: Birth | null,
    at: number,
    event: PackedStep[2],
    effects: readonly Effect[],
    error?: string,
  ): void {
    this.#steps += 1;
    for (let index = 0; index < effects.length; index += 1) {
      const effect = effects[index] as Effect;
      if (effect.type === 'send' && this.#processes.has(effect.to)) {
        this.#inFlight.set(effect.message, [this.#steps, index]);
      }
    }
    let found: readonly FoundRow[] = (birth && this.#storages.get(birth.storage)?.take()) ?? NONE;
    for (const storage of this.#shared) {
      const rows = storage.take();
      if (rows.length > 0) found = found.length === 0 ? rows : [...found, ...rows];
    }
    const choices = this.#choices;
    const common = [at, process, event, digestOf(effects)] as const;
    if (choices.length === 0 && found.length === 0 && error === undefined) return this.#add(common);
    this.#choices = [];
    this.#add(error === undefined ? [...common, choices, found] : [...common, choices, found, error]);
  }

  #add(step: PackedStep | NodeStep): void {
    this.#lastAt = 'type' in step ? step.at : step[0];
    this.#tryWrite(() => this.#ring.add(step));
    this.#timeout ??= setTimeout(() => this.#write(), WRITE_AFTER_MS).unref();
  }

  #write(): void {
    if (this.#timeout !== null) clearTimeout(this.#timeout);
    this.#timeout = null;
    if (!this.#isRecording) return;
    this.#tryWrite(() => this.#ring.write());
    if (this.#isRecording && this.#ring.bytes >= this.#rotateAtBytes) this.#requestRotation();
  }

  #requestRotation(): void {
    if (this.#isRotationRequested) return;
    this.#isRotationRequested = true;
    this.#options.onFull?.();
  }

  /** Runs a write to the recording's files. If it fails, the recording pauses but the node keeps running. */
  #tryWrite(write: () => boolean): boolean {
    try {
      if (write()) return true;
      this.#pauseRecording('sizeLimit', `one file would exceed its limit of ${this.#options.bytesMax} bytes`);
    } catch (error) {
      this.#pauseRecording('writeFailed', `it cannot be written: ${errorMessage(error)}`);
    }
    return false;
  }

  #pauseRecording(reason: PauseReason, why: string): void {
    const previous = this.#pause;
    const delayMs = previous === null ? RESUME_AFTER_MS : Math.min(2 * previous.delayMs, RESUME_AFTER_MS_MAX);
    clearTimeout(previous?.timeout);
    this.#pause = { delayMs, timeout: setTimeout(() => this.#requestRotation(), delayMs).unref() };
    if (previous === null) {
      const boot = { at: this.#lastAt, node: this.#node, type: 'boot' } as const;
      try {
        this.#ring.begin({ ...this.#head(boot, false), paused: reason });
      } catch {
        // Ignore a failure to write the pause marker: a reader infers the pause from the next file.
      }
      this.#onLog(
        `the recording in "${this.#options.directory}" is paused until a new file can start, because ${why}`,
        PAUSE_EVENTS[reason],
      );
    }
    this.#stop();
  }

  #stop(): void {
    this.#isRecording = false;
    for (const storage of this.#storages.values()) storage.end();
    try {
      this.#ring.end();
    } catch {
      // A file that cannot be closed or deleted must not stop the node.
    }
  }
}

const NONE: readonly FoundRow[] = [];
