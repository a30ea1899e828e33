/** `backup --follow` and `backup --take-over`. */

import { printable } from '../../../kernel/text/printable.ts';
import { givenPath } from '../../../runtimes/host/given-path.ts';
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import { keepProcess, sleep } from '../../../runtimes/host/time.ts';
import { readRetention } from '../../../store/backup/continuous/retention.ts';
import { BackgroundDestination } from '../../../store/backup/destinations/background.ts';
import type { Destination } from '../../../store/backup/destinations/destination.ts';
import { checkPlacement } from '../../../store/backup/destinations/placement.ts';
import { checkNewFolder } from '../../../store/backup/folder.ts';
import { serveBackupMetrics } from '../../../store/backup/follow/metrics-server.ts';
import { RemoteMember } from '../../../store/backup/follow/remote-member.ts';
import { RemoteStore } from '../../../store/backup/follow/remote-store.ts';
import { INTERVAL_MS_MAX } from '../../../store/backup/target.ts';
import { readOldRefusals } from '../../../store/backup/uploader/local-record.ts';
import type { SourceStore } from '../../../store/backup/uploader/source-store.ts';
import { takeOverUnlessOwner } from '../../../store/backup/uploader/take-over.ts';
import { Uploader, type UploaderOptions } from '../../../store/backup/uploader/uploader.ts';
import type { Arguments } from '../../arguments.ts';
import { CommandFailure, EXIT, UsageError } from '../../command.ts';
import { parseDestination } from '../../flags/destination.ts';
import { refuseHttps } from '../../flags/host-port.ts';
import { parseListenAddress } from '../../flags/listen-address.ts';
import { withTarget } from '../../flags/store-access.ts';
import { printResult, printWarning } from '../../output/json.ts';
import { ignoreHangupWithoutTerminal, type Terminal } from '../../terminal.ts';

const START_POLL_MS = 50;
const RECOVERY_POLL_MS = 1_000;

interface Run {
  readonly given: Arguments;
  readonly terminal: Terminal;
  readonly store: SourceStore;
  readonly destination: Destination;
  /** Aborts when the user interrupts the command. */
  readonly signal: AbortSignal;
}

interface FollowSettings extends Pick<UploaderOptions, 'intervalMs' | 'keepMs' | 'refusedBy'> {
  readonly metrics: Endpoint | null;
}

export async function backUpContinuously(given: Arguments, terminal: Terminal): Promise<number> {
  const destinationSettings = await parseDestination(given, terminal);
  const data = given.has('data') ? givenPath(given.text('data') ?? '') : null;
  const settings = given.has('follow') ? await parseFollowFlags(given) : null;
  if (destinationSettings.kind === 'directory')
    await checkNewFolder(destinationSettings, 'the destination', UsageError);
  if (settings !== null) ignoreHangupWithoutTerminal();
  const interrupted = new AbortController();
  const { signal } = interrupted;
  void terminal.interrupted().then(() => interrupted.abort(new CommandFailure('interrupted')));
  const destination = new BackgroundDestination(destinationSettings);
  const releaseProcess = keepProcess(); // an uploader does not keep the process alive by itself
  try {
    const warning = data && (await checkPlacement(destinationSettings, data, UsageError));
    if (warning) printWarning(given, terminal, printable(warning));
    return await withSourceStore(given, terminal, signal, async (store) => {
      const run = { given, terminal, store, destination, signal };
      if (given.has('take-over')) await takeOver(run);
      if (settings === null) return EXIT.ok;
      return await follow(run, { ...settings, refusedBy: data === null ? undefined : readOldRefusals(data.path) });
    });
  } finally {
    destination.close();
    releaseProcess();
  }
}

async function parseFollowFlags(given: Arguments): Promise<FollowSettings> {
  const [metrics, keep] = [given.text('metrics'), given.text('keep-for')];
  refuseHttps(metrics, '--metrics', 'that port never uses TLS; use http://');
  return {
    intervalMs: given.duration('interval', { minMs: 1, maxMs: INTERVAL_MS_MAX }),
    keepMs: keep === undefined ? undefined : readRetention(keep, '--keep-for', UsageError),
    metrics: metrics === undefined ? null : await parseListenAddress(metrics, '--metrics'),
  };
}

function withSourceStore<T>(
  given: Arguments,
  terminal: Terminal,
  signal: AbortSignal,
  use: (store: SourceStore) => Promise<T>,
): Promise<T> {
  const options = { needsOwner: given.has('follow'), signal };
  return withTarget(given, terminal, options, {
    directory: (backend) =>
      use(new RemoteMember({ backend: backend.grpc, snapshot: (until) => backend.snapshot(until) })),
    server: async (endpoints, access) => {
      await using store = new RemoteStore(endpoints, access);
      return await use(store);
    },
  });
}

async function takeOver({ given, terminal, store, destination, signal }: Run): Promise<void> {
  const tookOver = await takeOverUnlessOwner(store, destination, signal);
  const name = printable(destination.name);
  const text = tookOver
    ? `${name} now belongs to this store, and the old store can no longer back up there. Nothing was deleted\n`
    : `this store can already back up to ${name}, so nothing was changed\n`;
  await printResult(given, terminal, { to: destination.name, tookOver }, text);
}

async function follow(run: Run, { metrics, ...options }: FollowSettings): Promise<number> {
  const { given, terminal, store, destination, signal } = run;
  const to = destination.name;
  const print = (event: string, message: string, fields: object = {}): Promise<number> =>
    printResult(given, terminal, { event, message, ...fields }, `${printable(message)}\n`);
  let uploader: Uploader | null = null;
  await using _server = metrics && (await serveBackupMetrics(metrics, () => uploader?.status() ?? null));
  let isStarting = true;
  uploader = new Uploader({
    ...options,
    store,
    destination,
    onLog: (line) => void print('progress', line),
    onWarning: (code, message) => {
      const endsTheCommand = isStarting && code === 'backupFailing' && uploader?.status().error !== null;
      if (!endsTheCommand) printWarning(given, terminal, printable(message));
    },
  });
  try {
    const revision = await untilRestorable(uploader, signal);
    isStarting = false;
    if (revision !== null) await print('following', `following: ${to} has revision ${revision}`, { to, revision });
    await reportRecoveries(uploader, signal, () => print('recovered', `the backup to ${to} works again`));
    if (!(await uploader.close())) return EXIT.failed; // the uploader has already reported the error
    const last = uploader.status().revision;
    return await print('stopped', `stopped: ${to} has revision ${last}`, { to, revision: last });
  } catch (error) {
    await uploader.finishPruning(); // without pruning, a full destination would fail every start
    throw error;
  } finally {
    await uploader.close(0);
  }
}

/**
 * Waits until the destination can restore the store, and returns its revision, or null after an interruption.
 * @throws the first failure, which more likely comes from a wrong flag than from an outage
 */
async function untilRestorable(uploader: Uploader, signal: AbortSignal): Promise<number | null> {
  const failed = new AbortController();
  uploader.started.catch((error) => failed.abort(error));
  while (!signal.aborted) {
    await sleep(START_POLL_MS, failed.signal);
    const { revision, error } = uploader.status();
    if (error !== null) throw new CommandFailure(error);
    if (revision !== null) return revision;
  }
  return null;
}

/** Calls `report` each time a failing uploader recovers, until the signal aborts. */
async function reportRecoveries(uploader: Uploader, signal: AbortSignal, report: () => unknown): Promise<void> {
  for (let wasFailing = false; !signal.aborted;) {
    await sleep(RECOVERY_POLL_MS, signal).catch(() => {});
    const isFailing = uploader.status().error !== null;
    if (wasFailing && !isFailing) report();
    wasFailing = isFailing;
  }
}
