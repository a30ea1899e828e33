import { errorMessage } from '../../../kernel/realms.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { asGiven, type GivenPath, givenPath } from '../../../runtimes/host/given-path.ts';
import { withOfflineStore } from '../../../store/admin/offline-store.ts';
import { prepareLocation, repeatBackups, saveBackupAt } from '../../../store/backup/file/backup-directory.ts';
import { BackupError, type OnProgress, saveBackup, streamBackup } from '../../../store/backup/file/backup-file.ts';
import { verifyStream } from '../../../store/backup/file/backup-stream.ts';
import { downloadBackup } from '../../../store/backup/on-demand/download.ts';
import { writeBackup } from '../../../store/backup/on-demand/write-backup.ts';
import { describeUrl, UPLOAD_EXAMPLE } from '../../../store/backup/target.ts';
import { localClock } from '../../../store/client/kv/clock.ts';
import { DirectoryError, InUseError } from '../../../store/client/kv/errors.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT, type Flag, UsageError } from '../../command.ts';
import { DESTINATION_FLAGS } from '../../flags/destination.ts';
import { STORE_FLAGS, withTarget } from '../../flags/store-access.ts';
import { TLS_FLAGS } from '../../flags/tls.ts';
import { printResult, printWarning } from '../../output/json.ts';
import { describeBytes, ProgressLine } from '../../output/progress-line.ts';
import type { Terminal } from '../../terminal.ts';
import { DAY_MS } from '../../values/duration.ts';

/** Longest interval between periodic backups. Node's timers are limited to 2^31 ms, a little under 25 days. */
const EVERY_DAYS_MAX = 24;

const FOLLOW_FLAGS: Readonly<Record<string, Flag>> = {
  'keep-for': {
    value: 'TIME',
    help: 'With --follow: delete what no restore to a moment within this time needs, such as 7d (default: keep all)',
  },
  interval: { value: 'TIME', help: 'With --follow: the least time between two uploads of changes (default: 1s)' },
  metrics: { value: 'HOST:PORT', help: "With --follow: serve the backup's /metrics at this address, without TLS" },
};

export const backup: Command = {
  name: 'backup',
  summary: 'Save a backup of a store to a file or a pipe, or back it up continuously',
  arguments: ['PATH'],
  flags: {
    every: { value: 'TIME', help: 'Repeat at this interval until interrupted, such as 15m or 1h' },
    keep: { value: 'N', help: 'After each backup, delete all but the newest N backups in PATH (default: keep all)' },
    from: {
      value: 'DIR',
      help: 'Like --data, but opens a stopped store without sharing it if it must, as for root',
      excludes: ['endpoints', 'user', ...Object.keys(TLS_FLAGS)],
    },
    follow: { help: 'Back up every change to PATH until interrupted, for a restore to any moment' },
    ...FOLLOW_FLAGS,
    'take-over': { help: "Let this store back up continuously to PATH, although it holds another store's backup" },
    ...DESTINATION_FLAGS,
    ...STORE_FLAGS,
  },
  notes: `
PATH is a file, or a directory in which backups get timestamped names. With --every or --keep it is always a
directory. A backup contains every write acknowledged before it started, including leases and users. The file
is readable only by its owner.

With - as PATH, the backup goes to standard output, and the report to standard error. A failed backup exits with
an error and leaves truncated output, which 'restore' refuses. So use 'set -o pipefail' in scripts.

If a new backup has a lower revision than earlier ones in its directory, the store may have lost its data. The
command warns, and marks those backups as protected. --keep also leaves the N protected backups of the highest
revisions, and deletes the .part files of killed backups after a day.

With --every, the command exits if the first backup fails. Later failures are reported and retried within a
minute. With --data, --every needs a service that runs with { shared: true }.

With --follow, PATH is a directory or s3://BUCKET/PREFIX, and the store may also be etcd. A bucket needs
$AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or --aws-credentials. List several members in --endpoints, for
failover. With --data, it needs a service that runs with { shared: true }. Each full backup passes through
$TMPDIR. The command exits if it cannot start the backup, and reports and retries later failures. When
interrupted, it uploads the remaining changes, and fails if that takes over ten seconds.

A continuous backup belongs to one store. --take-over gives it to this one, deletes nothing, and does nothing if
this store can already continue it. Do not leave the flag in a service's command line: a store that has lost its
data would take the backup over.

Example:

  $0 backup store.backup
`,
  async run(given, terminal) {
    if (given.has('follow') || given.has('take-over')) {
      checkContinuousFlags(given);
      const { backUpContinuously } = await import('./backup-follow.ts');
      return await backUpContinuously(given, terminal);
    }
    refuseWithoutFollow(given, { ...FOLLOW_FLAGS, ...DESTINATION_FLAGS });
    checkTarget(given, terminal);
    if (given.has('from') && given.has('data'))
      throw new UsageError('--data cannot be combined with --from: give only one');
    const everyMs = given.duration('every', { minMs: 1, maxMs: EVERY_DAYS_MAX * DAY_MS }) ?? null;
    const keep = given.number('keep', { min: 1, max: Number.MAX_SAFE_INTEGER });
    const interrupted = new AbortController();
    const { signal } = interrupted;
    void terminal.interrupted().then(() => interrupted.abort(new CommandFailure('interrupted: no backup was saved')));
    if (given.at(0) === '-') {
      await writeToStdout(given, terminal, signal);
      return EXIT.ok;
    }
    const target = givenPath(given.at(0));
    const once = (): Promise<void> => saveToPath(target, given, terminal, keep, signal);
    await once();
    if (everyMs !== null) await repeat(once, everyMs, given, terminal, signal);
    return EXIT.ok;
  },
};

/**
 * Repeats the backup until it is interrupted or the reader closes stdout. A closed pipe stops the backups so that the
 * shell pipeline exits, and is an error so that a supervisor notices.
 */
async function repeat(
  once: () => Promise<void>,
  everyMs: number,
  given: Arguments,
  terminal: Terminal,
  interrupted: AbortSignal,
): Promise<void> {
  const stopped = AbortSignal.any([interrupted, terminal.closedByReader ?? interrupted]);
  await repeatBackups(once, everyMs, stopped, (why) => {
    const message = `backup failed, and older backups were kept: ${why}`;
    terminal.warn(given.has('json') ? JSON.stringify({ code: 'failed', message }) : `coterie: ${message}`);
  });
  if (interrupted.aborted) return;
  throw new CommandFailure(
    'the reader of standard output has gone, so no further backups are taken: to run without one, redirect to a file',
  );
}

function checkContinuousFlags(given: Arguments): void {
  const mode = given.has('follow') ? '--follow' : '--take-over';
  if (given.at(0) === '-') throw new UsageError(`${mode} needs a directory or s3://BUCKET/PREFIX, not standard output`);
  if (!given.has('follow')) refuseWithoutFollow(given, FOLLOW_FLAGS);
  for (const [flag, instead] of Object.entries({ every: 'interval', keep: 'keep-for', from: 'data' })) {
    if (given.has(flag))
      throw new UsageError(`--${flag} cannot be combined with ${mode}: a continuous backup has --${instead}`);
  }
}

function refuseWithoutFollow(given: Arguments, flags: Readonly<Record<string, Flag>>): void {
  const flag = Object.keys(flags).find((name) => given.has(name));
  if (flag !== undefined) throw new UsageError(`--${flag} is for a continuous backup, and needs --follow`);
}

function checkTarget(given: Arguments, { isTty }: Terminal): void {
  const url = describeUrl(given.at(0));
  if (url !== null) {
    const remedy = `For a continuous backup to s3://BUCKET/PREFIX, add --follow. Use a pipe for one backup: ${UPLOAD_EXAMPLE}`;
    throw new UsageError(`PATH must be a local path, not a URL: got ${url}. ${remedy}`);
  }
  if (given.at(0) !== '-') return;
  const flag = ['keep', 'every'].find((name) => given.has(name));
  if (flag !== undefined)
    throw new UsageError(`--${flag} needs a directory, but - writes one backup to standard output`);
  if (isTty) throw new UsageError(`standard output is a terminal: give a file, or use a pipe: ${UPLOAD_EXAMPLE}`);
}

async function saveToPath(
  target: GivenPath,
  given: Arguments,
  terminal: Terminal,
  keep: number | undefined,
  signal: AbortSignal,
): Promise<void> {
  const location = await prepareLocation(target, given.has('every') || given.has('keep'), UsageError);
  if (location === null) {
    const problem = `PATH must be a regular file or a directory: "${target.name}" is a device or a pipe`;
    throw new UsageError(`${problem}. Give - to write to standard output`);
  }
  const saved = await saveBackupAt(location, keep, (newFile) =>
    take(given, terminal, signal, (chunks, onProgress) => saveBackup(chunks, newFile, onProgress)),
  );
  const { revision, bytes, takenAt, warnings } = saved;
  const file = asGiven(saved.file, target);
  const removed = saved.removed.map((old) => asGiven(old, target));
  for (const warning of warnings) printWarning(given, terminal, warning);
  const lines = [`saved revision ${revision} in ${file}, ${bytes} bytes`, ...removed.map((old) => `removed ${old}`)];
  const text = `${lines.map(printable).join('\n')}\n`;
  await printResult(given, terminal, { file, revision, bytes, takenAt, removed }, text);
}

async function writeToStdout(given: Arguments, terminal: Terminal, signal: AbortSignal): Promise<void> {
  const { revision, bytes } = await take(given, terminal, signal, async (chunks, onProgress) => {
    let sentBytes = 0;
    const write = (chunk: Uint8Array): Promise<void> => {
      sentBytes += chunk.length;
      onProgress('saving', sentBytes, null);
      return terminal.writeChecked?.(chunk) ?? terminal.write(chunk);
    };
    const sink = { write, end: async () => {}, hasBufferedData: () => false };
    try {
      return await writeBackup(verifyStream(chunks), sink, localClock, signal);
    } catch (error) {
      // Failover to another member is possible only before the first byte is written.
      if (sentBytes === 0) throw error;
      const problem = 'the backup on standard output is incomplete, so discard it';
      throw new BackupError('backupUnusable', `${problem}: ${errorMessage(error)}`);
    }
  });
  const text = `wrote revision ${revision} to standard output, ${bytes} bytes`;
  terminal.warn(given.has('json') ? JSON.stringify({ file: '-', revision, bytes }) : text);
}

/** Passes a backup of the server, or of the directory of `--data` or `--from`, to `receive`. */
async function take<Received>(
  given: Arguments,
  terminal: Terminal,
  signal: AbortSignal,
  receive: (chunks: AsyncIterable<Uint8Array>, onProgress: OnProgress) => Promise<Received>,
): Promise<Received> {
  using progress = new ProgressLine(terminal, given.has('json'));
  const show: OnProgress = (phase, bytes, total) => progress.update(() => `${phase}: ${describeBytes(bytes, total)}`);
  const save = (chunks: AsyncIterable<Uint8Array>): Promise<Received> => receive(chunks, show);
  const from = given.text('from');
  if (from === undefined) {
    const options = { needsOwner: given.has('every'), signal };
    return await withTarget(given, terminal, options, {
      directory: (backend) => backend.download(signal, save),
      server: (endpoints, access) => downloadBackup(endpoints, access, signal, save),
    });
  }
  const { openDirectory } = await import('../../flags/directory-access.ts');
  await using shared = await openDirectory(from, given, terminal, { signal }).catch((error) => {
    if (error instanceof DirectoryError) return null; // the directory may still open without sharing
    // Scripts that use this flag expect that error code.
    if (error instanceof InUseError) Object.assign(error, { code: 'directoryHeld' });
    throw error;
  });
  if (shared !== null) return await shared.backend.download(signal, save);
  return await withOfflineStore(from, (member) => save(streamBackup(member)));
}
