/**
 * Finds the queues of one namespace, and which of them have jobs. There is no index of queues, and a finished queue keeps
 * its totals, so the queues with jobs can lie behind any number of others. One pass over the keys may therefore take
 * several collections. Until it ends, the names from the previous pass stay known.
 */
import { keyAfterName } from '../../api/calls/queue-stats.ts';
import { keysBelow } from '../../api/calls/read-ranges.ts';
import { RangeRequest } from '../../api/kv_pb.ts';
import { JobState, nameIn, namePrefix, QueueKeys } from '../../api/queue-keys.ts';
import { NAMES_MAX, type ReadKeys } from './sampler.ts';

/**
 * Queue categories, from most to least important. An `idle` queue has no jobs, but has workers or is paused. A
 * `finished` queue has only totals.
 */
const USES = ['hasJobs', 'idle', 'hasResults', 'finished'] as const;
export type QueueUse = (typeof USES)[number];

/** Higher than `NAMES_MAX`, because a finished queue costs one small range and two series. */
export const FINISHED_QUEUES_MAX = 4_000;

const PAGE_KEYS = 64;
const ALL_QUEUES = keysBelow('queue/');
const decoder = new TextDecoder();

/** The key prefixes, relative to a queue's prefix, that indicate each category. The first match decides. */
const MARKERS = markersOf(new QueueKeys(''));

type NamesByUse = Record<QueueUse, Set<string>>;

export class QueueScan {
  #previous = noNames();
  #current = noNames();
  /** The start of the next page, and the queue whose keys continue past the last page. Null between passes. */
  #position: { readonly key: Uint8Array; readonly cutName: string | null } | null = null;

  get isMidPass(): boolean {
    return this.#position !== null;
  }

  /**
   * Returns the queues in a category. A queue whose category has changed since the previous pass is listed under the
   * more important one.
   */
  names(use: QueueUse): string[] {
    const known = (each: QueueUse): Set<string> => new Set([...this.#previous[each], ...this.#current[each]]);
    const moreImportant = USES.slice(0, USES.indexOf(use)).map(known);
    return [...known(use)].filter((name) => !moreImportant.some((names) => names.has(name)));
  }

  /**
   * Reads the next page. A failure restarts the pass, so that a shard that stays down does not hide new queues whose
   * keys sort before it.
   */
  async advance(read: ReadKeys): Promise<void> {
    const { key, cutName } = this.#position ?? { key: ALL_QUEUES.key, cutName: null };
    this.#position = null;
    const listing = { keysOnly: true, uncounted: true };
    const cutPrefixes = cutName === null ? [] : MARKERS.map(({ prefix }) => namePrefix('queue', cutName) + prefix);
    const [page, ...ofCutQueue] = await read([
      RangeRequest.of({ key, end: ALL_QUEUES.end, limit: PAGE_KEYS, ...listing }),
      ...cutPrefixes.map((prefix) => RangeRequest.of({ ...keysBelow(prefix), limit: 1, ...listing })),
    ]);
    const keys = [...ofCutQueue, page].flatMap((each) => each?.kvs ?? []).map((kv) => decoder.decode(kv.key));
    const last = page?.more ? page.kvs.at(-1) : undefined;
    const nextCutName = last === undefined ? null : nameIn('queue', decoder.decode(last.key));
    for (const [name, ownKeys] of Map.groupBy(keys, (each) => nameIn('queue', each))) {
      if (name !== null && name !== nextCutName) this.#record(name, ownKeys);
    }
    if (last === undefined) [this.#previous, this.#current] = [this.#current, noNames()];
    else this.#position = { key: keyAfterName('queue', last.key), cutName: nextCutName };
  }

  /** Records a queue's category. Keeps one name more than the limit, so that an overflow can be detected. */
  #record(name: string, keys: readonly string[]): void {
    const { length } = namePrefix('queue', name);
    const use = MARKERS.find(({ prefix }) => keys.some((key) => key.startsWith(prefix, length)))?.use;
    const namesMax = use === 'finished' ? FINISHED_QUEUES_MAX : NAMES_MAX;
    if (use !== undefined && this.#current[use].size <= namesMax) this.#current[use].add(name);
  }
}

function markersOf(keys: QueueKeys): { readonly use: QueueUse; readonly prefix: string }[] {
  const prefixes = {
    hasJobs: JobState.flatMap((state) => keys.stateRanges(state).map(({ prefix }) => prefix)),
    idle: [keys.worker(), keys.paused, keys.pausedGroup()],
    // A completed job with a custom id leaves an empty body key.
    hasResults: [keys.outcome(''), keys.body('')],
    finished: [keys.totals],
  };
  return USES.flatMap((use) => prefixes[use].map((prefix) => ({ use, prefix })));
}

function noNames(): NamesByUse {
  return { hasJobs: new Set(), idle: new Set(), hasResults: new Set(), finished: new Set() };
}
