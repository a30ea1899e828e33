import { isObject } from '../../../kernel/is-object.ts';
import type { StoreRefusal } from '../command_pb.ts';
import type { RangeRequest, RangeResponse } from '../kv_pb.ts';
import { isFiltered } from '../range-filters.ts';
import { isRefused } from '../refusal.ts';
import { successor } from '../span.ts';
import { UnavailableError } from './errors.ts';

const KEYS_MAX = 512;
/** The first page is small, so that it is read well within the timeout even if all values have 1.5 MiB. */
const FIRST_PAGE_KEYS = 16;
const GROWTH_MAX = 8;
const TARGET_PAGE_BYTES = 4 << 20;
/** Maximum factor by which pages grow after a compaction, when each page costs a scan of the remaining keys. */
const COMPACTED_GROWTH_MAX = 16;

/** An adaptive page size: many keys per page when values are small, and few when they are large. */
export class PageSize {
  readonly #max: number;
  #keys: number;

  constructor(max: number = KEYS_MAX, first: number = FIRST_PAGE_KEYS) {
    this.#max = max;
    this.#keys = Math.min(first, max);
  }

  get keys(): number {
    return this.#keys;
  }

  /** Sets the next page's size from the average entry size of the last page. */
  adapt(kvs: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[]): void {
    if (kvs.length === 0) return;
    const bytesPerKey = kvs.reduce((bytes, { key, value }) => bytes + key.length + value.length, 0) / kvs.length;
    const fitting = Math.floor(TARGET_PAGE_BYTES / Math.max(1, bytesPerKey));
    this.#keys = Math.max(1, Math.min(this.#max, this.#keys * GROWTH_MAX, fitting));
  }

  /**
   * Lowers the page size after a read failed, possibly because the page was too large. Returns false if the page size
   * was already that small.
   */
  shrink(keys: number = FIRST_PAGE_KEYS): boolean {
    const smallest = Math.min(keys, this.#max);
    if (this.#keys <= smallest) return false;
    this.#keys = smallest;
    return true;
  }
}

/**
 * Reads a range in pages, in ascending or descending key order. All pages are read at the revision of the first, and
 * only the first can include the total count. If the caller named no revision and that of the first page is compacted,
 * the read goes on as long as the remaining keys are unchanged.
 * @param read  reads one page; if it fails because the page may be too large, it is retried with a smaller page
 * @param outlastsCompaction  false for a caller who would rather start again than pay for the count
 */
export async function* readPages<Page extends RangeResponse | StoreRefusal>(
  whole: RangeRequest,
  size: PageSize,
  read: (page: RangeRequest) => Promise<Page>,
  outlastsCompaction = true,
): AsyncGenerator<Page> {
  let rest = whole;
  let left = whole.limit === 0 ? Number.POSITIVE_INFINITY : whole.limit;
  /** Whether the read can continue after a compaction. If so, it needs the key count to detect deletions. */
  const mayOutlast = outlastsCompaction && whole.revision <= 0 && !isFiltered(whole) && left > size.keys;
  if (mayOutlast) rest = { ...rest, uncounted: false };
  /** Number of keys that remain at the revision being read, or null if that is unknown. */
  let remaining: number | null = null;
  let growth = 1;
  const next = async (): Promise<Page> => {
    const request = { ...rest, limit: Math.min(size.keys * growth, left) };
    if (remaining === null) return read(request);
    const reading = read(request);
    if (!(await reading.then(isCompacted, isCompacted))) return reading;
    growth = Math.min(2 * growth, COMPACTED_GROWTH_MAX);
    return (await readUnchanged(request, remaining, read)) ?? reading;
  };
  const nextThatFits = (): Promise<Page> => {
    const isEnlarged = growth > 1;
    const retrySmaller = (result: unknown): Promise<Page> | null => {
      if (!shrinkAfter(result, size) && !(isEnlarged && hasCode(result, 'requestTooLarge'))) return null;
      growth = 1;
      return nextThatFits();
    };
    return next().then(
      (page) => retrySmaller(page) ?? page,
      (error) => retrySmaller(error) ?? Promise.reject(error),
    );
  };
  while (left > 0) {
    const page = await nextThatFits();
    yield page;
    if (isRefused(page)) return;
    const { kvs, more, revision } = page;
    size.adapt(kvs);
    const last = kvs.at(-1);
    if (!more || last === undefined || (whole.order === 'descend' && isSmallestKey(last.key))) return;
    left -= kvs.length;
    if (mayOutlast) remaining = (remaining ?? page.count) - kvs.length;
    rest = { ...rest, revision: rest.revision > 0 ? rest.revision : revision, uncounted: true };
    rest = whole.order === 'descend' ? { ...rest, end: last.key } : { ...rest, key: successor(last.key) };
  }
}

/**
 * Shrinks the page size after a failure, and returns whether a retry may succeed. With a raised request size limit,
 * even a first page can be too large.
 */
function shrinkAfter(result: unknown, size: PageSize): boolean {
  if (hasCode(result, 'requestTooLarge')) return size.shrink() || size.shrink(1);
  return result instanceof UnavailableError && size.shrink();
}

/** Whether a page, or an error that `read` has thrown, reports a compacted revision. */
function isCompacted(result: unknown): boolean {
  return hasCode(result, 'compacted');
}

function hasCode(result: unknown, code: StoreRefusal['code']): boolean {
  return isObject<{ readonly code?: unknown }>(result) && result.code === code;
}

/**
 * Reads a page of a compacted revision from the latest state. Returns null unless the request's range still holds the
 * same `count` keys, none of which has been written since.
 */
async function readUnchanged<Page extends RangeResponse | StoreRefusal>(
  request: RangeRequest,
  count: number,
  read: (page: RangeRequest) => Promise<Page>,
): Promise<Page | null> {
  // Use a linearizable read, because a stale one could reach a member that is behind the compacted revision.
  const latest = { ...request, revision: 0, stale: false };
  const page = await read(latest);
  if (isRefused(page)) return page;
  if (page.kvs.some(({ modRevision }) => modRevision > request.revision)) return null;
  const written = await read({
    ...latest,
    minModRevision: request.revision + 1,
    limit: 1,
    keysOnly: true,
    uncounted: false,
  });
  if (isRefused(written)) return written;
  return written.kvs.length === 0 && written.count === count ? page : null;
}

/**
 * Whether `key` is a single zero byte, the smallest possible key. A descending read must stop there: the last key read
 * becomes the next page's range end, and etcd's API treats a range end of one zero byte as "no upper bound".
 */
function isSmallestKey(key: Uint8Array): boolean {
  return key.length === 1 && key[0] === 0;
}
