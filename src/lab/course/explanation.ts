/** Locates a failure in the steps of a trace, for the studio, which runs this file in the browser. */
import { isRecord } from '../../kernel/is-object.ts';
import type { Trace, TraceStep } from '../../kernel/traces/trace.ts';
import type { Operation } from '../histories/history.ts';
import {
  type ClientEvent,
  checkDestination,
  checkHistory,
  checkReply,
  findViolation,
  modelFor,
  pendingRequest,
  showJson,
} from './history.ts';
import { APP, type Body, type Lab, type LabTest, TestFailure } from './lab.ts';
import { clientEventsOf, type TracedEvent, tracedOperations } from './traced-history.ts';

/** The note in a trace that separates the simulated steps from those that the model checker found. */
export const SEARCH_NOTE = 'model checking starts here';

/** A failure with its place in a trace. Operations are named by the number of the step that has their request. */
export interface LocatedFailure {
  readonly property: string;
  /** The text that `lab test` prints. */
  readonly message: string;
  /** Number of the step from which the run is a failure. */
  readonly step: number;
  /** Number of the step that the message is about: the wrong reply, or the request that got none. */
  readonly shownStep: number;
  /** The operation whose reply is wrong or missing, or null. */
  readonly offending: number | null;
  /** The longest order that explains the other replies. */
  readonly order: readonly number[];
  /** The operations that ran at the same time as `offending`, and are not in `order`. */
  readonly concurrent: readonly number[];
  /** The operations that cannot affect `offending`, such as those on other keys. */
  readonly unrelated: readonly number[];
}

/** What the trace of a failed test stores as `options.explanation`. These names are a stored format. */
export interface Explanation {
  /** The test's description. */
  readonly description: string;
  /** Null if the trace has only the nodes' boots, and is there to be continued. */
  readonly failure: LocatedFailure | null;
  /** The steps as `lab test` prints them. */
  readonly excerpt: string;
  /** Numbers of the steps whose request is a status query. */
  readonly queries: readonly number[];
  /** Whether the last step timed out, so that repeating it would take long. */
  readonly endsInHang: boolean;
  /** The requests that the user can send. Default: those in the trace. */
  readonly requests?: readonly Pick<ClientEvent, 'node' | 'body'>[];
}

/** Returns the lab and the test that a trace's `subject` names, or null if it is not from `lab test`. */
export function testOf({ header }: Trace): { readonly lab: string; readonly test: string } | null {
  const [, lab, test] = /^lab:([a-z0-9-]+)\/([a-z0-9-]+)$/.exec(header.subject) ?? [];
  return lab === undefined || test === undefined ? null : { lab, test };
}

/** Returns null for a trace that has no valid explanation, such as one from version 0.3. */
export function explanationOf(trace: Trace): Explanation | null {
  const { hasStates, options } = trace.header;
  const explanation = hasStates === true && isRecord(options) ? options['explanation'] : null;
  if (testOf(trace) === null || !isRecord(explanation)) return null;
  const { description, failure, excerpt, queries, requests = [] } = explanation;
  const isValid =
    [description, excerpt].every((text) => typeof text === 'string') &&
    Array.isArray(queries) &&
    Array.isArray(requests) &&
    requests.every(
      (request) => isRecord(request) && typeof request['node'] === 'string' && isRecord(request['body']),
    ) &&
    (failure === null || isFailureIn(trace, failure));
  return isValid ? (explanation as unknown as Explanation) : null;
}

function isFailureIn({ steps }: Trace, failure: unknown): boolean {
  if (!isRecord(failure)) return false;
  const { property, message, step, shownStep, order, concurrent, unrelated } = failure;
  const isStep = (value: unknown): boolean =>
    typeof value === 'number' && Number.isInteger(value) && value >= 0 && value <= steps.length;
  return (
    [property, message].every((text) => typeof text === 'string') &&
    [order, concurrent, unrelated].every(Array.isArray) &&
    [step, shownStep].every(isStep)
  );
}

export function withExplanation({ header, steps }: Trace, explanation: Explanation): Trace {
  return { header: { ...header, options: Object.assign({}, header.options, { explanation }) }, steps };
}

/** Returns the numbers of the steps that have the status queries among the requests that a test sent. */
export function queriesIn(steps: readonly TraceStep[], sent: readonly ClientEvent[]): number[] {
  const requests = Map.groupBy(
    sent.filter(({ type }) => type === 'request'),
    ({ node }) => node,
  );
  return clientEventsOf(steps, [])
    .filter(({ type, node }) => type === 'request' && requests.get(node)?.shift()?.isQuery === true)
    .map(({ step }) => step);
}

const NO_OPERATIONS = { offending: null, order: [], concurrent: [], unrelated: [] } as const;

/** Locates the failure with which a test's run ended. */
export function locateFailure(
  lab: Lab,
  test: LabTest,
  { property, message }: TestFailure,
  steps: readonly TraceStep[],
  queries: readonly number[],
): LocatedFailure {
  const events = clientEventsOf(steps, queries);
  const found = findFailure(lab, test, events, steps, 0);
  if (found?.property === property) return { ...found, message };
  const atEnd = { property, message, step: steps.length, shownStep: steps.length, ...NO_OPERATIONS };
  const last = events.at(-1);
  const lastStep = steps.at(-1);
  // A test that fails as soon as it has a reply objects to that reply.
  if (last?.type === 'reply' && lastStep !== undefined && 'process' in lastStep && lastStep.process === APP)
    return { ...atEnd, shownStep: last.step };
  // Requests of nodes that the test has cut off may be pending too, so look for the one that the message quotes.
  const unanswered = events.find(
    (event) =>
      pendingRequest(events, event.node) === event &&
      message.includes(event.node) &&
      message.includes(showJson(event.body)),
  );
  return unanswered === undefined ? atEnd : { ...atEnd, shownStep: unanswered.step, offending: unanswered.step };
}

/**
 * Applies the rules of every test to steps, and returns the first violation.
 * @param events  the history up to the end of `steps`
 * @param stepsBefore  number of earlier steps, which are known to be correct
 */
export function findFailure(
  lab: Lab,
  test: LabTest,
  events: readonly TracedEvent[],
  steps: readonly TraceStep[],
  stepsBefore: number,
): LocatedFailure | null {
  const broken = firstBrokenRule(lab, test, events, steps, stepsBefore);
  const wellFormed = events.filter(({ step }) => broken === null || step < broken.step);
  const hasNewReply = wellFormed.some(({ type, step }) => type === 'reply' && step > stepsBefore);
  return (hasNewReply ? findWrongReply(lab, wellFormed) : null) ?? broken;
}

function firstBrokenRule(
  lab: Lab,
  test: LabTest,
  events: readonly TracedEvent[],
  steps: readonly TraceStep[],
  stepsBefore: number,
): LocatedFailure | null {
  const replies = Map.groupBy(
    events.filter(({ type }) => type === 'reply'),
    ({ step }) => step,
  );
  for (const [index, traced] of steps.entries()) {
    if (!('process' in traced)) continue;
    const step = stepsBefore + index + 1;
    const at = ({ property, message }: TestFailure): LocatedFailure => {
      return { property, message, step, shownStep: step, ...NO_OPERATIONS };
    };
    if (traced.error !== undefined) return at(new TestFailure('program', traced.error));
    for (const effect of traced.effects) {
      const failure = effect.type === 'send' ? checkDestination(lab, test, traced.process, effect.to) : null;
      if (failure !== null) return at(failure);
    }
    for (const reply of replies.get(step) ?? []) {
      const previous = events.slice(0, events.indexOf(reply)).findLast(({ node }) => node === reply.node);
      const request = previous?.type === 'request' ? previous : undefined;
      const failure = checkReply(lab, reply.node, request?.body ?? null, reply.body);
      if (failure !== null) return { ...at(failure), offending: request?.step ?? null };
    }
  }
  return null;
}

function findWrongReply(lab: Lab, events: readonly TracedEvent[]): LocatedFailure | null {
  const failure = checkHistory(lab, events);
  if (failure === null) return null;
  const operations = tracedOperations(events);
  const model = modelFor(lab, operations);
  const result = findViolation(operations, model);
  if (result === null) return null;
  const { cannotPlace, longestPrefix, concurrent, partition } = result;
  const idOf = ({ invokeAt }: Operation<Body, Body>): number => invokeAt;
  const step = Math.max(...operations.map(({ completeAt }) => completeAt ?? 0));
  return {
    property: failure.property,
    message: failure.message,
    step,
    shownStep: cannotPlace.completeAt ?? step,
    offending: idOf(cannotPlace),
    order: longestPrefix.map(idOf),
    concurrent: concurrent.map(idOf),
    unrelated: operations.filter(({ input }) => (model.partition?.(input) ?? '') !== partition).map(idOf),
  };
}
