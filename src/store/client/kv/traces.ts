import { isError } from '../../../kernel/realms.ts';
import { leaveBodies } from './transact/bodies.ts';

/**
 * The global symbol under which version 1.x of the OpenTelemetry API registers itself. Reading it directly avoids a
 * dependency on that package, works even if the application starts its SDK later, and costs only one property read if
 * OpenTelemetry is not used.
 */
const API: unique symbol = Symbol.for('opentelemetry.js.api.1');
/** These numbers are from OpenTelemetry's `SpanKind` and `SpanStatusCode`. */
const KINDS = { internal: 0, client: 2, producer: 3, consumer: 4 };
const ERROR = 2;
/** Version 00 of the W3C Trace Context header. An id of only zeros is invalid. */
const TRACEPARENT = /^00-(?!0{32})([0-9a-f]{32})-(?!0{16})([0-9a-f]{16})-([0-9a-f]{2})$/;

interface SpanContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly traceFlags: number;
  readonly isRemote?: boolean;
}

export interface Span {
  spanContext(): SpanContext;
  setAttribute(name: string, value: string | number): void;
  setStatus(status: { readonly code: number }): void;
  end(): void;
}

export interface SpanOptions {
  readonly kind: keyof typeof KINDS;
  readonly attributes: Readonly<Record<string, string | number>>;
  /**
   * The W3C `traceparent` of a span in any process, which becomes the parent and a link. Ignored if it is malformed.
   */
  readonly traceparent?: string | undefined;
}

export interface Tracer {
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
 * `work`, or by timers that it starts, create no spans. They also do not belong to any transaction that the caller is
 * in.
 */
export function inBackground<T>(work: () => T): T {
  return leaveBodies(() => outsideTrace(work, true));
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
export function traced<T>(operation: string, kind: 'client' | 'internal', work: () => Promise<T>): Promise<T> {
  const tracer = activeTracer();
  if (tracer === null) return work();
  const attributes = { 'db.system.name': 'coterie', 'db.operation.name': operation };
  return inSpan(tracer, `coterie ${operation}`, { kind, attributes }, () => work());
}

/** Returns the OpenTelemetry tracer, or null without an SDK and in background work. */
export function activeTracer(): Tracer | null {
  const tracer = globals[API]?.trace?.getTracer('coterie');
  return tracer === undefined || isBackground() ? null : tracer;
}

/** Runs `work` in a new span, which ends when `work` settles. */
export function inSpan<T>(
  tracer: Tracer,
  name: string,
  options: SpanOptions,
  work: (span: Span) => Promise<T>,
): Promise<T> {
  return startSpan(tracer, name, options, async (span) => {
    try {
      return await work(span);
    } catch (error) {
      markFailed(span, error);
      throw error;
    } finally {
      span.end();
    }
  });
}

/** Runs `work` in a new span, which `work` must end. */
export function startSpan<T>(tracer: Tracer, name: string, options: SpanOptions, work: (span: Span) => T): T {
  const { kind, attributes, traceparent } = options;
  const remote = traceparent === undefined ? null : parseTraceparent(traceparent);
  const links = remote === null ? [] : [{ context: remote }];
  const start = (): T => tracer.startActiveSpan(name, { kind: KINDS[kind], attributes, links }, work);
  const contexts = globals[API]?.context;
  if (remote === null || contexts === undefined) return start();
  const parent = { spanContext: () => remote, isRecording: () => false };
  return contexts.with(contexts.active().setValue(SPAN, parent), start);
}

export function markFailed(span: Span, error: unknown): void {
  span.setAttribute('error.type', errorType(error));
  span.setStatus({ code: ERROR });
}

/** Returns a span's W3C `traceparent` header, or undefined for a span without ids, as when tracing is suppressed. */
export function traceparentOf(span: Span): string | undefined {
  const { traceId, spanId, traceFlags } = span.spanContext();
  const traceparent = `00-${traceId}-${spanId}-${traceFlags.toString(16).padStart(2, '0')}`;
  return TRACEPARENT.test(traceparent) ? traceparent : undefined;
}

function parseTraceparent(traceparent: string): SpanContext | null {
  const [, traceId, spanId, flags] = TRACEPARENT.exec(traceparent) ?? [];
  if (traceId === undefined || spanId === undefined || flags === undefined) return null;
  return { traceId, spanId, traceFlags: Number.parseInt(flags, 16), isRemote: true };
}

function errorType(error: unknown): string {
  if (!isError(error)) return '_OTHER';
  return 'code' in error && typeof error.code === 'string' ? error.code : error.name;
}
