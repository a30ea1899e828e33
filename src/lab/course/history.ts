/** The requests and replies of a run, and the rules that every test applies to them and to other messages. */

import type { NodeId } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { bodyText } from '../external/reply.ts';
import type { Operation } from '../histories/history.ts';
import { type Counterexample, checkLinearizability } from '../histories/linearizability.ts';
import { APP, type Body, type Lab, type LabTest, TestFailure } from './lab.ts';

/** A request from the application to a node, or that node's reply. A node has at most one pending request. */
export interface ClientEvent {
  readonly type: 'request' | 'reply';
  readonly node: NodeId;
  readonly body: Body;
  /** True for a status query and its reply, which the lab's model does not judge. */
  readonly isQuery: boolean;
}

const JSON_LENGTH_SHOWN = 160;
const OPERATIONS_SHOWN = 5;

/** Formats a body as JSON, shortened for a message. */
export function showJson(body: Body): string {
  const text = bodyText(body);
  return text.length <= JSON_LENGTH_SHOWN ? text : `${text.slice(0, JSON_LENGTH_SHOWN)}…`;
}

/** Returns the request of `node` that has no reply yet, or null. */
export function pendingRequest(events: readonly ClientEvent[], node: NodeId): ClientEvent | null {
  const last = events.findLast((event) => event.node === node);
  return last?.type === 'request' ? last : null;
}

/** Returns a failure if a reply is unexpected or malformed. */
export function checkReply(lab: Lab, node: NodeId, request: Body | null, reply: Body): TestFailure | null {
  const sent = `${node} sent ${showJson(reply)} to ${APP}`;
  if (request === null)
    return new TestFailure('interface', `${sent}, but has no pending request: reply to each request exactly once`);
  const problem = lab.checkReply?.(request, reply) ?? null;
  return problem === null ? null : new TestFailure('interface', `${sent} in reply to ${showJson(request)}: ${problem}`);
}

/** Returns a failure if the lab does not allow a message between these nodes. */
export function checkDestination(
  lab: Lab,
  { nodes }: Pick<LabTest, 'nodes'>,
  from: NodeId,
  to: NodeId,
): TestFailure | null {
  if (to === APP || to === from) return null;
  const [sender, receiver] = [from, to].map((node) => (Object.hasOwn(nodes, node) ? nodes[node] : undefined));
  if (sender === undefined || receiver === undefined) {
    const known = [...Object.keys(nodes), APP].join(', ');
    return new TestFailure('interface', `${from} sent a message to '${to}', which does not exist; expected: ${known}`);
  }
  if (lab.maySend?.(sender.role, receiver.role) ?? true) return null;
  const rule = `in this lab, a node with the role '${sender.role}' must not send to one with the role '${receiver.role}'`;
  return new TestFailure('interface', `${from} sent a message to ${to}: ${rule}`);
}

/** Returns a failure if the history is not linearizable. A search that reaches its limit is not held against the solution. */
export function checkHistory(lab: Lab, events: readonly ClientEvent[]): TestFailure | null {
  const history = operationsOf(events);
  const result = findViolation(history, modelFor(lab, history));
  if (result === null) return null;
  const { longestPrefix, cannotPlace, concurrent } = result;
  const list = (heading: string, operations: readonly Operation<Body, Body>[]): string[] =>
    operations.length === 0 ? [] : [heading, ...operations.slice(-OPERATIONS_SHOWN).map(describeOperation)];
  const lines = [
    'no order of the operations, each executed once between its request and its reply, explains this reply:',
    describeOperation(cannotPlace),
    ...list('The longest order that explains the other replies ends with:', longestPrefix),
    ...list('These operations ran at the same time:', concurrent),
  ];
  return new TestFailure('linearizability', lines.join('\n'));
}

export function modelFor({ model, refineModel }: Lab, operations: readonly Operation<Body, Body>[]): Lab['model'] {
  const requests = operations.map(({ input }) => input);
  return refineModel?.(model, requests) ?? model;
}

/**
 * Checks a history. If it was linearizable before its last reply, that reply is blamed. The checker may name an earlier
 * one that contradicts it, such as a correct read before a retry was executed again.
 */
export function findViolation(
  operations: readonly Operation<Body, Body>[],
  model: Lab['model'],
): Omit<Counterexample<unknown, Body, Body>, 'state'> | null {
  const result = checkLinearizability(operations, model);
  if (result.linearizable !== false) return null;
  const last = operations.reduce((a, b) => ((b.completeAt ?? -1) > (a.completeAt ?? -1) ? b : a));
  if (last === result.cannotPlace) return result;
  const before = operations.map((each) => (each === last ? { ...each, completeAt: null, output: undefined } : each));
  const explained = checkLinearizability(before, model);
  if (explained.linearizable !== true) return result;
  const { partition } = result;
  const others = operations.filter((each) => each !== last && (model.partition?.(each.input) ?? '') === partition);
  const longestPrefix = (explained.orders.get(partition) ?? []).filter((each) => others.includes(each));
  return {
    partition,
    cannotPlace: last,
    longestPrefix,
    concurrent: others.filter((each) => !longestPrefix.includes(each)),
  };
}

/** An event's index serves as its time, so that no two events are simultaneous. */
function operationsOf(events: readonly ClientEvent[]): Operation<Body, Body>[] {
  const operations: Operation<Body, Body>[] = [];
  const pending = new Map<NodeId, number>();
  for (const [time, { type, node, body, isQuery }] of events.entries()) {
    if (isQuery) continue;
    if (type === 'request') {
      pending.set(node, operations.length);
      operations.push({ client: node, invokeAt: time, input: body, completeAt: null, output: undefined });
      continue;
    }
    const index = pending.get(node);
    const operation = index === undefined ? undefined : operations[index];
    assert(index !== undefined && operation !== undefined, `a reply of ${node} has no request`);
    operations[index] = { ...operation, completeAt: time, output: body };
  }
  return operations;
}

function describeOperation({ client, input, output }: Operation<Body, Body>): string {
  return `  ${client}: ${showJson(input)} → ${output === undefined ? 'no reply yet' : showJson(output)}`;
}
