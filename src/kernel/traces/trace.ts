import type { Address, NodeId } from '../address.ts';
import type { Birth } from '../child-processes.ts';
import type { Corruption } from '../data/corruption.ts';
import { fromJson, type Json, toJson } from '../data/json.ts';
import { isNestedTooDeeply, NESTED_TOO_DEEPLY } from '../data/nesting.ts';
import { DEPTH_MAX, isCount } from '../data/plain.ts';
import { isRecord } from '../is-object.ts';
import type { SentMessage } from '../node.ts';
import type { Effect, Event, Message } from '../process.ts';
import type { FoundRow, StorageState } from '../storage/observed-storage.ts';
import { splitLines, withoutByteOrderMark } from '../text/text-file.ts';

/**
 * The inputs and effects of a run, in order. Simulated runs, counterexamples from the model checker and converted
 * production recordings all use this format. Processes are deterministic, so the inputs suffice to replay the run. The
 * effects let `replayTrace` detect a divergence, and let people follow the run.
 *
 * A trace file is JSON Lines: the header, then one step per line, encoded with `toJson`. It works with grep and diff,
 * and is still a valid trace if truncated after any line. See `formatTrace` and `parseTrace`.
 */
export interface Trace {
  readonly header: TraceHeader;
  readonly steps: readonly TraceStep[];
}

/** The first line of a trace. */
export interface TraceHeader {
  readonly format: 'coterie-trace';
  readonly version: 1;
  /** The version of Coterie that produced the run. Absent before 0.3.0. */
  readonly writtenBy?: string;
  /** What produced the trace: the simulator, the model checker or a real node. */
  readonly origin: 'sim' | 'check' | 'host';
  /** Name of the system that ran. A replay uses it to find the node definitions. */
  readonly subject: string;
  /** The random seed of a simulated run. */
  readonly seed?: number | string;
  /** Why the trace was saved, such as the invariant that its last step violates. */
  readonly reason?: string;
  /** True if the steps have `updates`, so that the run can be shown without its code. */
  readonly hasStates?: boolean;
  /** Any further plain data that the origin needs to reproduce the run. */
  readonly options?: unknown;
}

/** One line of a trace after the header. */
export type TraceStep = ProcessStep | NodeStep | MessageFate | TraceNote;

/** One event handled by one process, with the resulting effects. */
export interface ProcessStep {
  /** Time on the run's global clock, in milliseconds. */
  readonly at: number;
  /** The node's local clock as the process saw it, in milliseconds. Omitted if equal to `at`. */
  readonly now?: number;
  readonly process: Address;
  readonly event: Event;
  /**
   * Storage rows that this step read for the first time. Present only if the trace began while the node was already
   * running, so that a replay lacks the storage's earlier content.
   */
  readonly found?: readonly FoundRow[];
  /** The indexes that `choose` returned, in order. A negative number marks where the step had waited for the disk. */
  readonly choices: readonly number[];
  /** The requested effects, in order. Empty if the handler threw. */
  readonly effects: readonly Effect[];
  /** The error's message, if the handler threw. */
  readonly error?: string;
  /** How the step changed the process's fields, which are empty at a boot. Present only if the header has `hasStates`. */
  readonly updates?: readonly StateUpdate[];
}

/** Sets the value at a path of field names and array indexes. Without a value, it removes the field. */
export type StateUpdate = readonly [path: readonly (string | number)[], value?: unknown];

/**
 * An event that affects a node instead of a single process. `boot` only creates the processes: their `recover` and
 * `start` events follow as process steps. Flushes are included because the content of a pinned snapshot depends on when
 * they complete.
 */
export type NodeStep =
  | { readonly at: number; readonly node: NodeId; readonly type: 'boot'; readonly state?: NodeState }
  | { readonly at: number; readonly node: NodeId; readonly type: 'crash' }
  | SpawnStep
  | { readonly at: number; readonly node: NodeId; readonly type: 'retire'; readonly name: string }
  | { readonly at: number; readonly node: NodeId; readonly type: 'beginFlush'; readonly storage: string }
  | { readonly at: number; readonly node: NodeId; readonly type: 'completeFlush'; readonly storage: string };

/**
 * The creation of a child process. `birth` is its spawn record, and `isNew` is false if it is recreated after a boot.
 */
export interface SpawnStep {
  readonly at: number;
  readonly node: NodeId;
  readonly type: 'spawn';
  readonly birth: Birth;
  readonly isNew: boolean;
  /** The child's initial state. Present only in traces from recordings. */
  readonly state?: NodeState;
}

/** A snapshot of a node's memory, for a trace that starts while the node is running. */
export interface NodeState {
  /** The state of each process by name, from `saveState`. */
  readonly processes: Readonly<Record<string, unknown>>;
  /** The pins of each storage, by storage name. */
  readonly storages: Readonly<Record<string, StorageState>>;
  /** Spawn records of the node's child processes. */
  readonly births?: readonly Birth[];
}

/** A network fault that affected a message. Informational: a replay skips it. */
export interface MessageFate {
  readonly at: number;
  readonly type: 'lost' | 'duplicated' | 'delayed' | 'corrupted';
  readonly from: Address;
  readonly to: Address;
  readonly message: Message;
  /** For a corrupted message, the content that is in flight from now on in place of `message`. */
  readonly corrupted?: Message;
  /** The cause, as text for people. */
  readonly reason: string;
}

/** Returns the trace step that reports the corruption of a message. */
export function corruptionStep(at: number, sent: SentMessage, { message, change }: Corruption<Message>): MessageFate {
  return { at, type: 'corrupted', ...sent, corrupted: message, reason: `the network changes ${change}` };
}

/** A remark for readers, such as the start of a partition. Informational: a replay skips it. */
export interface TraceNote {
  readonly at: number;
  readonly type: 'note';
  readonly text: string;
  /** The complete list of network links that are down from this step on, each in one direction. */
  readonly cut?: readonly (readonly [from: NodeId, to: NodeId])[];
}

/** The text is not a valid trace. `line` is 1-based. */
export class TraceError extends Error {
  override readonly name = 'TraceError';
  readonly code: 'badHeader' | 'badVersion' | 'badStep';
  readonly line: number;

  constructor(code: TraceError['code'], line: number, message: string, options?: ErrorOptions) {
    super(`line ${line} of the trace: ${message}`, options);
    this.code = code;
    this.line = line;
  }
}

/** Formats a trace as JSON Lines. */
export function formatTrace(trace: Trace): string {
  return [formatLine(trace.header), ...trace.steps.map(formatLine)].join('');
}

/** Formats one line of a trace, including the newline. For writing a trace incrementally. */
export function formatLine(line: TraceHeader | TraceStep): string {
  return `${JSON.stringify(toJson(line))}\n`;
}

/**
 * Parses the output of `formatTrace`.
 * @throws TraceError
 */
export function parseTrace(text: string): Trace {
  const lines = splitLines(withoutByteOrderMark(text));
  while (lines.at(-1)?.trim() === '') lines.pop();
  const header = parseHeader(parseLine(lines[0] ?? '', 1, 'badHeader'));
  const steps: TraceStep[] = [];
  for (let index = 1; index < lines.length; index += 1) {
    steps.push(parseStep(parseLine(lines[index] as string, index + 1, 'badStep'), index + 1));
  }
  return { header, steps };
}

type Fields = Readonly<Record<string, unknown>>;

function parseLine(line: string, number: number, code: 'badHeader' | 'badStep'): Fields {
  if (isNestedTooDeeply(line)) throw new TraceError(code, number, NESTED_TOO_DEEPLY);
  let value: unknown;
  try {
    value = fromJson(JSON.parse(line) as Json);
  } catch (cause) {
    throw new TraceError(code, number, `invalid JSON: ${(cause as Error).message}`, { cause });
  }
  if (!isRecord(value)) throw new TraceError(code, number, `expected a JSON object, found ${line.slice(0, 40)}`);
  return value;
}

function parseHeader(line: Fields): TraceHeader {
  const { format, version, origin, subject } = line;
  if (format !== 'coterie-trace') {
    throw new TraceError('badHeader', 1, `expected {"format":"coterie-trace",…}: this is not a trace`);
  }
  if (version !== 1) {
    const advice = 'expected 1: read it with the version of coterie that wrote it';
    throw new TraceError('badVersion', 1, `the trace format has version ${String(version)}, ${advice}`);
  }
  if (origin !== 'sim' && origin !== 'check' && origin !== 'host')
    throw new TraceError('badHeader', 1, 'the header needs an "origin" of sim, check or host');
  if (typeof subject !== 'string') throw new TraceError('badHeader', 1, 'the header needs a string "subject"');
  return line as unknown as TraceHeader;
}

function parseStep(line: Fields, number: number): TraceStep {
  const missing = checkStep(line);
  if (missing !== null) throw new TraceError('badStep', number, missing);
  return line as unknown as TraceStep;
}

/** Validates a parsed line as a trace step. Returns a description of the problem, or null if the step is valid. */
function checkStep(line: Fields): string | null {
  if (typeof line['at'] !== 'number') return 'a step needs a number "at"';
  if ('process' in line) return checkProcessStep(line);
  switch (line['type']) {
    case 'note':
      return checkFields(line, ['text']);
    case 'lost':
    case 'duplicated':
    case 'delayed':
      return checkFields(line, ['from', 'to', 'reason'], ['message']);
    case 'corrupted':
      return checkFields(line, ['from', 'to', 'reason'], ['message', 'corrupted']);
    case 'boot':
    case 'crash':
      return checkFields(line, ['node']);
    case 'spawn':
      return checkFields(line, ['node'], ['birth']);
    case 'retire':
      return checkFields(line, ['node', 'name']);
    case 'beginFlush':
    case 'completeFlush':
      return checkFields(line, ['node', 'storage']);
    default:
      return 'expected a "process", or a "type" of boot, crash, spawn, retire, beginFlush, completeFlush, lost, duplicated, delayed, corrupted or note';
  }
}

function checkFields(line: Fields, strings: readonly string[], objects: readonly string[] = []): string | null {
  const string = strings.find((name) => typeof line[name] !== 'string');
  if (string !== undefined) return `a ${line['type']} needs a string "${string}"`;
  const object = objects.find((name) => !isRecord(line[name]));
  return object === undefined ? null : `a ${line['type']} needs an object "${object}"`;
}

function checkProcessStep({ process, event, choices, effects, updates = [] }: Fields): string | null {
  if (typeof process !== 'string') return '"process" must be an address';
  if (!isRecord(event) || !isEventType(event)) return '"event" must have the type recover, start, message or timer';
  if (!Array.isArray(choices) || !choices.every(Number.isSafeInteger)) return '"choices" must be a list of integers';
  if (!Array.isArray(effects) || !effects.every(isRecord)) return '"effects" must be a list of objects';
  if (!Array.isArray(updates) || !updates.every(isUpdate)) return '"updates" must be a list of [path, value] pairs';
  return null;
}

function isUpdate(update: unknown): boolean {
  const [path]: readonly unknown[] = Array.isArray(update) ? update : [];
  if (!Array.isArray(path) || path.length === 0 || path.length > DEPTH_MAX) return false;
  return path.every((key) => (typeof key === 'string' ? key !== '__proto__' : isCount(key)));
}

function isEventType({ type }: Fields): boolean {
  return type === 'recover' || type === 'start' || type === 'message' || type === 'timer';
}
