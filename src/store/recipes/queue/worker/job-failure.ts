/** What a handler threw, as text that can be stored and logged. */
import { inspect, types } from 'node:util';
import { ERROR_LENGTH_MAX } from '../../../api/calls/job-record.ts';

export interface JobFailure {
  /** The message, followed by those of its causes. */
  readonly error: string;
  /** The stack traces of the error and its causes, or undefined if none has one. */
  readonly stack: string | undefined;
}

const STACK_LENGTH_MAX = 2_000;
const CAUSES_MAX = 5;

/**
 * Extracts the messages and stacks of a thrown value and its causes. Never throws. Omits other properties, because HTTP
 * clients put credentials there.
 */
export function describeFailure(thrown: unknown): JobFailure {
  try {
    const chain = causeChain(thrown);
    const stacks = chain.flatMap((each) => (isError(each) && typeof each.stack === 'string' ? [each.stack] : []));
    const stack = stacks.map((each) => each.slice(0, STACK_LENGTH_MAX)).join('\nCaused by: ');
    return {
      error: chain.map(messageWithInnerErrors).join(': ').slice(0, ERROR_LENGTH_MAX),
      stack: stack || undefined,
    };
  } catch {
    return { error: 'the handler threw a value that cannot be read', stack: undefined };
  }
}

function causeChain(thrown: unknown): unknown[] {
  const chain = [thrown];
  for (let last = thrown; chain.length <= CAUSES_MAX && isError(last); last = last.cause) {
    if (last.cause === undefined || chain.includes(last.cause)) break;
    chain.push(last.cause);
  }
  return chain;
}

function messageWithInnerErrors(thrown: unknown): string {
  const inner = isError(thrown) && 'errors' in thrown && Array.isArray(thrown.errors) ? thrown.errors : [];
  const own = ownMessageOf(thrown);
  return inner.length === 0 ? own : `${own}: ${inner.slice(0, CAUSES_MAX).map(ownMessageOf).join('; ')}`;
}

function ownMessageOf(thrown: unknown): string {
  const message: unknown = isError(thrown) ? thrown.message || thrown.name : thrown;
  return typeof message === 'string' ? message : inspect(message, { depth: 0, breakLength: Number.POSITIVE_INFINITY });
}

function isError(value: unknown): value is Error {
  return types.isNativeError(value) || value instanceof Error;
}
