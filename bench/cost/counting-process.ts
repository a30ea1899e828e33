/**
 * Counts the function calls and allocated bytes of workloads in virtual time, with one client and one member. Nothing
 * then depends on the machine's speed. Run it with `--predictable`, so that the garbage collector does not either.
 */
import { Session } from 'node:inspector';
import v8 from 'node:v8';
import type * as Testing from '../../src/exports/testing.ts';
import { serveParent } from '../child.ts';
import { coterieDatabase } from '../embedded/coterie-database.ts';
import { WORKLOADS, type WorkloadName, Workloads } from '../embedded/workloads.ts';

/** For one operation. */
export interface Counts {
  readonly calls: number;
  readonly bytes: number;
}

export interface CountingCalls {
  /** @param library  the URL of `coterie/testing` */
  count(library: string, name: WorkloadName, scale: number): Promise<Counts>;
}

const ENTRIES = 500;
/** Exact counts need far fewer calls than a measurement of time. */
const SHARE_OF_TURN = 0.1;
/** The store's code and the kernel, without the simulator. */
const COUNTED_FILES = /\/src\/(kernel|replication|store\/(?!simulated|verification))/;

/** Taken now, because a simulation replaces them. */
const { GCProfiler, getHeapStatistics } = v8;
const session = new Session();
session.connect();
session.post('Profiler.enable');
session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: false });

serveParent<CountingCalls>({
  async count(library, name, scale) {
    const { simulate }: typeof Testing = await import(library);
    const calls = Math.ceil(WORKLOADS[name].calls * SHARE_OF_TURN * scale);
    return simulate({ seed: 1, members: 1, faults: [], shrink: false, withinMs: 3_600_000 }, async ({ store }) => {
      const workloads = new Workloads(coterieDatabase(store), ENTRIES, 0);
      await workloads.addProducts();
      await workloads.addOrders();
      await workloads.run(name, Math.ceil(calls / 4));
      return countWork(() => workloads.run(name, calls));
    });
  },
});

async function countWork(work: () => Promise<number>): Promise<Counts> {
  takeCalls();
  const collections = new GCProfiler();
  collections.start();
  const heapBefore = getHeapStatistics().used_heap_size;
  const operations = await work();
  let bytes = getHeapStatistics().used_heap_size - heapBefore;
  for (const { beforeGC, afterGC } of collections.stop().statistics)
    bytes += beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize;
  return { calls: takeCalls() / operations, bytes: bytes / operations };
}

/** Reads and resets V8's coverage counters. A session in the same thread calls back at once. */
function takeCalls(): number {
  let calls = 0;
  session.post('Profiler.takePreciseCoverage', (_, { result }) => {
    const functions = result.filter(({ url }) => COUNTED_FILES.test(url)).flatMap((script) => script.functions);
    for (const { ranges } of functions) calls += ranges[0]?.count ?? 0;
  });
  return calls;
}
