/**
 * Reads the stored messages of a range of revisions in the order of publication, in linear time.
 *
 * The store can sort by revision only by scanning the whole topic for each page. Key order is cheap, but a key starts
 * with its publisher's wall clock, so that order is only roughly right. So this is an external merge sort:
 *
 *   1. Scan the keys once, and cut them into segments. Keep only the bounds of each, and its lowest unread revision.
 *   2. Merge the segments with the lowest revisions into a run: the next keys in the order of publication.
 *   3. Read the values of the run in pages, and go back to step 2.
 *
 * A segment is read about once for each wrong clock that has written to it. Memory holds one run, one page, and two keys
 * for each segment.
 */

import { isWaiter } from '../../api/lock-keys.ts';
import { successor } from '../../api/span.ts';
import { RefusedError } from '../../client/kv/errors.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { op } from '../../client/kv/operations.ts';
import { keysRead } from '../../client/kv/results.ts';
import { scan } from '../../client/kv/scan.ts';
import { comparePositions } from './positions.ts';

/** All remaining messages from the end of the previous page up to and including revision `last`. */
export interface BacklogPage {
  readonly kvs: readonly KeyValue[];
  readonly last: number;
}

interface Segment {
  readonly from: Uint8Array;
  to: Uint8Array;
  /** Lowest revision in this segment that has not been merged into a run yet, or Infinity. */
  nextRevision: number;
}

type Revised = Pick<KeyValue, 'createRevision'>;

const SEGMENT_KEYS = 512;
const RUN_KEYS = 4_096;
const PAGE_KEYS = 128;

export class Backlog {
  /** Revision of the topic's oldest remaining message, or Infinity. Valid once the first page has been read. */
  oldestMessage: number = Number.POSITIVE_INFINITY;
  /**
   * Whether the revision `through` was compacted during the read. Later reads then find only the messages that remain
   * at the latest revision.
   */
  isOvertaken = false;
  readonly #store: KeyValueStore;
  readonly #prefix: string;
  readonly #through: number;
  readonly #signal: AbortSignal;

  /** @param through  the revision at which to read, and the last one whose messages are returned */
  constructor(store: KeyValueStore, prefix: string, through: number, signal: AbortSignal) {
    this.#store = store;
    this.#prefix = prefix;
    this.#through = through;
    this.#signal = signal;
  }

  /** Yields the messages from revision `first` on. The last page ends at `through`, and may be empty. */
  async *pages(first: number): AsyncGenerator<BacklogPage> {
    let segments = await this.#read((revision) => this.#findSegments(first, revision));
    do {
      let run = await this.#takeRun(segments);
      segments = segments.filter(({ nextRevision }) => nextRevision <= this.#through);
      do {
        const page = firstRevisions(run, PAGE_KEYS);
        run = run.slice(page.length);
        const isLast = run.length === 0 && segments.length === 0;
        const last = isLast ? this.#through : page.at(-1)?.createRevision;
        if (last !== undefined) yield { kvs: await this.#withValues(page), last };
      } while (run.length > 0);
    } while (segments.length > 0);
  }

  async #findSegments(first: number, revision: number): Promise<Segment[]> {
    const [keys, options] = [{ prefix: this.#prefix }, { keysOnly: true, signal: this.#signal }];
    const kvs = revision === 0 ? scan(this.#store, keys, options) : this.#store.range(keys, { ...options, revision });
    const segments: Segment[] = [];
    let room = 0;
    for await (const kv of kvs) {
      const { key, createRevision } = kv;
      if (!isWaiter(kv)) this.oldestMessage = Math.min(this.oldestMessage, createRevision);
      room -= 1;
      if (createRevision < first || createRevision > this.#through) continue;
      const open = room > 0 ? segments.at(-1) : undefined;
      if (open === undefined) {
        segments.push({ from: key, to: successor(key), nextRevision: createRevision });
        room = SEGMENT_KEYS;
      } else {
        open.to = successor(key);
        open.nextRevision = Math.min(open.nextRevision, createRevision);
      }
    }
    return segments;
  }

  /** Returns the next batch of keys in revision order, and advances the segments past them. */
  async #takeRun(segments: readonly Segment[]): Promise<KeyValue[]> {
    const taken: { readonly segment: Segment; readonly kv: KeyValue; readonly createRevision: number }[] = [];
    /** Highest revision that can still be included in this run. */
    let lastRevision = this.#through;
    for (const segment of segments.toSorted((a, b) => a.nextRevision - b.nextRevision)) {
      if (segment.nextRevision > lastRevision) break;
      for (const kv of await this.#unreadKeys(segment)) taken.push({ segment, kv, createRevision: kv.createRevision });
      segment.nextRevision = Number.POSITIVE_INFINITY;
      taken.sort((a, b) => a.createRevision - b.createRevision);
      lastRevision = taken[RUN_KEYS - 1]?.createRevision ?? lastRevision;
      for (const excess of taken.splice(firstRevisions(taken, RUN_KEYS).length))
        excess.segment.nextRevision = Math.min(excess.segment.nextRevision, excess.createRevision);
    }
    return taken.map(({ kv }) => kv);
  }

  #unreadKeys({ from, to, nextRevision }: Segment): Promise<readonly KeyValue[]> {
    const shape = { keysOnly: true, minCreateRevision: nextRevision, maxCreateRevision: this.#through };
    return this.#read(async (revision) => {
      const success = [op.get({ from, to }, { ...shape, revision })];
      return keysRead((await this.#store.commit({ success }, { signal: this.#signal })).results[0]);
    });
  }

  async #withValues(page: readonly KeyValue[]): Promise<KeyValue[]> {
    const keys = page.map(({ key }) => key);
    const kvs = await this.#read((revision) => this.#store.getMany(keys, { revision, signal: this.#signal }));
    return kvs.filter((kv) => kv !== null).sort(comparePositions);
  }

  /** Reads at `through`, or else at the latest revision. Messages never change, so the segments stay valid. */
  async #read<T>(read: (revision: number) => Promise<T>): Promise<T> {
    if (this.isOvertaken) return read(0);
    try {
      return await read(this.#through);
    } catch (error) {
      if (!(error instanceof RefusedError && error.code === 'compacted')) throw error;
      this.isOvertaken = true;
      return read(0);
    }
  }
}

/** Returns the first `count` sorted items, plus any further items that share the last one's revision. */
function firstRevisions<Item extends Revised>(sorted: readonly Item[], count: number): Item[] {
  let end = count;
  while (end < sorted.length && sorted[end]?.createRevision === sorted[count - 1]?.createRevision) end += 1;
  return sorted.slice(0, end);
}
