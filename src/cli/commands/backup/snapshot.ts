/** The `snapshot` commands of etcdutl, with its flags, and the conversion of a backup to etcd's format. */
import { stat } from 'node:fs/promises';
import { printable } from '../../../kernel/text/printable.ts';
import { toByteString } from '../../../store/api/byte-string.ts';
import { checkBackup, type OnProgress } from '../../../store/backup/file/backup-file.ts';
import { checkRestoreFile, type RestoreFile } from '../../../store/backup/restore/restore-file.ts';
import { describeUrl } from '../../../store/backup/target.ts';
import { convertBackup } from '../../../store/etcd/snapshot/convert.ts';
import { type DatabaseStatus, readDatabaseStatus } from '../../../store/etcd/snapshot/database-status.ts';
import { describePasswordLoss } from '../../../store/etcd/snapshot/passwords.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT, UsageError } from '../../command.ts';
import { ETCDUTL_FLAGS, planForEtcd } from '../../flags/restore-plan.ts';
import { REVISION_FLAGS } from '../../flags/start-revision.ts';
import { withBackupInput } from '../../input/backup-input.ts';
import { printResult, printWarning, toJsonLine } from '../../output/json.ts';
import { describeBytes, ProgressLine } from '../../output/progress-line.ts';
import type { Terminal } from '../../terminal.ts';
import { restoreFromFile, SKIP_HASH_CHECK_FLAG, warnAboutFile } from './restore-file.ts';

type StatusFormat = 'simple' | 'table' | 'json' | 'fields';

const snapshotRestore: Command = {
  name: 'snapshot restore',
  summary: "Restore one member for 'etcd', with the flags of etcdutl",
  arguments: ['FILE'],
  flags: {
    name: { value: 'NAME', help: "Member name (default: 'default')" },
    ...ETCDUTL_FLAGS,
    'initial-cluster-token': {
      value: 'TOKEN',
      help: 'Only members that are restored with the same token form a cluster',
    },
    ...REVISION_FLAGS,
    'skip-hash-check': SKIP_HASH_CHECK_FLAG,
    'wal-dir': {
      value: 'DIR',
      help: 'Ignored, because the write-ahead log is always in the data directory',
      mayBeEmpty: true,
    },
    'initial-memory-map-size': { value: 'N', help: 'Ignored' },
  },
  notes: `
Works like 'restore', but needs no --revision for a cluster of several members: each then starts 1,000,000,000
revisions above FILE. Pass --revision if clients may have seen that revision, as after an earlier restore.

Example:

  $0 backup store.backup && $0 snapshot restore store.backup --data-dir ./restored.etcd
`,
  run: (given, terminal) => restoreFromFile(given, terminal, planForEtcd(given), 'etcdutl'),
};

const snapshotStatus: Command = {
  name: 'snapshot status',
  summary: 'Verify a snapshot or a backup, and print its hash, revision, keys and size',
  arguments: ['FILE'],
  flags: {
    'write-out': {
      value: 'FORMAT',
      short: 'w',
      help: 'Output format, also as -w: simple (default), table, json or fields',
    },
  },
  notes: `
The output is that of etcdutl 3.6, which counts the live keys. For a file from 'backup', the hash is the start of
its SHA-256. FILE may be - for standard input.

Example:

  $0 backup store.backup && $0 snapshot status store.backup -w table
`,
  async run(given, terminal) {
    const format = given.oneOf('write-out', ['simple', 'table', 'json', 'fields']) ?? 'simple';
    if (given.has('json') && given.has('write-out') && format !== 'json')
      throw new UsageError(`--json cannot be combined with --write-out ${format}`);
    return await withBackupInput(given.at(0), terminal, (path) => printStatus(path, format, given, terminal));
  },
};

const snapshotConvert: Command = {
  name: 'snapshot convert',
  summary: "Convert a backup to etcd's snapshot format, without a running store",
  arguments: ['BACKUP', 'FILE'],
  flags: {},
  notes: `
'etcdutl snapshot restore' and 'restore' both read FILE. It has the keys with their revisions, and the leases, users
and roles. It also has the history, unless the store was sharded. The command names the users whose passwords etcd
cannot verify. BACKUP may be - for standard input.

Example:

  $0 backup store.backup && $0 snapshot convert store.backup etcd.db
`,
  async run(given, terminal) {
    const file = given.at(1);
    if (file === '-' || describeUrl(file) !== null)
      throw new UsageError(`FILE must be a local file: got ${describeUrl(file) ?? file}`);
    if ((await stat(file).catch(() => null)) !== null)
      throw new UsageError(`"${file}" exists: give the name of a new file`);
    return await withBackupInput(given.at(0), terminal, (from) => convert(from, file, given, terminal));
  },
};

export const snapshot: readonly Command[] = [snapshotRestore, snapshotStatus, snapshotConvert];

async function printStatus(path: string, format: StatusFormat, given: Arguments, terminal: Terminal): Promise<number> {
  const file = await checkRestoreFile(path, { skipHashCheck: true, onProgress: () => {} });
  warnAboutFile(given, terminal, file, { isForEtcd: true });
  const { hash, totalSize, version } =
    file.format === 'etcd'
      ? await readDatabaseStatus(file.file)
      : { hash: Number.parseInt(file.source.id.slice(0, 8), 16), totalSize: file.bytes, version: '' };
  const status = { hash, revision: file.revision, totalKey: await countKeys(file), totalSize, version };
  await terminal.write(formatStatus(status, given.has('json') ? 'json' : format));
  return EXIT.ok;
}

async function convert(from: string, file: string, given: Arguments, terminal: Terminal): Promise<number> {
  using progress = new ProgressLine(terminal, given.has('json'));
  const onProgress: OnProgress = (phase, bytes, total) =>
    progress.update(() => `${phase}: ${describeBytes(bytes, total)}`);
  const backup = await checkBackup(from, undefined, onProgress).catch(async (error) => {
    const { format } = await checkRestoreFile(from, { skipHashCheck: true, onProgress });
    throw format === 'etcd' ? new CommandFailure(`"${from}" already has etcd's format`) : error;
  });
  const { revision } = backup;
  const converted = await convertBackup(backup, file, onProgress);
  terminal.progress(null);
  if (!converted.hasHistory) {
    const effect = `etcd will report the revisions before ${revision} as compacted`;
    printWarning(given, terminal, `the backup of a sharded store has no history: ${effect}`);
  }
  if (converted.usersNeedingPasswords.length > 0)
    printWarning(given, terminal, describePasswordLoss(converted.usersNeedingPasswords));
  const text = `saved revision ${revision} in ${printable(file)}, ${converted.bytes} bytes\n`;
  return printResult(given, terminal, { file, revision, ...converted }, text);
}

async function countKeys({ source }: RestoreFile): Promise<number> {
  const keys = new Set<string>();
  for await (const record of source.records()) {
    if (record.type !== 'key') continue;
    if (record.kv.version === 0) keys.delete(toByteString(record.kv.key));
    else keys.add(toByteString(record.kv.key));
  }
  return keys.size;
}

function formatStatus(
  status: DatabaseStatus & Readonly<Record<'revision' | 'totalKey', number>>,
  format: StatusFormat,
): string {
  const { hash, revision, totalKey, totalSize, version } = status;
  if (format === 'json') return toJsonLine(status);
  if (format === 'fields')
    return `"Hash" : ${hash}\n"Revision" : ${revision}\n"Keys" : ${totalKey}\n"Size" : ${totalSize}\n"Version" : ${version}\n`;
  const values = [hash.toString(16), `${revision}`, `${totalKey}`, describeBytes(totalSize, null), version];
  if (format === 'simple') return `${values.join(', ')}\n`;
  const titles = ['HASH', 'REVISION', 'TOTAL KEYS', 'TOTAL SIZE', 'VERSION'];
  const widths = titles.map((title, column) => Math.max(title.length, values[column]?.length ?? 0));
  const rule = `+${widths.map((width) => '-'.repeat(width + 2)).join('+')}+\n`;
  const row = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => cell.padStart(widths[column] ?? 0)).join(' | ')} |\n`;
  return [rule, row(titles), rule, row(values), rule].join('');
}
