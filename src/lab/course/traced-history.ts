/** Reads the clients' history from the steps of a trace. The studio runs this file in the browser. */
import type { TraceStep } from '../../kernel/traces/trace.ts';
import type { Operation } from '../histories/history.ts';
import type { ClientEvent } from './history.ts';
import { APP, type Body } from './lab.ts';

export interface TracedEvent extends ClientEvent {
  /** Number of the step in which the node received the request, or sent the reply. Steps count from 1. */
  readonly step: number;
}

/**
 * Returns the history after `steps`.
 * @param queries  numbers of the steps whose request is a status query
 * @param before  the history before `steps`, and the number of steps that it covers. Default: none
 */
export function clientEventsOf(
  steps: readonly TraceStep[],
  queries: readonly number[],
  before: { readonly events: readonly TracedEvent[]; readonly steps: number } = { events: [], steps: 0 },
): TracedEvent[] {
  const events = [...before.events];
  for (const [index, traced] of steps.entries()) {
    if (!('process' in traced)) continue;
    const { process: node, event, effects } = traced;
    const step = before.steps + index + 1;
    if (event.type === 'message' && event.from === APP)
      events.push({ type: 'request', node, body: event.message as Body, isQuery: queries.includes(step), step });
    for (const effect of effects) {
      if (effect.type !== 'send' || effect.to !== APP) continue;
      const isQuery = events.findLast((earlier) => earlier.node === node)?.isQuery === true;
      events.push({ type: 'reply', node, body: effect.message as Body, isQuery, step });
    }
  }
  return events;
}

/**
 * Pairs requests with their replies, and leaves out status queries and replies to no request. Times are step numbers,
 * so `invokeAt` identifies an operation.
 */
export function tracedOperations(events: readonly TracedEvent[]): Operation<Body, Body>[] {
  return events.flatMap(({ type, node, body, isQuery, step }, index) => {
    if (type !== 'request' || isQuery) return [];
    const next = events.find((later, at) => at > index && later.node === node);
    const reply = next?.type === 'reply' ? next : undefined;
    return { client: node, invokeAt: step, input: body, completeAt: reply?.step ?? null, output: reply?.body };
  });
}
