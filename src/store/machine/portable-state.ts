/** Reads and adapts the state machine's data independently of a cluster, for backups and restores. */
import { shouldEndRemotePage } from '../../kernel/disk-waits.ts';
import { afterPrefix, type Storage, type View } from '../../kernel/storage/storage.ts';
import { ALARMS } from './alarms.ts';
import { Tokens } from './auth/tokens.ts';
import { LEASE_PREFIX } from './lease/leases.ts';
import { COMPACTION, Compaction } from './mvcc/compaction.ts';
import { ROWS, rowPosition } from './mvcc/row.ts';
import { EMPTY_REVISION, lastRow, Versions } from './mvcc/versions.ts';

export type Page = readonly (readonly [key: string, value: Uint8Array])[];

/** Key prefix of the store's metadata: leases, users, tokens, alarms and the compaction's progress. */
const METADATA = 'm';
export const PAGE_ROWS = 500;
export const PAGE_BYTES: number = 128 * 1024;

/**
 * Reads the store's rows and metadata in pages, without any replication state. No cursor stays open between pages.
 * A wait for the disk ends a page early, so two reads of one state can yield different pages.
 */
export function* statePages(view: () => View, prefixes: readonly string[] = [ROWS, METADATA]): Generator<Page> {
  for (const prefix of prefixes) {
    for (let from = prefix; ;) {
      const page = takePage(untilDiskWait(view().entries(from, afterPrefix(prefix))));
      const last = page.at(-1);
      if (last === undefined) break;
      yield page;
      from = `${last[0]}\0`;
    }
  }
}

export function metadataPages(view: () => View): Generator<Page> {
  return statePages(view, [METADATA]);
}

/**
 * Reads the metadata that stays in the core group of a sharded store: everything except leases and compaction progress.
 */
export function corePages(view: View): Page[] {
  const stays = ([key]: Page[number]): boolean => key !== COMPACTION && !key.startsWith(LEASE_PREFIX);
  return Array.from(
    metadataPages(() => view),
    (page) => page.filter(stays),
  );
}

export function takePage(
  entries: Iterable<Page[number]>,
  rowsMax: number = PAGE_ROWS,
  bytesMax: number = PAGE_BYTES,
): Page {
  const page: Page[number][] = [];
  let bytes = 0;
  for (const entry of entries) {
    bytes += entry[1].length;
    if (page.push(entry) === rowsMax || bytes >= bytesMax) break;
  }
  return page;
}

/** Yields the entries for a page that is sent to another process, and ends early once they have waited for the disk. */
export function* untilDiskWait(entries: Iterable<Page[number]>): Iterable<Page[number]> {
  let rows = 0;
  for (const entry of entries) {
    yield entry;
    rows += 1;
    if (shouldEndRemotePage(rows)) return;
  }
}

export function revisionIn(view: View): number {
  const compaction = new Compaction();
  compaction.reload(view);
  const last = lastRow(view);
  return Math.max(EMPTY_REVISION, compaction.revision, last === ROWS ? 0 : rowPosition(last).revision);
}

/**
 * Turns data restored from a backup into the state of a new store that starts at the higher `revision`, in steps. All
 * earlier revisions are marked as compacted, like etcd's `--bump-revision` with `--mark-compacted`. That forces
 * watchers of the old store to read everything again, and so to discard writes that they saw but the backup lacks.
 */
export function* restartAtRevision(storage: Storage, revision: number): Generator<void> {
  const versions = new Versions(storage);
  const compaction = new Compaction();
  compaction.reload(storage);
  compaction.begin(revision, versions);
  storage.delete(ALARMS); // alarms name members of the old cluster
  const tokens = new Tokens();
  tokens.reload(storage);
  tokens.revokeAll(storage); // token expiries use the old cluster's clock
  while (!versions.reload()) yield;
  while (!versions.save()) yield;
}
