/**
 * Limits the work of one write's compares. No other write runs meanwhile, and nested transactions can have tens of
 * thousands of compares. Each compare counts the keys that it covers, and a value compare also each KiB of their rows.
 *
 * The limit is checked before a write is proposed, against the data that a replica has then. It is never checked when a
 * write is executed, because a log must replay as it did in the release that wrote it. So it misses a value that is still
 * on its way into the log, and `value-cache.ts` keeps repeated compares of such a value cheap.
 */
import { catchDamage } from '../../../kernel/storage/storage.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import type { Compare } from '../../api/kv_pb.ts';
import { REQUEST_BYTES_HIGHEST } from '../../api/request-size.ts';
import { justAfter, type Span, spanOf } from '../../api/span.ts';
import { LATEST } from '../mvcc/index-nodes.ts';
import type { Versions } from '../mvcc/versions.ts';
import { keysForBytes, needsValue } from './compare.ts';

/**
 * A write is refused only if its compares cover more than `keys` keys in total, and also more than `passes` times the
 * group's keys.
 */
export const COMPARE_LIMIT = { keys: 4_000_000, passes: 16 } as const;
/** Number of single-key value compares that always stays within the limit, however large the values are. */
const SINGLE_VALUES_MAX = Math.floor(COMPARE_LIMIT.keys / (1 + keysForBytes(REQUEST_BYTES_HIGHEST)));
/**
 * The check runs in one step, so it measures a limited number of rows. The index knows the sizes of recently written
 * rows, and the others must be read. Only unusual writes compare a value more than `passes` times, so those get more
 * reads than a large `transact`, which compares thousands of values once or twice.
 */
const MEASURED_MAX = { rows: 250_000, reads: 500, oftenComparedReads: 10_000, readBytes: 256 * 2 ** 20 } as const;

/** The keys that a write compares. */
export interface Compared {
  /** One key range per compare. The ranges of the value compares come first. */
  readonly spans: readonly Span[];
  readonly valueCompares: number;
}

/** Returns the compares of both branches and of nested transactions. */
export function comparesOf(request: StoreRequest, into: Compare[] = []): Compare[] {
  if (request.type !== 'txn') return into;
  for (const compare of request.compares) into.push(compare);
  for (const operation of request.success) comparesOf(operation, into);
  for (const operation of request.failure) comparesOf(operation, into);
  return into;
}

/** False if the compares are exempt from the limit, or too few to exceed it in any group. */
export function mayExceedCompareLimit(compares: readonly Compare[]): boolean {
  let [ranges, values, hasValueRange] = [0, 0, false];
  for (const { end, target } of compares) {
    if (end.length > 0) ranges += 1;
    if (!needsValue(target)) continue;
    values += 1;
    hasValueRange ||= end.length > 0;
  }
  return ranges > COMPARE_LIMIT.passes || values > (hasValueRange ? COMPARE_LIMIT.passes : SINGLE_VALUES_MAX);
}

export function comparedBy(compares: readonly Compare[]): Compared {
  const values = compares.filter(({ target }) => needsValue(target));
  const others = compares.filter(({ target }) => !needsValue(target));
  return { spans: [...values, ...others].map(spanOf), valueCompares: values.length };
}

/**
 * Returns whether the compares exceed the limit. Returns false on a damaged index or row, which the write's execution
 * then repairs.
 */
export function exceedsCompareLimit({ spans, valueCompares }: Compared, versions: Versions): boolean {
  const { index } = versions;
  const exceeds = (): boolean => {
    let keysLeft = Math.max(COMPARE_LIMIT.keys, COMPARE_LIMIT.passes * index.size);
    for (const span of spans) {
      keysLeft -= span.single ? 1 : index.count(span);
      if (keysLeft < 0) return true;
    }
    return valueCompares > COMPARE_LIMIT.passes && valuesExceed(keysLeft, spans.slice(0, valueCompares), versions);
  };
  return catchDamage(exceeds, () => false);
}

/**
 * Whether the rows that the spans cover count as more than `keysLeft`. Each row is measured once, and those that are
 * compared most often come first. If rows remain unmeasured, up to `passes` compares of each are allowed. With more
 * compares than that, they count as if they were all the remaining data of the group.
 */
function valuesExceed(keysLeft: number, spans: readonly Span[], versions: Versions): boolean {
  let [keys, rows, bytes, reads, readBytes] = [0, 0, 0, 0, 0];
  for (const { span, compares } of splitByCoverage(spans).sort((a, b) => b.compares - a.compares)) {
    const restMayExceed = (): boolean => keys + compares * keysForBytes(versions.bytes - bytes) > keysLeft;
    if (!restMayExceed()) return false;
    const isOftenCompared = compares > COMPARE_LIMIT.passes;
    const readsMax = isOftenCompared ? MEASURED_MAX.oftenComparedReads : MEASURED_MAX.reads;
    for (const version of versions.index.within(span, LATEST)) {
      let { rowBytes } = version;
      const mayRead = reads < readsMax && readBytes < MEASURED_MAX.readBytes;
      if (rows >= MEASURED_MAX.rows || !(rowBytes || mayRead)) return isOftenCompared && restMayExceed();
      if (!rowBytes) {
        rowBytes = versions.readEncoded(version).length;
        reads += 1;
        readBytes += rowBytes;
      }
      rows += 1;
      bytes += rowBytes;
      keys += compares * keysForBytes(rowBytes);
      if (keys > keysLeft) return true;
    }
  }
  return false;
}

/** Splits overlapping spans into disjoint ones, each with the number of the spans that cover it. */
function splitByCoverage(spans: readonly Span[]): { readonly span: Span; readonly compares: number }[] {
  const changes = new Map<string, number>();
  for (const { from, to } of spans) {
    if (from >= to) continue;
    changes.set(from, (changes.get(from) ?? 0) + 1);
    changes.set(to, (changes.get(to) ?? 0) - 1);
  }
  const pieces = [];
  let [from, compares] = ['', 0];
  for (const [to, change] of [...changes].sort(([a], [b]) => (a < b ? -1 : 1))) {
    if (compares > 0) pieces.push({ span: { single: to === justAfter(from), from, to }, compares });
    from = to;
    compares += change;
  }
  return pieces;
}
