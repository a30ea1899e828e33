/** `restore` for a continuous backup. */
import { setMaxListeners } from 'node:events';
import { errorMessage } from '../../../kernel/realms.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { argumentWords, flagWords, shellLine } from '../../../runtimes/host/shell/words.ts';
import { LONG_REVISION, unseenRevision } from '../../../store/admin/start-revision.ts';
import { storeIdOf, takeOver } from '../../../store/backup/continuous/ownership.ts';
import type { Destination } from '../../../store/backup/destinations/destination.ts';
import {
  type Catalog,
  type ChainEntry,
  chainsWithoutStart,
  endMs,
  highestSeen,
  readCatalog,
} from '../../../store/backup/restore/continuous/catalog.ts';
import { formatTime, LAG_MS_MAX, type Moment } from '../../../store/backup/restore/continuous/moment.ts';
import { type Selection, selectChain, withState } from '../../../store/backup/restore/continuous/read-state.ts';
import { retryReads } from '../../../store/backup/restore/continuous/retry-reads.ts';
import type { Arguments } from '../../arguments.ts';
import { CommandFailure } from '../../command.ts';
import { DESTINATION_FLAGS, openGivenDestination } from '../../flags/destination.ts';
import type { Plan } from '../../flags/restore-plan.ts';
import { parseStartRevision } from '../../flags/start-revision.ts';
import { ageOf, describeAge, momentToJson } from '../../output/backup-report.ts';
import type { Terminal } from '../../terminal.ts';
import { parseTarget } from '../../values/moment.ts';
import { RestoreRun } from './restore-run.ts';

/** Maximum age of the last upload at which the old store counts as running: twice an idle store's upload interval. */
const RUNNING_AGE_MS_MAX = 120_000;

/** Opens the backup destination named on the command line and calls `use`. Aborts in-flight requests afterwards. */
export async function withDestination<T>(
  given: Arguments,
  terminal: Terminal,
  use: (destination: Destination, signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const requests = new AbortController();
  setMaxListeners(0, requests.signal); // each parallel request adds an abort listener
  try {
    return await use(await openGivenDestination(given, terminal), requests.signal);
  } finally {
    requests.abort();
  }
}

export function parseChain(given: Arguments): number | undefined {
  return given.number('chain', { min: 1, max: Number.MAX_SAFE_INTEGER });
}

export async function restoreFromDestination(given: Arguments, terminal: Terminal, plan: Plan): Promise<number> {
  const [target, chain] = [parseTarget(given.text('at')), parseChain(given)];
  using run = new RestoreRun(given, terminal, plan);
  return await withDestination(given, terminal, async (opened, signal) => {
    const destination = retryReads(opened);
    const catalog = await readCatalog(destination, signal, target);
    const selection = await selectChain(catalog, target, chain);
    const revision = chooseStartRevision(run, catalog, selection);
    await run.checkTarget();
    for (const warning of selection.warnings) run.warn(warning);
    const options = { onProgress: run.onProgress, acceptsOlderUsers: given.has('accept-older-users') };
    const { json, text, clusterId } = await withState(selection, options, async (state) => {
      const { source, moment } = state;
      for (const warning of state.warnings) run.warn(warning);
      warnIfOthersMayDiffer(run, selection, source.clock ? moment : { ...moment, timeMs: null });
      const what = describeReached(moment, selection);
      const ageMs = ageOf(moment);
      const age = ageMs === null ? `at most ${describeAge(Date.now() - state.completeAtMs)}` : describeAge(ageMs);
      const isLongExpected = highestSeen(catalog).revision >= LONG_REVISION;
      const written = await run.write({ source }, { what, age, revision, isLongExpected });
      return { ...written, json: { ...written.json, reached: momentToJson(moment), ageMs } };
    });
    const ownership = await settleOwnership(run, destination, catalog, storeIdOf(clusterId), signal);
    return await run.print({
      json: { ...json, tookOver: given.has('take-over') },
      text: text + ownership,
    });
  });
}

function describeReached({ chain, revision, timeMs }: Moment, { namesChains }: Selection): string {
  return `revision ${revision}${timeMs === null ? '' : ` of ${formatTime(timeMs)}`}${namesChains ? ` in chain ${chain}` : ''}`;
}

/**
 * Chooses the restored store's first revision. It exceeds the revisions of every backup chain, because clients have
 * also seen the revisions after the restore target.
 */
function chooseStartRevision(run: RestoreRun, catalog: Catalog, selection: Selection): number {
  const seen = highestSeen(catalog);
  const typed = parseStartRevision(run.given, seen.revision);
  if (typed !== undefined) return typed;
  const unseen = unseenRevision({ revision: seen.revision, takenAt: formatTime(seen.timeMs) }, Date.now());
  if (!run.isOneOfSeveral) return unseen;
  const at = selection.target.type === 'latest' ? `${flagsFor(selection, endOf(selection.entry))} ` : '';
  throw run.needsSameRevision(`${at}--revision ${unseen}`);
}

/**
 * Returns the latest restorable moment of a chain. TTLs keep running while the store is idle, so if the backup tracks
 * them, only a timestamp identifies that moment.
 */
function endOf({ tail, head }: ChainEntry): Pick<Moment, 'revision' | 'timeMs'> {
  if (tail === null) return { revision: head.revision, timeMs: null };
  const { revision, completeAtMs, clock } = tail.position;
  return { revision, timeMs: clock !== undefined && clock.atMs - completeAtMs <= LAG_MS_MAX ? clock.atMs : null };
}

/**
 * Warns if separate restores of the other members could yield different data, because such members reject each other.
 */
function warnIfOthersMayDiffer(run: RestoreRun, selection: Selection, moment: Moment): void {
  if (!run.isOneOfSeveral) return;
  if (selection.target.type === 'latest') {
    const flags = flagsFor(selection, moment);
    run.warn(`the latest moment moves while the old store runs: restore the other members with ${flags}`);
  }
  if (run.given.has('bump-revision'))
    run.warn('--bump-revision adds to a revision that grows while the old store runs: prefer the same --revision');
}

function flagsFor(
  { entry, namesChains }: Selection,
  { revision, timeMs }: Pick<Moment, 'revision' | 'timeMs'>,
): string {
  return `${namesChains ? `--chain ${entry.number} ` : ''}--at ${timeMs === null ? revision : formatTime(timeMs)}`;
}

/**
 * Transfers the backup destination to the restored store if `--take-over` is set. Returns text that names its owner.
 */
async function settleOwnership(
  run: RestoreRun,
  destination: Destination,
  catalog: Catalog,
  storeId: string,
  signal: AbortSignal,
): Promise<string> {
  const name = printable(destination.name);
  const { chains, unreadable } = catalog;
  const newest = chains.at(-1);
  // The restore of another member, on another machine, may have taken it over already.
  const isOwner = newest?.chain.start.storeId === storeId && unreadable.every(({ number }) => number < newest.number);
  const owns = `${name} now belongs to the restored store, and the old store can no longer back up there\n`;
  if (isOwner) return owns;
  const command = `coterie ${takeOverCommand(run)}`;
  if (!run.given.has('take-over')) {
    const ageMs = Date.now() - Math.max(...[...chains, ...chainsWithoutStart(catalog)].map(endMs));
    // A takeover would end the backup of a running store, so its command is not offered for pasting.
    if (ageMs <= RUNNING_AGE_MS_MAX) {
      return (
        `${name} stays with the old store, which may still be running: its last upload is ${describeAge(ageMs)}.\n` +
        'The restored store is a copy that cannot back up there. If it is to replace the old store, ' +
        `see 'coterie backup --help' on how to take the backup over\n`
      );
    }
    const warning = "Take it over only to replace that store, because this ends that store's backup";
    return `The restored store cannot back up to ${name}, which belongs to another store. A copy that you only read needs no backup.\n${warning}:\n  ${command}\n`;
  }
  try {
    await takeOver(destination, storeId, signal);
    return owns;
  } catch (error) {
    const found = `the store was restored, but taking over ${name} failed: ${errorMessage(error)}`;
    throw new CommandFailure(`${found}. Do not restore again, but run: ${command}`);
  }
}

function takeOverCommand({ given, plan }: RestoreRun): string {
  const [directory] = plan.directories.values();
  // The directory of a cluster's member cannot be opened alone, and the client addresses are not known yet.
  const endpoints = given.text('into') ?? (plan.members.size > 1 ? 'HOST:PORT' : undefined);
  const store = endpoints === undefined ? flagWords('data', directory ?? '') : flagWords('endpoints', endpoints);
  const flags = ['--take-over', ...store, ...given.words(Object.keys(DESTINATION_FLAGS))];
  return shellLine(['backup', ...argumentWords([given.at(0)], flags)]);
}
