/** Reads a pinned copy of a single group's storage, which no compaction changes. */
import { hasWaitedForDisk } from '../../../kernel/disk-waits.ts';
import type { Storage, View } from '../../../kernel/storage/storage.ts';
import { notExecuted } from '../../api/calls/errors.ts';
import { KeyValue, type RangeRequest, type TxnRequest } from '../../api/kv_pb.ts';
import type { StoreLimits } from '../../machine/limits.ts';
import { Compaction } from '../../machine/mvcc/compaction.ts';
import { HistoryReader, type Slices } from '../../machine/mvcc/history-reader.ts';
import { rowKey } from '../../machine/mvcc/row.ts';
import { Versions } from '../../machine/mvcc/versions.ts';
import type { StoreResult } from '../../machine/outcome.ts';
import { metadataPages, PAGE_BYTES, PAGE_ROWS, type Page, revisionIn } from '../../machine/portable-state.ts';
import { evaluateReadOnly } from '../../machine/txn/read-only.ts';
import { ResponseBuilder, rangeReader } from '../../machine/txn/response.ts';
import { checkRange } from '../../machine/txn/transaction.ts';

/** A scan visits each leaf of the index once, so a large cache would not help it. */
const INDEX_CACHE_NODES = 256;

export class PinnedReads {
  readonly #revision: number;
  readonly #versions: Versions;
  readonly #compaction = new Compaction();
  readonly #checkPin: () => View;

  /**
   * @param view  returns the pinned storage, or throws if the pin has expired
   * @throws UnavailableError  if the storage holds no saved index
   */
  constructor(view: () => View, limits: StoreLimits) {
    const storage = readOnly(view());
    this.#checkPin = view;
    this.#revision = revisionIn(storage);
    this.#compaction.reload(storage);
    this.#versions = new Versions(storage, { ...limits, indexCacheNodes: INDEX_CACHE_NODES });
    while (!this.#versions.reload());
  }

  *read(request: RangeRequest | TxnRequest): Slices<StoreResult> {
    const slices = this.#read(request);
    for (;;) {
      this.#checkPin();
      const { done, value } = slices.next();
      if (done) return value;
      yield value;
    }
  }

  /** Reads the latest version of each key, and then the metadata. A page is empty if its step found only history. */
  *latestPages(): Generator<Page> {
    let page: Page[number][] = [];
    let [scanned, bytes] = [0, 0];
    for (const version of this.#versions.index.versionsFrom('')) {
      scanned += 1;
      if (version.replacedAt === 0 && version.version > 0) {
        const row = KeyValue.encode(this.#versions.read(version));
        page.push([rowKey(version.modRevision, version.sub), row]);
        bytes += row.length;
      }
      if (scanned < PAGE_ROWS && bytes < PAGE_BYTES && !hasWaitedForDisk()) continue;
      yield page;
      this.#checkPin();
      [page, scanned, bytes] = [[], 0, 0];
    }
    yield page;
    yield* metadataPages(this.#checkPin);
  }

  *#read(request: RangeRequest | TxnRequest): Slices<StoreResult> {
    const [revision, versions, compaction] = [this.#revision, this.#versions, this.#compaction];
    const outcome =
      request.type === 'range'
        ? (checkRange(request, revision, compaction.revision) ?? [revision, 0])
        : yield* evaluateReadOnly(request, revision, { versions, compaction });
    if ('type' in outcome) return outcome;
    return yield* new ResponseBuilder(outcome, rangeReader(new HistoryReader(versions, compaction))).build(request);
  }
}

/**
 * Wraps a view as storage that rejects writes. `Versions` writes during loading only if it has to rebuild its index.
 */
function readOnly(view: View): Storage {
  const refuse = (): never => {
    throw notExecuted('this member is rebuilding its index');
  };
  return {
    get: (key) => view.get(key),
    entries: (from, to, order) => view.entries(from, to, order),
    ...{ set: refuse, delete: refuse, pin: refuse, pinned: refuse, unpin: refuse },
  };
}
