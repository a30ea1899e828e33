/**
 * Measures a collection of tickets at each size, in two parts.
 *
 * - `queries`, in an embedded store on disk: two indexes are built while another task writes, and then lookups, pages and
 *   puts run one at a time. The sizes take turns.
 * - `bulk`: counts, imports and `deleteMany`, beside an index build. See `indexes/bulk.ts`.
 *
 * The heap of a build includes the store. In an embedded store, where a request costs almost nothing, the quick count
 * by index takes a larger multiple of `store.count` than against a server. The first count after an entry has got a TTL
 * reads all keys, which the median does not show. etcd counts the whole range of every read, so there a page or a step
 * of a build costs more as its range grows.
 */
import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { op } from 'coterie';
import { EmbeddedBackend } from '../src/store/embedded/member/embedded.ts';
import { BackedStore } from '../src/store/facade/backed-store.ts';
import { median, quantile } from '../test/support/quantile.ts';
import { parseFlags, positiveInteger, someOf } from './flags.ts';
import { measureBulkCalls } from './indexes/bulk.ts';
import { indexes, keyOf, OWNERS, PREFIX, Ticket, ticket } from './indexes/tickets.ts';
import { figure, printTable } from './markdown.ts';

const flags = parseFlags({
  usage: 'indexes [--entries 100000,1000000] [--calls 500] [--parts queries,bulk]',
  quick: '--entries 300 --calls 3',
  options: {
    entries: { type: 'string', default: '100000,1000000' },
    calls: { type: 'string', default: '500' },
    parts: { type: 'string' },
  },
});
const sizes = flags.entries.split(',').map((size) => positiveInteger('--entries', size));
const calls = positiveInteger('--calls', flags.calls);
const parts = someOf('--parts', flags.parts, ['queries', 'bulk']);
const LOAD_BATCH = 100;
const LOADERS = 8;
const WRITE_GAP_MS = 10;
const HEAP_SAMPLE_MS = 5_000;

await using started = new AsyncDisposableStack();
const directory = started.use(await mkdtempDisposable(join(tmpdir(), 'coterie-bench-'))).path;
const table = new Map<string, string[]>();
let requests = 0;

type Subject = Awaited<ReturnType<typeof load>>;
const subjects: Subject[] = [];
if (parts.includes('queries')) {
  await measureQueries();
  printRecorded();
}
// The embedded stores must not compete with the next part.
await started.disposeAsync();
if (parts.includes('bulk')) {
  for (const size of sizes) await measureBulkCalls(size, record);
  printRecorded();
}

async function measureQueries(): Promise<void> {
  for (const size of sizes) {
    const subject = await load(size);
    await build(subject);
    subjects.push(subject);
  }
  await measure('Lookup in a unique index', calls, async ({ tickets }, number) =>
    assert(await tickets.index('code').get(`T-${number}`)),
  );
  await measure('Page of 50 by index', calls, ({ tickets }, number) =>
    tickets.index('owner').page({ where: { owner: number % OWNERS }, to: number, order: 'descend', limit: 50 }),
  );
  await measure('Page of 50 by key', calls, ({ tickets }, number) => tickets.page({ from: keyOf(number), limit: 50 }));
  await measure('Put that changes both indexes', calls, ({ tickets, size }, number) =>
    tickets.put(keyOf(number), ticket(size + number)),
  );
  await measure('Count of all entries', 3, async ({ tickets, size }) => assert.equal(await tickets.count(), size));
}

function printRecorded(): void {
  printTable(
    ['Entries', ...sizes.map(figure)],
    [...table].map(([label, cells]) => [label, ...cells]),
  );
  table.clear();
}

function record(label: string, cell: string): void {
  table.set(label, [...(table.get(label) ?? []), cell]);
}

async function load(size: number) {
  const backend = await EmbeddedBackend.start(join(directory, String(size)), 'a');
  const call = backend.call.bind(backend);
  backend.call = (request, signal) => {
    requests += 1;
    return call(request, signal);
  };
  const store = started.use(new BackedStore(backend));
  let next = 0;
  const loader = async (): Promise<void> => {
    while (next < size) {
      const numbers = Array.from({ length: Math.min(LOAD_BATCH, size - next) }, () => next++);
      await store.commit({
        success: numbers.map((each) => op.put(PREFIX + keyOf(each), JSON.stringify(ticket(each)))),
      });
    }
  };
  await Promise.all(Array.from({ length: LOADERS }, loader));
  return { size, tickets: store.collection(PREFIX, Ticket, { indexes }) };
}

async function build({ size, tickets }: Subject): Promise<void> {
  const latenciesMs: number[] = [];
  const heapBytes = [liveHeapBytes()];
  let isBuilding = true;
  const write = async (): Promise<void> => {
    while (isBuilding) {
      const number = Math.floor(Math.random() * size);
      latenciesMs.push(await timed(() => tickets.put(keyOf(number), ticket(number))));
      await setTimeout(WRITE_GAP_MS);
    }
  };
  const writing = write();
  const sampler = setInterval(() => heapBytes.push(liveHeapBytes()), HEAP_SAMPLE_MS);
  const buildMs = await timed(() => Promise.all([tickets.index('code').build(), tickets.index('owner').build()]));
  isBuilding = false;
  clearInterval(sampler);
  await writing;
  record('Build of both indexes, s', figure(buildMs / 1_000));
  record('Largest live heap meanwhile, MiB', figure(Math.max(...heapBytes) / 2 ** 20));
  record('Put meanwhile, median ms', figure(median(latenciesMs)));
  record('Put meanwhile, p99 ms', figure(quantile(latenciesMs, 0.99)));
}

async function measure(
  label: string,
  count: number,
  call: (subject: Subject, number: number) => Promise<unknown>,
): Promise<void> {
  const samples = subjects.map((subject) => ({ subject, ms: new Float64Array(count), requestsMax: 0 }));
  for (let round = 0; round < count; round += 1) {
    for (const sample of samples) {
      requests = 0;
      sample.ms[round] = await timed(() => call(sample.subject, Math.floor(Math.random() * sample.subject.size)));
      sample.requestsMax = Math.max(sample.requestsMax, requests);
    }
  }
  for (const { ms, requestsMax } of samples)
    record(`${label}, median ms (requests)`, `${figure(median(ms))} (${requestsMax})`);
}

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startMs = performance.now();
  await work();
  return performance.now() - startMs;
}

function liveHeapBytes(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}
