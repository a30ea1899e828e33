/** Chooses the queues that `/metrics` reports, and reads them. Those with jobs come first, in whichever namespace. */
import { type QueueStatus, type QueueTotals, readQueue, readTotals } from '../../api/calls/queue-stats.ts';
import { FINISHED_QUEUES_MAX, QueueScan, type QueueUse } from './queue-scan.ts';
import {
  type Collector,
  type InNamespace,
  NAMES_MAX,
  NAMESPACES_PER_BATCH,
  type NamespaceReader,
  tryEach,
} from './sampler.ts';

/**
 * Maximum number of reads for finding queues: half of a collection's budget. The rest is for reading the queues that
 * were found.
 */
const SCAN_READS_MAX = 2_000;
const QUEUES_PER_BATCH = 64;
/**
 * Number of queue totals per read. Reading one queue takes more ranges than this, so both fit the same limit on a
 * transaction's operations.
 */
const TOTALS_PER_READ = 16;
const IN_USE: readonly QueueUse[] = ['hasJobs', 'idle', 'hasResults'];

export interface FoundQueues {
  readonly queues: (QueueStatus & InNamespace)[];
  readonly totals: (QueueTotals & InNamespace)[];
}

interface ScannedNamespace extends NamespaceReader {
  readonly scan: QueueScan;
}

export class QueueCollector implements Collector<FoundQueues> {
  readonly #scanReadsMax: number;
  /** The scan of each namespace, by its prefix. */
  readonly #scans = new Map<string, QueueScan>();

  constructor(scanReadsMax: number = SCAN_READS_MAX) {
    this.#scanReadsMax = scanReadsMax;
  }

  empty(): FoundQueues {
    return { queues: [], totals: [] };
  }

  async collect(readers: readonly NamespaceReader[], found: FoundQueues): Promise<boolean> {
    const namespaces = readers.map((reader) => ({ ...reader, scan: this.#scanOf(reader.namespace) }));
    const isScanned = await this.#scan(namespaces);
    const hasQueuesInUse = await readQueuesInUse(namespaces, found);
    const hasFinishedQueues = await readFinishedQueues(namespaces, found);
    return isScanned && hasQueuesInUse && hasFinishedQueues;
  }

  #scanOf(namespace: string): QueueScan {
    const scan = this.#scans.get(namespace) ?? new QueueScan();
    this.#scans.set(namespace, scan);
    return scan;
  }

  /**
   * Scans the namespaces round-robin, so that a large namespace delays no other. Returns whether each has completed a
   * full pass.
   */
  async #scan(namespaces: readonly ScannedNamespace[]): Promise<boolean> {
    let isWhole = !namespaces.some(({ scan }) => scan.isMidPass);
    let unfinished = namespaces;
    for (let reads = 0; unfinished.length > 0; unfinished = unfinished.filter(({ scan }) => scan.isMidPass)) {
      if (reads >= this.#scanReadsMax) return false;
      reads += unfinished.length;
      const advance = ({ scan, read }: ScannedNamespace): Promise<boolean> => scan.advance(read).then(() => true);
      if (!(await tryEach(unfinished, NAMESPACES_PER_BATCH, advance))) isWhole = false;
    }
    return isWhole;
  }
}

/** Reads the queues that are in use into `found`. Returns whether all of them were read. */
async function readQueuesInUse(namespaces: readonly ScannedNamespace[], found: FoundQueues): Promise<boolean> {
  const queues = IN_USE.flatMap((use) =>
    namespaces.flatMap(({ scan, ...reader }) => scan.names(use).map((name) => ({ ...reader, name }))),
  );
  const isRead = await tryEach(queues.slice(0, NAMES_MAX), QUEUES_PER_BATCH, async ({ read, namespace, name }) => {
    const { status, totals } = await readQueue(read, name, Date.now);
    if (status !== null) found.queues.push({ ...status, namespace });
    if (totals !== null) found.totals.push({ ...totals, namespace });
    return true;
  });
  return isRead && queues.length <= NAMES_MAX;
}

/** Reads the totals of finished queues into `found`. Returns whether all of them were read. */
async function readFinishedQueues(namespaces: readonly ScannedNamespace[], found: FoundQueues): Promise<boolean> {
  const batches: (NamespaceReader & { readonly names: readonly string[] })[] = [];
  let count = 0;
  for (const { scan, ...reader } of namespaces) {
    const all = scan.names('finished');
    const chosen = all.slice(0, Math.max(0, FINISHED_QUEUES_MAX - count));
    count += all.length;
    for (let at = 0; at < chosen.length; at += TOTALS_PER_READ)
      batches.push({ ...reader, names: chosen.slice(at, at + TOTALS_PER_READ) });
  }
  const isRead = await tryEach(batches, QUEUES_PER_BATCH, async ({ read, namespace, names }) => {
    for (const totals of await readTotals(read, names)) found.totals.push({ ...totals, namespace });
    return true;
  });
  return isRead && count <= FINISHED_QUEUES_MAX;
}
