/** The producer and the workers of one side, with the library of the working tree or of a commit. */
import assert from 'node:assert/strict';
import { flushCompileCache } from 'node:module';
import type * as Coterie from '../../src/exports/coterie.ts';
import { ownCpuMicros } from '../../test/support/process-usage.ts';
import { numbersBelow } from '../../test/support/values.ts';
import { serveParent } from '../child.ts';
import { type BenchQueue, type Counts, coterieQueue, counted } from '../jobs/systems.ts';
import type { Run } from '../jobs/workloads.ts';
import { ROWS } from './rows.ts';

export interface Setup {
  /** The URL of `coterie`. */
  readonly library: string;
  readonly row: string;
  /** A server's address, or an embedded store's directory. */
  readonly location: string;
  readonly scale: number;
  readonly isQuick: boolean;
}

export interface Turn extends Partial<Counts> {
  readonly jobs: number;
  readonly elapsedMs: number;
  readonly clientCpuUs: number;
}

export interface ClientCalls {
  open(setup: Setup): Promise<void>;
  /** Does what precedes the measured part of a turn, such as adding its jobs. */
  prepare(): Promise<void>;
  run(): Promise<Turn>;
  closeWorkers(): Promise<void>;
}

const BACKLOG_BATCH = 10_000;

const counts: Counts = { transactions: 0, lostClaims: 0 };
let prepareTurn: (() => Promise<{ queue: BenchQueue; run: Run }>) | null = null;
let keepsWorkers = false;
let turn: { queue: BenchQueue; run: Run } | null = null;

serveParent<ClientCalls>({
  async open(setup) {
    const row = ROWS[setup.row] ?? assert.fail(`no row ${setup.row}`);
    const { store, workload, queues = 1, backlog = 0 } = row;
    keepsWorkers = row.keepsWorkers ?? false;
    assert(workload !== 'checkout', 'the checkout has its own process');
    const { open, connect }: typeof Coterie = await import(setup.library);
    flushCompileCache(); // Node would do so at exit, but this process is killed
    const newClient = store === 'embedded' ? null : () => counted(connect(setup.location), counts);
    const producer = newClient?.() ?? counted(await open(setup.location), counts);
    const queueOf = (turnNumber: number): BenchQueue => {
      if (queues === 1) return coterieQueue(`jobs-${turnNumber}`, null, producer, newClient);
      const names = numbersBelow(Math.ceil(queues * setup.scale)).map((index) => `jobs-${turnNumber}-${index}`);
      return combined(names.map((name) => coterieQueue(name, null, producer, null)));
    };
    for (let left = Math.ceil(backlog * setup.scale); left > 0; left -= BACKLOG_BATCH)
      await queueOf(0).addMany(numbersBelow(Math.min(left, BACKLOG_BATCH)));
    let turns = 0;
    prepareTurn = async () => {
      turns += 1;
      const queue = queueOf(backlog > 0 ? 0 : turns);
      return { queue, run: await workload(queue, setup) };
    };
  },

  async prepare() {
    assert(prepareTurn !== null, 'open must precede prepare');
    turn ??= await prepareTurn();
  },

  async run() {
    assert(turn !== null, 'prepare must precede run');
    Object.assign(counts, { transactions: 0, lostClaims: 0 });
    const [startMs, cpuUsBefore] = [performance.now(), ownCpuMicros()];
    const { jobs } = await turn.run();
    return { jobs, elapsedMs: performance.now() - startMs, clientCpuUs: ownCpuMicros() - cpuUsBefore, ...counts };
  },

  async closeWorkers() {
    if (keepsWorkers) return;
    await turn?.queue.close();
    turn = null;
  },
});

/** Divides batches of jobs among the queues, and starts each worker on all of them. */
function combined(queues: readonly BenchQueue[]): BenchQueue {
  return {
    add: () => assert.fail('only batches are divided among queues'),
    async addMany(values, groups) {
      for (const [index, queue] of queues.entries()) {
        const share = values.filter((_, position) => position % queues.length === index);
        await queue.addMany(share, groups);
      }
    },
    work(...settings) {
      for (const queue of queues) queue.work(...settings);
    },
    close: () => Promise.all(queues.map((queue) => queue.close())),
  };
}
