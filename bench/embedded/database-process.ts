/** The process that holds one database on disk, and runs the workloads on it. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type * as Coterie from '../../src/exports/coterie.ts';
import { mebibytesOf } from '../../test/support/process-usage.ts';
import { serveParent } from '../child.ts';
import { coterieDatabase } from './coterie-database.ts';
import { SqliteDatabase, type Variant } from './sqlite-database.ts';
import { type WorkloadName, Workloads } from './workloads.ts';

export interface Turn {
  readonly operations: number;
  readonly elapsedMs: number;
  /** Of the main thread. */
  readonly cpuUs: number;
}

export interface DatabaseCalls {
  /** @param library  the URL of Coterie's entry point, or null for SQLite */
  open(library: string | null, directory: string, size: number, written: number): Promise<Turn>;
  addOrders(): Promise<void>;
  run(name: WorkloadName, calls: number): Promise<Turn>;
  /** For SQLite only. */
  setVariant(variant: Variant | null): Promise<void>;
  /** Resident memory without mapped files, which the kernel can take back. NaN except on Linux. */
  memoryBytes(): Promise<number>;
  audit(): Promise<void>;
  close(): Promise<void>;
}

interface Opened {
  readonly system: Coterie.Store | SqliteDatabase;
  readonly workloads: Workloads;
}

let current: Opened | null = null;

serveParent<DatabaseCalls>({
  open: (library, directory, size, written) =>
    measure(async () => {
      const coterie: typeof Coterie | null = library === null ? null : await import(library);
      const system = (await coterie?.open(directory)) ?? new SqliteDatabase(join(directory, 'orders.db'));
      const database = system instanceof SqliteDatabase ? system : coterieDatabase(system);
      const workloads = new Workloads(database, size, written);
      current = { system, workloads };
      await (written === 0 ? workloads.addProducts() : workloads.run('get', 1));
      return 1;
    }),
  addOrders: () => opened().workloads.addOrders(),
  run: (name, calls) => measure(() => opened().workloads.run(name, calls)),
  async setVariant(variant) {
    const { system } = opened();
    assert(system instanceof SqliteDatabase);
    system.variant = variant;
  },
  async memoryBytes() {
    if (process.platform !== 'linux') return Number.NaN;
    return 2 ** 20 * mebibytesOf(process.pid);
  },
  audit: () => opened().workloads.audit(),
  close: async () => opened().system.close(),
});

function opened(): Opened {
  assert(current !== null, 'the first call must be open');
  return current;
}

async function measure(work: () => Promise<number>): Promise<Turn> {
  const startMs = performance.now();
  const cpuBefore = process.threadCpuUsage();
  const operations = await work();
  const { user, system } = process.threadCpuUsage(cpuBefore);
  return { operations, elapsedMs: performance.now() - startMs, cpuUs: user + system };
}
