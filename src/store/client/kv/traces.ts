import { isError } from '../../../kernel/realms.ts';

/**
 * The global symbol under which version 1.x of the OpenTelemetry API registers itself. Reading it directly avoids a
 * dependency on that package, works even if the application starts its SDK later, and costs only one property read if
 * OpenTelemetry is not used.
 */
const API: unique symbol = Symbol.for('opentelemetry.js.api.1');
/** These numbers are from OpenTelemetry's `SpanKind` and `SpanStatusCode`. */
const KINDS = { internal: 0, client: 2 };
const ERROR = 2;

interface Span {
  setAttribute(name: string, value: string): void;
  setStatus(status: { readonly code: number }): void;
  end(): void;
}

interface Tracer {
  startActiveSpan<T>(name: string, options: object, work: (span: Span) => T): T;
}

interface Context {
  getValue(key: symbol): unknown;
  setValue(key: symbol, value: unknown): Context;
  deleteValue(key: symbol): Context;
}

interface Api {
  readonly trace?: { getTracer(name: string): Tracer };
  readonly context?: { active(): Context; with<T>(context: Context, work: () => T): T };
}

/** The keys under which the OpenTelemetry API stores the current span and baggage in a context. */
const SPAN = Symbol.for('OpenTelemetry Context Key SPAN');
const BAGGAGE = Symbol.for('OpenTelemetry Baggage Key');
const IS_BACKGROUND = Symbol('coterie background work');

const globals: object & { readonly [API]?: Api } = globalThis;

/**
 * Runs `work` detached from the caller's trace, for background work that outlives the caller. Store requests made by
 * `work`, or by timers that it starts, create no spans.
 */
export function inBackground<T>(work: () => T): T {
  return outsideTrace(work, true);
}

/**
 * Runs a user's callback from inside `inBackground` work, with tracing turned back on. Store requests made by the
 * callback create spans, in new traces.
 */
export function inNewTrace<T>(work: () => T): T {
  return outsideTrace(work, false);
}

/**
 * Wraps a generator so that its own store requests create no spans. The body of the loop that consumes it is still
 * traced as usual.
 */
export function backgroundIterator<T, Result>(steps: AsyncGenerator<T, Result>): AsyncGenerator<T, Result> {
  const next = steps.next.bind(steps);
  return Object.assign(steps, { next: () => inBackground(next) });
}

function outsideTrace<T>(work: () => T, isBackground: boolean): T {
  const contexts = globals[API]?.context;
  if (contexts === undefined) return work();
  const detached = contexts.active().deleteValue(SPAN).deleteValue(BAGGAGE);
  return contexts.with(detached.setValue(IS_BACKGROUND, isBackground), work);
}

/**
 * Whether the current code runs inside `inBackground`, and so must create no spans. False if a callback has since
 * started its own span, so that its requests are traced as usual.
 */
function isBackground(): boolean {
  const context = globals[API]?.context?.active();
  return context?.getValue(IS_BACKGROUND) === true && context.getValue(SPAN) === undefined;
}

/**
 * Runs `work` in a child span of the caller's span. Spans never contain keys, values or error messages, which may be
 * secret.
 * @param kind  `client` for a single request, `internal` for an operation made of several requests
 */
export function traced<T>(operation: string, kind: keyof typeof KINDS, work: () => Promise<T>): Promise<T> {
  const tracer = globals[API]?.trace?.getTracer('coterie');
  if (tracer === undefined || isBackground()) return work();
  const attributes = { 'db.system.name': 'coterie', 'db.operation.name': operation };
  return tracer.startActiveSpan(`coterie ${operation}`, { kind: KINDS[kind], attributes }, async (span) => {
    try {
      return await work();
    } catch (error) {
      span.setAttribute('error.type', errorType(error));
      span.setStatus({ code: ERROR });
      throw error;
    } finally {
      span.end();
    }
  });
}

function errorType(error: unknown): string {
  if (!isError(error)) return '_OTHER';
  return 'code' in error && typeof error.code === 'string' ? error.code : error.name;
}
