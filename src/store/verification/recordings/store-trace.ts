import { decode } from '../../../kernel/data/decode.ts';
import { encode } from '../../../kernel/data/encode.ts';
import { anything } from '../../../kernel/data/schema.ts';
import { FIRST_FORMAT } from '../../../kernel/format-gates.ts';
import type { Effect, Event } from '../../../kernel/process.ts';
import type { Trace, TraceStep } from '../../../kernel/traces/trace.ts';
import { batchOf, commandsOf } from '../../../replication/batch.ts';
import type { Value } from '../../../replication/messages.ts';
import { StoreRequest, StoreResponse } from '../../api/command_pb.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { ROWS } from '../../machine/mvcc/row.ts';
import { type BatchedCommand, decodeBatch, encodeBatch } from '../../sharding/formats/command-batch.ts';
import { STATE_ROW } from '../../sharding/formats/state.ts';
import { decodeEnvelope, encodeEnvelope } from '../../sharding/messages.ts';

/**
 * Redacts a trace of the store by replacing every value with dashes of the same length. The result still replays,
 * unless the run has increments, or transactions that compare values or add to them.
 */
export function withoutValues(trace: Trace): Trace {
  return { ...trace, steps: trace.steps.map((step) => blank(step) as Trace['steps'][number]) };
}

function blank(data: unknown): unknown {
  const content = unwrapEnvelope(data);
  if (content !== null) return encodeEnvelope(anything, blank(content));
  const batch = unwrapBatch(data);
  if (batch !== null) return encodeBatch(blank(batch) as BatchedCommand[]);
  if (typeof data !== 'object' || data === null || data instanceof Uint8Array || data instanceof Set) return data;
  if (data instanceof Map) return new Map(Array.from(data, ([key, item]) => [key, blank(item)]));
  if (Array.isArray(data) && data[0] === STATE_ROW && data[1] instanceof Uint8Array)
    return [STATE_ROW, encode(blank(decode(data[1])))];
  if (Array.isArray(data)) return isRow(data) ? [data[0], blankRow(data[1])] : data.map(blank);
  if (isPacked(data))
    return batchOf(
      blank(commandsOf(data)) as ReturnType<typeof commandsOf>,
      data.timeMs,
      0,
      FIRST_FORMAT.packAllCommands,
    );
  if ('storage' in data && 'key' in data && 'value' in data) {
    const [, value] = blank([data.key, data.value]) as readonly unknown[]; // the result of a storage read
    return { ...data, value };
  }
  return Object.fromEntries(
    Object.entries(data).map(([name, part]) => {
      if (name === 'reply' && Array.isArray(part)) return [name, part.map(blankReplyField)];
      if (!(part instanceof Uint8Array)) return [name, blank(part)];
      if (name === 'reply') return [name, blankReplyField(part)];
      if (name === 'value') return [name, dashes(part)];
      return [name, name === 'body' || name === 'written' ? blankRequest(part) : blank(part)];
    }),
  );
}

/** The only bytes in the flat reply to a command batch, and in the reply to a whole read, are encoded responses. */
function blankReplyField(field: unknown): unknown {
  if (!(field instanceof Uint8Array)) return blank(field);
  return StoreResponse.encode(blank(StoreResponse.decode(field)) as StoreResponse);
}

function isPacked(data: object): data is Extract<Value, { type: 'packed' }> {
  return 'type' in data && data.type === 'packed';
}

function dashes(value: Uint8Array): Uint8Array {
  return new Uint8Array(value.length).fill(0x2d);
}

/** Returns whether a pair is a key-value row in the form that members send to each other. */
function isRow(pair: readonly unknown[]): pair is readonly [string, Uint8Array] {
  const [key, value] = pair;
  return pair.length === 2 && typeof key === 'string' && key.startsWith(ROWS) && value instanceof Uint8Array;
}

function blankRow(row: Uint8Array): Uint8Array {
  const kv = KeyValue.decode(row);
  return kv.value.length === 0 ? row : KeyValue.encode({ ...kv, value: dashes(kv.value) });
}

/**
 * Decodes the encoded command or query inside a sharded store's message, so that the requests and rows in it can be
 * redacted or displayed. Returns null for any other data.
 */
function unwrapEnvelope(data: unknown): unknown {
  return data instanceof Uint8Array ? decodeEnvelope(anything, data) : null;
}

function unwrapBatch(data: unknown): BatchedCommand[] | null {
  return data instanceof Uint8Array ? decodeBatch(data) : null;
}

function unwrap(data: unknown): unknown {
  return unwrapEnvelope(data) ?? unwrapBatch(data);
}

function blankRequest(body: Uint8Array): unknown {
  if (unwrap(body) !== null) return blank(body);
  return StoreRequest.encode(blank(StoreRequest.decode(body)) as StoreRequest);
}

/** Prepares a step for display: decodes commands into requests and omits fields with default values. */
export function readableStep(step: TraceStep): TraceStep {
  if (!('process' in step)) return step;
  return {
    ...step,
    event: readable(step.event) as Event,
    effects: step.effects.map((effect) => (effect.type === 'setTimer' ? effect : (readable(effect) as Effect))),
  };
}

function readable(data: unknown): unknown {
  const content = unwrap(data);
  if (content !== null) return readable(content);
  if (typeof data !== 'object' || data === null || data instanceof Uint8Array || data instanceof Set) return data;
  if (data instanceof Map) return new Map(Array.from(data, ([key, item]) => [key, readable(item)]));
  if (Array.isArray(data)) return data.map(readable);
  if (isPacked(data)) return readable({ type: 'commands', timeMs: data.timeMs, commands: commandsOf(data) });
  const shown = Object.entries(data).filter(([, part]) => !DEFAULT_VALUES.has(part) && !isEmptyBytes(part));
  return Object.fromEntries(
    shown.map(([name, part]) => [
      name,
      readable(name === 'body' && part instanceof Uint8Array ? decodeBody(part) : part),
    ]),
  );
}

function decodeBody(body: Uint8Array): unknown {
  return unwrap(body) ?? StoreRequest.decode(body);
}

const DEFAULT_VALUES: ReadonlySet<unknown> = new Set([0, 0n, false, '', null, 'none']);

function isEmptyBytes(data: unknown): boolean {
  return data instanceof Uint8Array && data.length === 0;
}
