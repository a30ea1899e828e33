import { equal } from '../../../kernel/data/equal.ts';
import { print } from '../../../kernel/data/print.ts';
import { HistoryError } from '../history.ts';
import { type Call, createTimeParser, isTime, type ReadTime } from './call.ts';
import {
  type Fields,
  type Form,
  hasFields,
  keyNameOf,
  malformed,
  nameOf,
  refuseMisspeltFields,
  requireFields,
} from './form.ts';

const TYPES = ['invoke', 'ok', 'fail', 'info'] as const;
type EventType = (typeof TYPES)[number];

const FIELDS = ['type', 'process', 'f', 'value', 'key', 'time'] as const;
type Field = (typeof FIELDS)[number];

interface Event {
  readonly line: number;
  readonly fields: Fields<Field>;
  readonly type: EventType;
  readonly process: string;
  readonly f: string;
  readonly value: unknown;
  /** Null if the event has no key. */
  readonly key: unknown;
  /** Null if the event has no time. */
  readonly time: ReadTime | null;
}

/**
 * Parses a Jepsen history, pairing each `invoke` event with its process's completion: `ok` (succeeded), `fail` (had no
 * effect) or `info` (indeterminate). An invocation with no completion is also indeterminate. An `info` event with no
 * invocation, such as a nemesis writes, is ignored.
 *
 * Uses the events' `time` fields if every event has one, and their order in the file otherwise.
 */
export function parseEvents(forms: readonly Form[]): Call[] {
  const events = forms.map(parseEvent);
  const clients = new Set(events.filter(({ type }) => type === 'invoke').map(({ process }) => process));
  const times = events.flatMap(({ time }) => time ?? []);
  const hasTimes = times.length === events.length;
  const readClock = createTimeParser(times);
  const open = new Map<string, { readonly event: Event; readonly at: number }>();
  const calls: Call[] = [];
  events.forEach((event, index) => {
    const { process, type } = event;
    if (!clients.has(process) && type === 'info') return;
    refuseMisspeltFields(event.fields, event.line, FIELDS);
    const at = hasTimes ? readClock(event.time ?? index) : index;
    const begun = open.get(process);
    if (type === 'invoke') {
      if (begun !== undefined) throw overlapping(event, begun.event);
      open.set(process, { event, at });
      return;
    }
    if (begun === undefined) {
      // A client may also log an `info` event between operations.
      if (type === 'info') return;
      const what = `process ${process} completes ${event.f} but has no pending invocation`;
      throw malformed(event.line, `${what}: every '${type}' must follow an 'invoke' by the same process`);
    }
    open.delete(process);
    requireMatchingCompletion(begun.event, event);
    if (at < begun.at) {
      const what = `completion at time ${at} precedes its invocation at time ${begun.at} on line ${begun.event.line}`;
      throw malformed(event.line, `${what}: all times must come from one clock`);
    }
    calls.push(callOf(begun.event, begun.at, { event, at }));
  });
  for (const { event, at } of open.values()) calls.push(callOf(event, at, null));
  return calls.sort((a, b) => a.invokeAt - b.invokeAt || a.line - b.line);
}

function callOf(
  { line, process, f, value, key }: Event,
  invokeAt: number,
  end: { readonly event: Event; readonly at: number } | null,
): Call {
  const outcome = end?.event.type === 'ok' ? 'ok' : end?.event.type === 'fail' ? 'failed' : 'unknown';
  const completeAt = outcome === 'unknown' ? null : (end?.at ?? null);
  return {
    line,
    client: process,
    invokeAt,
    completeAt,
    outcome,
    f,
    key,
    value,
    answer: end?.event.value,
    endLine: end?.event.line ?? line,
  };
}

/** Tells an event from a whole operation, even if it lacks some of its fields. */
export function isEvent(value: unknown): value is Fields<Field> {
  if (!hasFields(value)) return false;
  const count = (names: readonly string[]): number => names.filter((name) => name in value).length;
  return (
    count(['process', 'type']) === 2 || count(['process', 'type', 'f']) > count(['client', 'input', 'invokeAt']) * 2
  );
}

function parseEvent({ line, value }: Form): Event {
  if (!isEvent(value)) {
    throw malformed(line, `expected an event with type, process and f, found ${print(value).slice(0, 80)}`);
  }
  requireFields(value, line, 'event', ['type', 'process'], FIELDS);
  const type = TYPES.find((each) => each === value.type);
  if (type === undefined) {
    throw malformed(line, `type is ${print(value.type)}: expected ${TYPES.join(', ')}`);
  }
  if (value.time !== undefined && value.time !== null && !isTime(value.time)) {
    throw malformed(line, `time is ${print(value.time)}: expected a number`);
  }
  return {
    line,
    fields: value,
    type,
    process: nameOf(value.process),
    f: nameOf(value.f),
    value: value.value,
    key: value.key ?? null,
    time: value.time ?? null,
  };
}

/** Throws unless the completion has the same function and key as its invocation. */
function requireMatchingCompletion(begun: Event, end: Event): void {
  const { process, line } = begun;
  const invocation = `the invocation by process ${process} on line ${line}`;
  if (end.f !== begun.f) {
    throw malformed(end.line, `completion has f ${end.f}, but ${invocation} has f ${begun.f}: they must match`);
  }
  if (end.key !== null && !equal(end.key, begun.key)) {
    const keyBegun = begun.key === null ? 'no key' : `key ${keyNameOf(begun.key)}`;
    const what = `completion of ${end.f} has key ${keyNameOf(end.key)}, but ${invocation} has ${keyBegun}`;
    throw malformed(end.line, `${what}: they must match`);
  }
}

function overlapping(event: Event, begun: Event): HistoryError {
  const what = `process ${event.process} invokes ${event.f} while its ${begun.f} from line ${begun.line} is still pending`;
  const advice =
    "complete each operation with 'ok', 'fail' or 'info', and give concurrent operations different processes";
  return new HistoryError('overlapping', `line ${event.line}: ${what}: ${advice}`);
}
