// Starts long-lived work inside a request, and prints the spans that begin after the request has ended.
import { setTimeout } from 'node:timers/promises';
import { open } from '../../src/exports/coterie.ts';
import { startSdk } from './opentelemetry-sdk.js';

const { exporter, provider } = startSdk();
const tracer = provider.getTracer('shop');
const store = await open(':memory:');
const [worked, ran, led] = [1, 2, 3].map(() => Promise.withResolvers());
let isOver = false;

const request = await tracer.startActiveSpan('request', async (span) => {
  const term = await store.elect('leader', { ttlSeconds: 60 });
  await store.lease(2);
  const leaders = store.leaders('leader')[Symbol.asyncIterator]();
  await leaders.next();
  leaders.next().then(led.resolve);
  await store.queue('jobs').work(() => store.get('in a job').then(worked.resolve));
  await store.cron('tick', '* * * * * *', async () => {
    if (!isOver) return;
    await tracer.startActiveSpan('run', (run) => store.delete('in a run').finally(() => run.end()));
    ran.resolve();
  });
  span.end();
  return { term, traceId: span.spanContext().traceId };
});
await provider.forceFlush();
exporter.reset();
isOver = true;

await tracer.startActiveSpan('later', async (span) => {
  await store.queue('jobs').add(1);
  await request.term.proclaim('new');
  span.end();
});
// A holder checks its lock every second.
await Promise.all([worked.promise, ran.promise, led.promise, setTimeout(1_200)]);
await store.close();
await provider.forceFlush();
const spans = exporter.getFinishedSpans();
for (const span of spans) {
  const parent = spans.find((other) => other.spanContext().spanId === span.parentSpanContext?.spanId);
  const place = span.spanContext().traceId === request.traceId ? 'request' : (parent?.name ?? 'root');
  if (place !== 'later') console.log(`${place} > ${span.name}`);
}
