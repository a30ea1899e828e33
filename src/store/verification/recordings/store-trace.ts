import type { NodeId } from '../../../kernel/address.ts';
import { anything } from '../../../kernel/data/schema.ts';
import type { Effect, Event, NodeDefinition } from '../../../kernel/process.ts';
import type { Trace, TraceStep } from '../../../kernel/traces/trace.ts';
import { commandsOf } from '../../../replication/batch.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import { decodeBatch } from '../../sharding/formats/command-batch.ts';
import { decodeEnvelope } from '../../sharding/messages.ts';
import { Placeholders } from './placeholders.ts';
import { isPacked, Redactor } from './redactor.ts';
import { SessionAliases } from './session-aliases.ts';

/**
 * Replaces the values, password hashes and session ids in a trace of the store with placeholders. Its effects may then
 * differ from what its inputs cause: see `reexecute`.
 */
export function withoutValues(trace: Trace, nodes: ReadonlyMap<NodeId, NodeDefinition>): Trace {
  const placeholders = new Placeholders(trace.steps);
  const aliases = new SessionAliases(trace.steps, nodes);
  const redactor = new Redactor({
    replace: (owner, value) => placeholders.replace(owner, value),
    rename: (name) => aliases.rename(name),
  });
  return { ...trace, steps: trace.steps.map((step) => redactor.redact(step) as TraceStep) };
}

/** Decodes the commands or the query inside a sharded store's message. Returns null for any other data. */
function unwrap(data: unknown): unknown {
  return data instanceof Uint8Array ? (decodeEnvelope(anything, data) ?? decodeBatch(data)) : null;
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
