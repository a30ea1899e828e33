/**
 * Picks the writes that may have done a run's damage, however many calls have followed them. Any request to another
 * program counts as a write.
 */
import { toByteString } from '../../api/byte-string.ts';
import { OBSERVER } from '../incarnation.ts';
import type { RunRecord } from '../run-record.ts';
import { type DescribedFault, machinesOf } from './faults.ts';
import { isOfRecipe, writesOf } from './store-keys.ts';
import type { Transfer } from './transfer.ts';
import { withoutNumbers } from './without-numbers.ts';

interface Write {
  readonly transfer: Transfer;
  /** The keys written, without those of recipes, or the path of a request. */
  readonly targets: readonly string[];
}

const READS_MAX = 3;
const TARGETS_MAX = 4;
const WRITES_PER_TARGET = 3;
const KINDS_PER_MACHINE = 3;

/**
 * Returns the writes that may have caused a run's failure.
 * @param faults  the faults after which to show the following writes
 */
export function suspectWrites(
  run: RunRecord,
  transfers: readonly Transfer[],
  faults: readonly DescribedFault[],
): Set<Transfer> {
  const writes = transfers.flatMap((transfer) => {
    const targets = targetsOf(transfer, run);
    return targets.length === 0 ? [] : { transfer, targets };
  });
  const writesTo = (target: string): Write[] => writes.filter(({ targets }) => targets.includes(target));
  const suspects = [
    ...checkedTargets(run, transfers, writes).flatMap((target) => writesTo(target).slice(-WRITES_PER_TARGET)),
    ...faults.flatMap(({ fault, startedIn }) => {
      const isAfter = ({ transfer }: Write): boolean => transfer.sentIn > startedIn;
      const own = writes.filter(({ transfer }) => machinesOf(fault).includes(transfer.from));
      const struck = [own.findLast((write) => !isAfter(write)), own.find(isAfter)];
      const targets = struck.flatMap((write) => write?.targets[0] ?? []);
      return [
        ...targets.flatMap((target) => writesTo(target).filter(isAfter).slice(0, WRITES_PER_TARGET)),
        ...firstOfEachKind(writes.filter(isAfter)),
      ];
    }),
    ...firstOfEachKind(writes.toReversed()),
  ];
  return new Set(suspects.map(({ transfer }) => transfer));
}

function targetsOf(
  { from, to, role, label, storeRequest, response, isEmbedded }: Transfer,
  { members }: RunRecord,
): string[] {
  if (storeRequest !== undefined) {
    const keys = writesOf(storeRequest, response?.storeResponse).map(({ key }) => key);
    return response?.isError ? [] : keys.filter((key) => !isOfRecipe(key));
  }
  const isWithStore = isEmbedded || members.includes(from) || members.includes(to);
  return isWithStore || role === 'response' || from === OBSERVER ? [] : [label.replace(/^[A-Z]+ /, '')];
}

/**
 * Returns the keys or paths that the failed assertion probably concerns: those that its error names, or that were read
 * last.
 */
function checkedTargets({ failure }: RunRecord, transfers: readonly Transfer[], writes: readonly Write[]): string[] {
  const written = [...new Set(writes.toReversed().flatMap(({ targets }) => targets))];
  const words = new Set(failure?.summary.split(/[\s"'`,;]+/));
  const reads = transfers.filter(({ storeRequest }) => storeRequest?.type === 'range');
  const lastReads = [...reads.slice(-READS_MAX), ...reads.filter(({ from }) => from === OBSERVER).slice(-READS_MAX)];
  const read = lastReads.toReversed().flatMap((transfer) => written.filter((key) => isReadBy(transfer, key)));
  return [...new Set([...written.filter((target) => words.has(target)), ...read])].slice(0, TARGETS_MAX);
}

function isReadBy({ storeRequest }: Transfer, key: string): boolean {
  if (storeRequest?.type !== 'range') return false;
  const [start, end] = [toByteString(storeRequest.key), toByteString(storeRequest.end)];
  return key === start || (key > start && (key < end || end === '\0'));
}

/**
 * Returns each machine's first write of each kind. Writes that differ only in numbers are one kind, so that a heartbeat
 * cannot crowd out the others.
 */
function firstOfEachKind(writes: readonly Write[]): Write[] {
  return [...Map.groupBy(writes, ({ transfer }) => transfer.from).values()].flatMap((own) => {
    const kinds = Map.groupBy(own, ({ targets }) => withoutNumbers(targets.join()));
    return [...kinds.values()].slice(0, KINDS_PER_MACHINE).flatMap((ofKind) => ofKind.slice(0, 1));
  });
}
