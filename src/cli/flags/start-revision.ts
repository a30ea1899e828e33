/** The flags that override the revision at which a new store starts, and the warnings about that revision. */
import { LONG_REVISION, revisionClock } from '../../store/admin/start-revision.ts';
import type { Arguments } from '../arguments.ts';
import type { Flag } from '../command.ts';
import { printWarning } from '../output/json.ts';
import type { Terminal } from '../terminal.ts';

/** Highest starting revision. It leaves half of the safe integer range for future writes. */
const REVISION_MAX = 2 ** 52;

/**
 * Suggested `--bump-revision`, as in etcd's docs. Unlike the time-based default of `restore`, it gives all members the
 * same revision.
 */
export const REVISION_BUMP = 1_000_000_000;

/** Flags for the starting revision. `bump-revision` and `mark-compacted` match `etcdutl snapshot restore`. */
export const REVISION_FLAGS: Readonly<Record<string, Flag>> = {
  revision: {
    value: 'N',
    help: 'Starting revision (default: 100,000 for each second since 2026-01-01)',
    excludes: ['bump-revision'],
  },
  'bump-revision': { value: 'N', help: "Start N revisions above the source's revision, instead of at --revision" },
  'mark-compacted': { help: 'Ignored, because the history is always compacted' },
};

/** Returns the starting revision that the flags ask for, if any. `source` is the revision of the data. */
export function parseStartRevision(given: Arguments, source: number): number | undefined {
  const bump = given.number('bump-revision', { min: 1, max: REVISION_MAX - source });
  return bump === undefined ? given.number('revision', { min: source + 1, max: REVISION_MAX }) : source + bump;
}

/**
 * Warns if the starting revision is likely to cause problems.
 *
 * @param isLongExpected  whether the operator already knows that the store's revisions have more than 14 digits
 */
export function warnOfStartRevision(
  given: Arguments,
  terminal: Terminal,
  start: number,
  { isLongExpected }: { readonly isLongExpected: boolean },
): void {
  if (start >= LONG_REVISION && !isLongExpected) {
    const effect = 'Clients written in Lua, such as APISIX, round it: their watches and comparisons fail silently';
    printWarning(given, terminal, `revision ${start} has more than 14 digits. ${effect}`);
  }
  if (start > revisionClock(start, Date.now())) {
    const effect = 'A later restore of an earlier backup may start below it, unless you pass a higher --revision';
    printWarning(given, terminal, `revision ${start} is ahead of the clock. ${effect}. Take a new backup now`);
  }
}
