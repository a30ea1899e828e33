/**
 * Tracing spans for jobs, named after OpenTelemetry's semantic conventions for messaging.
 *
 * A call that adds jobs is a producer span, whose `traceparent` each job stores in its state key. Each attempt is a
 * consumer span. It is the producer's child, as in BullMQ, and also links to it, as the conventions require.
 */
import { activeTracer, inSpan, markFailed, type Span, startSpan, traceparentOf } from '../../client/kv/traces.ts';

/** The span of a call that adds jobs. */
export interface ProducerSpan {
  /** Undefined if nothing is traced. */
  readonly traceparent: string | undefined;
  /**
   * Records the added jobs on the span.
   * @param ids  one for each job, or null if that job's id is not known yet
   */
  describe(ids: readonly (string | null)[]): void;
}

/** The fields of `HeldJob` that a handler's span needs. */
interface Attempt {
  readonly id: string;
  readonly attempt: number;
  readonly traceparent: string | undefined;
  readonly state: { readonly fence: Error | null; readonly outcome: { readonly type: string } | null };
  settled(): Promise<unknown> | null;
}

const UNTRACED: ProducerSpan = { traceparent: undefined, describe() {} };

export class JobSpans {
  readonly #queue: string;

  constructor(queue: string) {
    this.#queue = queue;
  }

  /** Traces a call that writes its jobs itself. */
  send<T>(add: (span: ProducerSpan) => Promise<T>): Promise<T> {
    const tracer = activeTracer();
    if (tracer === null) return add(UNTRACED);
    const options = { kind: 'producer', attributes: this.#attributes('add', 'send') } as const;
    return inSpan(tracer, `add ${this.#queue}`, options, (span) => add(toProducerSpan(span)));
  }

  /** Traces a call that only prepares jobs, for a transaction to write. */
  create<T>(prepare: (span: ProducerSpan) => T): T {
    const tracer = activeTracer();
    if (tracer === null) return prepare(UNTRACED);
    const options = { kind: 'producer', attributes: this.#attributes('add', 'create') } as const;
    return startSpan(tracer, `add ${this.#queue}`, options, (span) => {
      try {
        return prepare(toProducerSpan(span));
      } catch (error) {
        markFailed(span, error);
        throw error;
      } finally {
        span.end();
      }
    });
  }

  /** Traces one attempt at a job. */
  process(job: Attempt, callHandler: () => Promise<unknown>): Promise<unknown> {
    const tracer = activeTracer();
    if (tracer === null) return callHandler();
    const attributes = {
      ...this.#attributes('process', 'process'),
      'messaging.message.id': job.id,
      'coterie.job.attempt': job.attempt,
    };
    const options = { kind: 'consumer', attributes, traceparent: job.traceparent } as const;
    return startSpan(tracer, `process ${this.#queue}`, options, (span) => untilHandled(span, job, callHandler));
  }

  #attributes(operation: string, type: 'create' | 'send' | 'process'): Record<string, string> {
    return {
      'messaging.system': 'coterie',
      'messaging.destination.name': this.#queue,
      'messaging.operation.name': operation,
      'messaging.operation.type': type,
    };
  }
}

/** Traces one attempt at a cron run. The run has no producer span, so it starts a new trace. */
export function traceCronRun(cron: string, job: Attempt, callHandler: () => Promise<unknown>): Promise<unknown> {
  const tracer = activeTracer();
  if (tracer === null) return callHandler();
  const options = { kind: 'internal', attributes: { 'coterie.job.attempt': job.attempt } } as const;
  return startSpan(tracer, `cron ${cron}`, options, (span) => untilHandled(span, job, callHandler));
}

/**
 * Calls the handler, and ends its span. The span fails if the job timed out or was cancelled, even if the handler
 * returns. It succeeds if the job was completed, even if the handler then throws.
 */
async function untilHandled(span: Span, job: Attempt, callHandler: () => Promise<unknown>): Promise<unknown> {
  try {
    const result = await callHandler();
    if (job.state.fence !== null) markFailed(span, job.state.fence);
    return result;
  } catch (error) {
    await job.settled();
    if (job.state.outcome?.type !== 'completed') markFailed(span, error);
    throw error;
  } finally {
    span.end();
  }
}

function toProducerSpan(span: Span): ProducerSpan {
  return {
    traceparent: traceparentOf(span),
    describe(ids) {
      const [first = null] = ids;
      if (ids.length !== 1) span.setAttribute('messaging.batch.message_count', ids.length);
      else if (first !== null) span.setAttribute('messaging.message.id', first);
    },
  };
}
