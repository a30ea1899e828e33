import type { Random } from '../../../exports/kernel.ts';
import type { MicroOperation, Transaction } from './transaction.ts';

/** The concurrency control of a simulated database. */
export type Discipline =
  /** Transactions run one at a time. */
  | 'serial'
  /** Snapshot isolation: reads use the starting snapshot, and the first committer wins a write conflict. */
  | 'snapshot'
  /** Like `snapshot`, but without write conflict detection, so updates can be lost. */
  | 'lossy'
  /** Read committed: each read returns the latest committed value. */
  | 'committed'
  /** No isolation: each read and write takes effect immediately. */
  | 'none';

interface Running {
  readonly client: number;
  readonly invokeAt: number;
  readonly planned: readonly MicroOperation[];
  readonly done: MicroOperation[];
  /** The transaction reads these values until it writes its own. */
  readonly base: ReadonlyMap<string, unknown>;
  readonly wrote: Set<string>;
}

export interface Load {
  readonly type: 'append' | 'write';
  readonly discipline: Discipline;
  readonly clients: number;
  readonly count: number;
  readonly keys: number;
  /** Maximum number of micro-operations per transaction. */
  readonly length: number;
  /** Probability that a transaction's outcome is unknown. */
  readonly loss?: number;
}

/** Generates a history by running a random workload on a simulated database. */
export function execute(random: Random, load: Load): Transaction[] {
  const { discipline, clients, count } = load;
  const contents = new Map<string, unknown>();
  const running = new Map<number, Running>();
  const history: Transaction[] = [];
  let begun = 0;
  let value = 0;
  const isOfBeginning = discipline === 'snapshot' || discipline === 'lossy';
  for (let now = 0; history.length < count; now += 1) {
    const mayBegin = begun < count && (discipline !== 'serial' || running.size === 0);
    const client = random.integer(clients);
    const current = running.get(client);
    if (current === undefined) {
      if (!mayBegin) continue;
      const planned = Array.from({ length: 1 + random.integer(load.length) }, (): MicroOperation => {
        const key = `k${random.integer(load.keys)}`;
        value += 1;
        return random.chance(0.5) ? { type: 'read', key, value: undefined } : { type: load.type, key, value };
      });
      const base = isOfBeginning ? new Map(contents) : contents;
      running.set(client, { client, invokeAt: now, planned, done: [], base, wrote: new Set() });
      begun += 1;
    } else if (current.done.length < current.planned.length) {
      step(current, discipline, contents);
    } else {
      running.delete(client);
      history.push(
        end(current, { discipline, contents, now, others: [...running.values()], loss: random.chance(load.loss ?? 0) }),
      );
    }
  }
  return history.sort((a, b) => a.invokeAt - b.invokeAt);
}

function step({ planned, done, base }: Running, discipline: Discipline, contents: Map<string, unknown>): void {
  const operation = planned[done.length] as MicroOperation;
  if (operation.type === 'read') {
    const view = new Map([[operation.key, base.get(operation.key)]]);
    if (discipline !== 'none') for (const own of done) write(own, view);
    done.push({ ...operation, value: view.get(operation.key) ?? null });
  } else {
    done.push(operation);
    if (discipline === 'none') write(operation, contents);
  }
}

function end(
  current: Running,
  {
    discipline,
    contents,
    now,
    others,
    loss,
  }: {
    readonly discipline: Discipline;
    readonly contents: Map<string, unknown>;
    readonly now: number;
    readonly others: readonly Running[];
    readonly loss: boolean;
  },
): Transaction {
  const { client, invokeAt, done, wrote } = current;
  const writes = done.filter(({ type }) => type !== 'read');
  const isAborted = discipline === 'snapshot' && writes.some(({ key }) => wrote.has(key));
  if (!isAborted && discipline !== 'none') for (const operation of writes) write(operation, contents);
  if (!isAborted) for (const other of others) for (const { key } of writes) other.wrote.add(key);
  const operations = isAborted || loss ? done.map((o) => (o.type === 'read' ? { ...o, value: undefined } : o)) : done;
  const outcome = loss ? 'unknown' : isAborted ? 'aborted' : 'committed';
  return { client: `c${client}`, invokeAt, completeAt: loss ? null : now, outcome, operations };
}

function write({ type, key, value }: MicroOperation, contents: Map<string, unknown>): void {
  if (type === 'append') contents.set(key, [...((contents.get(key) as unknown[] | undefined) ?? []), value]);
  if (type === 'write') contents.set(key, value);
}
