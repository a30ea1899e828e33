/** Validates a program's reply, and converts its parts to and from the plain data that the runtimes hold. */
import { type Address, nodeOf } from '../../kernel/address.ts';
import { equalInOrder } from '../../kernel/data/equal.ts';
import type { Json } from '../../kernel/data/json.ts';
import { print } from '../../kernel/data/print.ts';
import { isRecord } from '../../kernel/is-object.ts';
import type { Message } from '../../kernel/process.ts';
import { nearest } from '../../kernel/text/nearest.ts';
import { printableLines } from '../../kernel/text/printable.ts';
import { ParsedJson, writeJson } from './exact-json.ts';
import { excerpt, LOG_TO_STDERR, ProgramError } from './program.ts';

/** The maximum number of messages, timers and outputs in one reply, and separately of its records. */
const EFFECTS_MAX = 1_000;
const RECORDS_MAX = 100_000;
const ERROR_LENGTH_MAX = 4_000;
/** The field in which a message or record carries its original text, if JavaScript values cannot hold all of it. */
const EXACT = '$json';

export type TimerChange =
  | { readonly type: 'set'; readonly name: string; readonly minMs: number; readonly maxMs: number }
  | { readonly type: 'cancel'; readonly name: string };

export interface Reply {
  readonly state: Json;
  /** The text of the state, or null if `JSON.stringify` restores it. */
  readonly exactState: string | null;
  readonly checkpoint: readonly unknown[] | null;
  readonly persist: readonly unknown[];
  readonly send: readonly { readonly dest: string; readonly body: Message }[];
  readonly timers: readonly TimerChange[];
  readonly output: readonly unknown[];
  readonly warning: string | null;
}

type Fields = Readonly<Record<string, unknown>>;

interface ReplyLine {
  readonly line: string;
  readonly json: ParsedJson;
  readonly reply: Fields;
}

/** A running program checks each line just before its node does. Parsed values are never modified, so both share them. */
let latest: ReplyLine | null = null;

/**
 * Parses a line that has the outline of a reply. Any other line may be a stray print, with the real reply still to come.
 * @throws ProgramError
 */
export function parseReplyLine(line: string): ReplyLine {
  if (latest?.line === line) return latest;
  const json = new ParsedJson(line);
  const reply = json.value;
  if (!isRecord(reply) || !('state' in reply || 'error' in reply)) {
    const found = isRecord(reply) ? Object.keys(reply).find((key) => nearest(key, ['state']) !== null) : undefined;
    const hint = found === undefined ? LOG_TO_STDERR : `did you mean "state" instead of "${excerpt(found)}"?`;
    throw invalid(
      `a reply must be an object with "state" or "error", but the program printed ${excerpt(line)}; ${hint}`,
    );
  }
  requireFields('the reply', reply, ['state', 'send', 'timers', 'checkpoint', 'persist', 'output', 'warning', 'error']);
  latest = { line, json, reply };
  return latest;
}

/**
 * @param self  the address of the node that replied
 * @param peers  the nodes to which it may send, or null for any
 * @throws ProgramError
 */
export function parseReply(line: string, self: string, peers: readonly string[] | null): Reply {
  const { json, reply } = parseReplyLine(line);
  const { state, error, checkpoint, warning = null } = reply;
  if (error !== undefined && (error !== null || state === undefined)) throw thrownBy(error);
  if (warning !== null && typeof warning !== 'string') throw mismatch('"warning"', 'a string', warning);
  const [send, timers, output] = [listIn(reply, 'send'), listIn(reply, 'timers'), listIn(reply, 'output')];
  requireAtMost(send.length + timers.length + output.length, EFFECTS_MAX, 'messages, timers and outputs');
  return {
    state: state as Json,
    exactState: json.exactText(reply, 'state'),
    checkpoint: checkpoint === undefined || checkpoint === null ? null : recordsOf(json, listIn(reply, 'checkpoint')),
    persist: recordsOf(json, listIn(reply, 'persist')),
    send: send.map((each, index) => sendOf(json, each, `send[${index}]`, self, peers)),
    timers: timers.map((each, index) => timerOf(each, `timers[${index}]`)),
    output,
    warning: warning && printableLines(warning.slice(0, ERROR_LENGTH_MAX)),
  };
}

function thrownBy(error: unknown): ProgramError {
  if (typeof error !== 'string') return mismatch('"error"', 'a string', error);
  const text = error.trimEnd().replaceAll('\r\n', '\n');
  const half = ERROR_LENGTH_MAX / 2;
  const shown = text.length > ERROR_LENGTH_MAX ? `${text.slice(0, half)}\n…\n${text.slice(-half)}` : text;
  return new ProgramError(
    'threw',
    `the program reported an error:${shown.includes('\n') ? '\n' : ' '}${printableLines(shown)}`,
  );
}

/** Null counts as an empty list, because Go writes one that way. */
function listIn(reply: Fields, name: string): readonly unknown[] {
  const list = reply[name] ?? [];
  if (!Array.isArray(list)) throw mismatch(`"${name}"`, 'a list', list);
  return list;
}

function recordsOf(json: ParsedJson, records: readonly unknown[]): unknown[] {
  requireAtMost(records.length, RECORDS_MAX, 'records');
  return records.map((record, index) => {
    const text =
      json.exactText(records, index) ?? (isRecord(record) && EXACT in record ? JSON.stringify(record) : null);
    return text === null ? record : { [EXACT]: text };
  });
}

/** Returns the JSON text of a record of a `Reply`. */
export function recordText(record: unknown): string {
  return isRecord(record) && EXACT in record ? String(record[EXACT]) : JSON.stringify(record);
}

function sendOf(
  json: ParsedJson,
  sent: unknown,
  path: string,
  self: string,
  peers: readonly string[] | null,
): Reply['send'][number] {
  requireFields(path, sent, ['src', 'dest', 'body']);
  const { src = self, dest, body } = sent;
  if (src !== self) throw mismatch(`${path}.src`, `the node itself, "${self}"`, src);
  if (typeof dest !== 'string' || !/^[^/]+(?:\/.+)?$/s.test(dest))
    throw mismatch(`${path}.dest`, 'the name of a node', dest);
  if (peers !== null && dest !== self && !peers.includes(nodeOf(dest as Address))) {
    throw invalid(
      `${path}.dest names the node "${excerpt(dest)}", which does not exist; expected one of: ${peers.join(', ')}`,
    );
  }
  if (!isRecord(body)) throw mismatch(`${path}.body`, 'an object', body);
  const { type } = body;
  if (typeof type !== 'string') throw mismatch(`${path}.body.type`, 'a string', type);
  if (EXACT in body) throw invalid(`${path}.body must not have the field "${EXACT}", which is reserved`);
  const text = json.exactText(sent, 'body');
  return { dest, body: { ...body, type, ...(text !== null && { [EXACT]: text }) } };
}

/** Returns the JSON text of a message. The original text counts only if the network has not corrupted the message. */
export function bodyText(message: Message): string {
  if (!(EXACT in message)) return writeJson(message, 'body');
  const { [EXACT]: text, ...body } = message;
  try {
    if (typeof text === 'string' && equalInOrder(new ParsedJson(text).value, body)) return text;
  } catch (error) {
    if (!(error instanceof ProgramError)) throw error;
  }
  return writeJson(body, 'body');
}

function timerOf(timer: unknown, path: string): TimerChange {
  requireFields(path, timer, ['name', 'ms', 'max_ms', 'cancel']);
  const { name, ms, max_ms: maxMs = ms, cancel = false } = timer;
  if (typeof name !== 'string') throw mismatch(`${path}.name`, 'a string', name);
  if (typeof cancel !== 'boolean') throw mismatch(`${path}.cancel`, 'true or false', cancel);
  if (cancel && maxMs !== undefined) throw invalid(`${path} must have either "ms" or "cancel", but has both`);
  if (cancel) return { type: 'cancel', name };
  if (typeof ms !== 'number' || ms < 0) throw mismatch(`${path}.ms`, 'a number of milliseconds, 0 or more', ms);
  if (typeof maxMs !== 'number' || maxMs < ms)
    throw mismatch(`${path}.max_ms`, `a number, ${ms} ("ms") or more`, maxMs);
  return { type: 'set', name, minMs: ms, maxMs };
}

function requireFields(what: string, value: unknown, known: readonly string[]): asserts value is Fields {
  if (!isRecord(value)) throw mismatch(what, 'an object', value);
  const unknown = Object.keys(value).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const meant = nearest(excerpt(unknown), known);
  const hint = meant === null ? `expected one of: ${known.join(', ')}` : `did you mean "${meant}"?`;
  throw invalid(`${what} has the unknown field "${excerpt(unknown)}"; ${hint}`);
}

function requireAtMost(count: number, limit: number, what: string): void {
  if (count > limit) throw new ProgramError('flood', `a reply may have at most ${limit} ${what}, but has ${count}`);
}

function mismatch(what: string, expected: string, found: unknown): ProgramError {
  return invalid(`${what} must be ${expected}, but is ${found === undefined ? 'missing' : excerpt(print(found))}`);
}

function invalid(problem: string): ProgramError {
  return new ProgramError('invalidReply', problem);
}
