import { printable } from '../../../kernel/text/printable.ts';
import { downloadBackup } from '../../../store/admin/maintenance.ts';
import { withOfflineStore } from '../../../store/admin/offline-store.ts';
import { newBackupPath, pruneBackups, repeatBackups } from '../../../store/server/maintenance/backup-directory.ts';
import {
  type Backup,
  type OnProgress,
  saveBackup,
  streamBackup,
} from '../../../store/server/maintenance/backup-file.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT, UsageError } from '../../command.ts';
import { ENDPOINT_FLAGS, parseConnectOptions, parseEndpoints } from '../../flags/store-access.ts';
import { diagnose } from '../../output/diagnosis.ts';
import { printResult } from '../../output/json.ts';
import { describeBytes, ProgressLine } from '../../output/progress-line.ts';
import { withProgramName } from '../../program-name.ts';
import type { Terminal } from '../../terminal.ts';
import { DAY_MS } from '../../values/duration.ts';

/** Longest interval between periodic backups. Node's timers are limited to 2^31 ms, a little under 25 days. */
const EVERY_DAYS_MAX = 24;

export const backup: Command = {
  name: 'backup',
  summary: 'Save a consistent backup of a running store to a file',
  arguments: ['PATH'],
  flags: {
    every: { value: 'TIME', help: 'Repeat at this interval until interrupted, such as 15m or 1h' },
    keep: { value: 'N', help: 'After each backup, delete all but the newest N backups in PATH (default: keep all)' },
    from: { value: 'DIR', help: 'Back up the data directory of a stopped single-member store instead of a server' },
    ...ENDPOINT_FLAGS,
  },
  notes: `
PATH is a file, or a directory in which backups get timestamped names. With --every or --keep it is always a
directory. A backup contains every write acknowledged before it started, including leases and users. The file
is readable only by its owner.

With --every, the command exits if the first backup fails. Later failures are reported and retried within a
minute.

Example:

  $0 backup store.backup
`,
  async run(given, terminal) {
    const everyMs = given.duration('every', { minMs: 1, maxMs: EVERY_DAYS_MAX * DAY_MS }) ?? null;
    const keep = given.number('keep', { min: 1, max: Number.MAX_SAFE_INTEGER });
    const interrupted = new AbortController();
    const { signal } = interrupted;
    void terminal.interrupted().then(() => interrupted.abort(new CommandFailure('interrupted: no backup was saved')));
    const once = async (): Promise<void> => {
      const { file, revision, bytes, takenAt } = await take(await fileOf(given), given, terminal, signal);
      const removed = keep === undefined ? [] : await pruneBackups(file, keep);
      const lines = [
        `saved revision ${revision} in ${file}, ${bytes} bytes`,
        ...removed.map((old) => `removed ${old}`),
      ];
      await printResult(
        given,
        terminal,
        { file, revision, bytes, takenAt, removed },
        `${lines.map(printable).join('\n')}\n`,
      );
    };
    await once();
    if (everyMs === null) return EXIT.ok;
    await repeatBackups(once, everyMs, signal, (why) => {
      const message = `backup failed, and older backups were kept: ${withProgramName(why)}`;
      terminal.warn(given.has('json') ? JSON.stringify({ code: 'failed', message }) : `coterie: ${message}`);
    });
    return EXIT.ok;
  },
};

async function fileOf(given: Arguments): Promise<string> {
  const path = given.at(0);
  const file = await newBackupPath(path, given.has('every') || given.has('keep'));
  if (file !== null) return file;
  throw new UsageError(`PATH must be a regular file or a directory: "${path}" is a device or a pipe`);
}

async function take(file: string, given: Arguments, terminal: Terminal, signal: AbortSignal): Promise<Backup> {
  const { env } = terminal;
  using progress = new ProgressLine(terminal, given.has('json'));
  const show: OnProgress = (phase, bytes, total) => progress.update(() => `${phase}: ${describeBytes(bytes, total)}`);
  const from = given.text('from');
  if (from !== undefined) return await withOfflineStore(from, (one) => saveBackup(streamBackup(one), file, show));
  const [endpoints, access] = [parseEndpoints(given, env), parseConnectOptions(given, env)];
  return await downloadBackup(endpoints, access, file, signal, show).catch(async (error) => {
    throw await diagnose(error, endpoints, access);
  });
}
