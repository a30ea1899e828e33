// Uses a store under OpenTelemetry's own SDK, and prints the spans that come of it.
import { SpanKind, SpanStatusCode } from '@opentelemetry/api';
import { open } from '../../src/exports/coterie.ts';
import { startSdk } from './opentelemetry-sdk.js';

const store = await open(':memory:');
await store.put('before', 'the SDK has started');
const { exporter, provider } = startSdk();
const request = (name, work) =>
  provider.getTracer('shop').startActiveSpan(name, (span) => work().finally(() => span.end()));
await Promise.allSettled([
  request('buy', () => store.put('secret', 'secret').then(() => store.get('secret'))),
  request('audit', () => store.get('secret', { revision: 99 })),
  request('count', () => store.transact(async (tx) => tx.put('count', String(await tx.get('count'))))),
]);
await store.close();
await provider.forceFlush();
const spans = exporter.getFinishedSpans();
for (const { name, kind, status, attributes, parentSpanContext } of spans) {
  const parent = spans.find((span) => span.spanContext().spanId === parentSpanContext?.spanId);
  if (parent)
    console.log(`${parent.name} > ${name}:`, SpanKind[kind], SpanStatusCode[status.code], ...Object.values(attributes));
}
