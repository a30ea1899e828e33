/**
 * Measures the calls that work on a whole collection, against one member in another process. Each long call has a client
 * process of its own, so that its peak memory includes neither the store nor an earlier call.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempDisposable, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connect, type Store } from 'coterie';
import { median } from '../../test/support/quantile.ts';
import { builtPackage, coterieIn } from '../built-package.ts';
import { Cluster } from '../etcd/cluster.ts';
import { figure } from '../markdown.ts';
import type { CallName } from './client-process.ts';
import { chunksOfLines, indexes, keyOf, OWNERS, PREFIX, Ticket, ticket } from './tickets.ts';

const COUNTED_ENTRIES = 10_000;
const COUNT_ROUNDS = 15;
const HOUR_MS = 3_600_000;
/** A module that makes a process end its standard error with its peak resident memory, in KiB. */
const REPORT_MEMORY =
  'data:text/javascript,import { writeSync } from "node:fs"; process.on("exit", () => writeSync(2, " " + process.resourceUsage().maxRSS))';

/** Adds a cell to the row with this label. */
type Recorder = (label: string, cell: string) => void;

interface Run {
  readonly ms: number;
  readonly peakMebibytes: number;
}

export async function measureBulkCalls(size: number, record: Recorder): Promise<void> {
  await using started = new AsyncDisposableStack();
  const directory = started.use(await mkdtempDisposable(join(tmpdir(), 'coterie-bench-'))).path;
  const file = join(directory, 'tickets.jsonl');
  await writeFile(file, chunksOfLines(size));
  const cluster = await Cluster.start(coterieIn(builtPackage()), directory, 1);
  started.defer(() => cluster.stop());
  const address = await cluster.leader();
  const store = started.use(connect(address, { timeoutMs: 60_000 }));

  const step = async (label: string, run: Run, entriesAfter: number, build: Run = run): Promise<void> => {
    assert.equal(await store.count({ prefix: PREFIX }), entriesAfter, label);
    record(
      `${label}, entries/s (share of the build's rate)`,
      `${figure((1_000 * size) / run.ms)} (${figure(build.ms / run.ms)})`,
    );
    record(`${label}, peak memory of the client, MiB`, figure(run.peakMebibytes));
  };
  const unindexed = await importFile(address, file);
  const build = await call(address, 'build');
  await step('Build of both indexes', build, size);
  await step('Import without indexes', unindexed, size, build);
  const counts = await measureCounts(store, size);
  await step('`deleteMany` by key', await call(address, 'deleteByKey'), 0, build);
  await step('Import with both indexes', await importFile(address, file), size, build);
  await step('`deleteMany` by index', await call(address, 'deleteByIndex'), 0, build);
  for (const [label, ms] of counts) record(`${label}, median ms`, figure(ms));
}

/** Returns each count's label and median duration in milliseconds. */
async function measureCounts(store: Store, size: number): Promise<[string, number][]> {
  const tickets = store.collection(PREFIX, Ticket, { indexes });
  // The tickets of the first owners are 10,000 if the size allows it.
  const owners = Math.min(OWNERS, Math.ceil((COUNTED_ENTRIES * OWNERS) / size));
  const counted = await tickets.index('owner').count({ to: owners });
  const medianMs = async (expected: number, count: () => Promise<number>): Promise<number> => {
    const durationsMs: number[] = [];
    for (let round = 0; round < COUNT_ROUNDS; round += 1) {
      const startMs = performance.now();
      assert.equal(await count(), expected);
      durationsMs.push(performance.now() - startMs);
    }
    return median(durationsMs);
  };
  const byIndex = (verify: boolean) => () => tickets.index('owner').count({ to: owners, verify });
  const byStore = () => store.count({ from: PREFIX, to: PREFIX + keyOf(counted) });
  const durations: [string, number][] = [
    ['`store.count` of 10,000', await medianMs(counted, byStore)],
    ['Count of 10,000 by index with `verify: false`', await medianMs(counted, byIndex(false))],
    ['Count of 10,000 by index', await medianMs(counted, byIndex(true))],
    ['Count of all entries', await medianMs(size, () => tickets.count())],
  ];
  await tickets.put(keyOf(0), ticket(0), { ttlMs: HOUR_MS });
  return [...durations, ['Count of all entries, of which one has a TTL', await medianMs(size, () => tickets.count())]];
}

/** The duration includes the start of the command. */
async function importFile(address: string, file: string): Promise<Run> {
  const command = [join(builtPackage(), 'bin/coterie.cjs'), 'collection', 'import', PREFIX, file];
  const startMs = performance.now();
  const { peakMebibytes } = await runNode([...command, '--endpoints', address]);
  return { ms: performance.now() - startMs, peakMebibytes };
}

async function call(address: string, name: CallName): Promise<Run> {
  const program = join(import.meta.dirname, 'client-process.ts');
  const { output, peakMebibytes } = await runNode(['--conditions=coterie-source', program, address, name]);
  return { ms: Number(output), peakMebibytes };
}

async function runNode(words: readonly string[]): Promise<{ output: string; peakMebibytes: number }> {
  const { stdout, stderr } = await promisify(execFile)(process.execPath, ['--import', REPORT_MEMORY, ...words]);
  return { output: stdout, peakMebibytes: Number(stderr.split(' ').at(-1)) / 1_024 };
}
