/**
 * Detects a node that has lost data: one whose directory was wiped or restored from a copy.
 *
 * Paxos is safe only if acceptors remember their promises and votes. A node that has lost some cannot detect that
 * itself, because its files are consistent, so its peers check it.
 *   1. Every start adds an incarnation to the history in identity.json: a random name, and the number of batches in the
 *      write-ahead log at that moment.
 *   2. The handshake carries this history, and every message carries the sender's current batch count. Each peer saves
 *      the latest incarnation and count that it has seen (known-peers.ts).
 *   3. At the next handshake, the history must contain that incarnation, and the incarnation after it must have started
 *      with at least that batch count. Otherwise the node is refused.
 *
 * A wiped directory, or a copy from an earlier incarnation, lacks the name. A copy taken during the same incarnation
 * has the name, but restarts with too few batches. The check needs a peer that saw the lost state.
 *
 * The history has only the last 64 incarnations, so a peer cannot judge a node that has restarted more often since they
 * met. The node can: it keeps the earlier incarnations on disk (incarnation-archive.ts), and the peer's handshake says
 * what the peer last saw. Both sides therefore apply step 3, and neither records anything until the other has accepted.
 */
import { randomBytes } from 'node:crypto';
import { count, list, record, type Schema, text } from '../../../kernel/data/schema.ts';

/**
 * The history of a node's starts (incarnations) on one data directory. On disk and in handshakes, the field is called
 * `lineage`.
 */
export interface IncarnationHistory {
  /** Total number of incarnations, including those dropped from the list. */
  readonly starts: number;
  /** The most recent incarnations, oldest first. */
  readonly incarnations: readonly Incarnation[];
}

export interface Incarnation {
  /** A random identifier. */
  readonly name: string;
  /** Number of batches ever written to the write-ahead log when this incarnation started. */
  readonly walBatches: number;
}

/** A peer's state when this node last heard from it: its incarnation, and the length of its write-ahead log. */
export interface LastSeen {
  readonly starts: number;
  readonly incarnation: string;
  /**
   * Number of batches in the peer's write-ahead log, as reported in its latest message. Everything that the peer had
   * acknowledged by then is in those batches.
   */
  readonly walBatches: number;
}

export const EMPTY_HISTORY: IncarnationHistory = { starts: 0, incarnations: [] };
const INCARNATIONS_MAX = 64;
export const INCARNATION_NAME_BYTES = 6;

export function withNewIncarnation(
  { starts, incarnations }: IncarnationHistory,
  walBatches: number,
): IncarnationHistory {
  const name = randomBytes(INCARNATION_NAME_BYTES).toString('hex');
  return { starts: starts + 1, incarnations: [...incarnations, { name, walBatches }].slice(-INCARNATIONS_MAX) };
}

/** Returns the name of the running incarnation, which is empty for a node without a data directory. */
export function currentIncarnation({ incarnations }: IncarnationHistory): string {
  return incarnations.at(-1)?.name ?? '';
}

/** Returns the number of incarnations that are too old to be listed in the history. */
export function droppedStarts({ starts, incarnations }: IncarnationHistory): number {
  return starts - incarnations.length;
}

/**
 * Looks up an incarnation that was dropped from the history, by its 1-based start number. Returns null if it is
 * unknown.
 */
export type IncarnationArchive = (start: number) => Incarnation | null;

/**
 * Returns false if a node lacks data that it had when a peer last saw it.
 * @param archive  the node's dropped incarnations, if the caller is that node. An unknown incarnation proves no loss
 */
export function continuesFrom(
  history: IncarnationHistory,
  lastSeen: LastSeen,
  archive: IncarnationArchive = () => null,
): boolean {
  if (lastSeen.starts < 1 || lastSeen.starts > history.starts) return false;
  const dropped = droppedStarts(history);
  const incarnationOf = (start: number): Incarnation | null =>
    start <= dropped ? archive(start) : (history.incarnations[start - dropped - 1] ?? null);
  const seen = incarnationOf(lastSeen.starts);
  if (seen !== null && seen.name !== lastSeen.incarnation) return false;
  const next = incarnationOf(lastSeen.starts + 1);
  return next === null || next.walBatches >= lastSeen.walBatches;
}

export const lastSeenV4: Schema<LastSeen> = record<LastSeen>({
  starts: ['starts', count],
  incarnation: ['life', text],
  walBatches: ['logged', count],
});

export const incarnationHistoryV4: Schema<IncarnationHistory> = record<IncarnationHistory>({
  starts: ['starts', count],
  incarnations: ['lives', list(record<Incarnation>({ name: ['name', text], walBatches: ['logged', count] }))],
});
