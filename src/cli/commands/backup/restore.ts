import { printable } from '../../../kernel/text/printable.ts';
import { schemesOf, splitList } from '../../../runtimes/host/net/endpoint.ts';
import { shellLine } from '../../../runtimes/host/shell/words.ts';
import { checkRestoreFile, type RestoreFile } from '../../../store/admin/restore/restore-file.ts';
import {
  connectDestination,
  type Restored,
  type RestoreIntoOptions,
  restoreInto,
} from '../../../store/admin/restore/restore-into.ts';
import { LONG_REVISION, revisionClock, unseenRevision } from '../../../store/admin/start-revision.ts';
import { type ConnectOptions, connect } from '../../../store/client/connect.ts';
import { holdsEtcdData } from '../../../store/etcd/etcd-data.ts';
import { describePasswordLoss } from '../../../store/etcd/snapshot/passwords.ts';
import type { RestoreSource } from '../../../store/server/maintenance/restore-source.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, type Flag, UsageError } from '../../command.ts';
import { ETCDUTL_FLAGS, type Plan, parseRestorePlan } from '../../flags/restore-plan.ts';
import { parseStartRevision, REVISION_BUMP, REVISION_FLAGS, warnOfStartRevision } from '../../flags/start-revision.ts';
import { ENDPOINT_FLAGS, parseConnectOptions } from '../../flags/store-access.ts';
import { describeInput, withBackupInput } from '../../input/backup-input.ts';
import { diagnose } from '../../output/diagnosis.ts';
import { printResult, printWarning } from '../../output/json.ts';
import { describeBytes, ProgressLine } from '../../output/progress-line.ts';
import { programName } from '../../program-name.ts';
import type { Terminal } from '../../terminal.ts';

const ACCESS_FLAGS = Object.fromEntries(Object.entries(ENDPOINT_FLAGS).filter(([flag]) => flag !== 'endpoints'));

export const SKIP_HASH_CHECK_FLAG: Flag = {
  help: "Accept etcd's member/snap/db, which has no checksum and may lack recent writes",
};

/** Whose command line is parsed. That of etcdutl has no way to agree on a starting revision. */
type Syntax = 'coterie' | 'etcdutl';

export const restore: Command = {
  name: 'restore',
  summary: 'Restore a backup or an etcd snapshot into new directories or a sharded cluster',
  arguments: ['FILE'],
  flags: {
    data: { value: 'DIR', help: "Target directory, which must be new or empty (default: as for 'serve' or 'up')" },
    name: { value: 'NAME', help: 'Member name (default: a); with --cluster, restore only this member' },
    cluster: {
      value: 'NAME=HOST:PORT,…',
      help: "Members of the new cluster, as for 'serve'; each is restored to DIR/NAME",
    },
    nodes: { value: 'N', help: "Restore a local cluster for 'up --nodes N', instead of --cluster" },
    into: {
      value: 'HOST:PORT,…',
      help: 'Stream the backup into this running cluster, which must be sharded and empty',
    },
    ...REVISION_FLAGS,
    check: { help: 'Verify the backup and describe it, without restoring' },
    'skip-hash-check': SKIP_HASH_CHECK_FLAG,
    ...ETCDUTL_FLAGS,
    ...ACCESS_FLAGS,
  },
  notes: `
FILE comes from 'backup', or from 'etcdctl snapshot save' against Coterie or etcd 3.4 to 3.7. Keys keep their
revisions and leases, and users keep their roles and passwords.

With - as FILE, standard input is saved to a private file in $TMPDIR, and verified before anything changes.

The restored cluster has a new ID, so members of the old cluster cannot join it. It starts at a revision higher
than any that clients have seen, with all earlier history compacted, which forces watchers to read again. To
restore each member on its own machine, pass the same FILE, --cluster and --revision everywhere. If a release
before 0.4 restored or recovered the store after FILE was saved, pass a --revision above that store's.

With --into, no node needs room for all the data. Start a new cluster and run 'shards grow' on it first. The
cluster refuses reads and writes until the restore has finished. An interrupted restore can be run again.

Example:

  $0 backup store.backup && $0 restore store.backup --data ./restored
`,
  run: (given, terminal) => runRestore(given, terminal, parseRestorePlan(given), 'coterie'),
};

export function runRestore(given: Arguments, terminal: Terminal, plan: Plan, syntax: Syntax): Promise<number> {
  return withBackupInput(given.at(0), terminal, (file) => restoreFile(file, given, terminal, plan, syntax));
}

async function restoreFile(
  file: string,
  given: Arguments,
  terminal: Terminal,
  { members, directories, starts }: Plan,
  syntax: Syntax,
): Promise<number> {
  if (await holdsEtcdData(file)) {
    const remedy = "start etcd, run 'etcdctl snapshot save FILE', and restore that file";
    throw new CommandFailure(`"${file}" is an etcd data directory, not a snapshot: ${remedy}`);
  }
  using progress = new ProgressLine(terminal, given.has('json'));
  const onProgress = (phase: string, done: number, total: number | null): void =>
    progress.update(
      () => `${phase}: ${phase === 'splitting' ? `${done} of ${total} ranges` : describeBytes(done, total)}`,
    );
  const print = (json: Record<string, unknown>, text: string): Promise<number> => {
    terminal.progress(null);
    return printResult(given, terminal, json, text);
  };
  const backup = await checkRestoreFile(file, { skipHashCheck: given.has('skip-hash-check'), onProgress });
  const { format, takenAt, bytes } = backup;
  const found = { file: given.at(0), format, revision: backup.revision, bytes, takenAt };
  const what = `revision ${backup.revision} of ${takenAt === null ? 'etcd' : printable(takenAt)}`;
  warnAboutFile(given, terminal, backup, { isForEtcd: given.has('check') });
  const verdict = backup.hasChecksum ? 'intact' : 'readable';
  if (given.has('check'))
    return print(found, `${printable(describeInput(given.at(0)))} is ${verdict} and contains ${what}\n`);
  const revision = revisionOf(given, terminal, backup, directories.size < members.size, syntax);
  const isLongExpected = backup.revision >= LONG_REVISION || backup.isBefore04;
  const into = given.text('into');
  if (into !== undefined) {
    const restored = await restoreIntoCluster(
      backup.source,
      splitList(into),
      parseConnectOptions(given, terminal.env),
      {
        revision,
        onProgress,
      },
    );
    if (restored.revision < revision && (given.has('revision') || given.has('bump-revision'))) {
      const why = `this run finished an interrupted restore, which had already chosen revision ${restored.revision}`;
      printWarning(given, terminal, `${why}. To start at revision ${revision}, restore into a new cluster`);
    }
    warnOfStartRevision(given, terminal, restored.revision, { isLongExpected });
    const { isAuthEnabled } = restored;
    const users =
      isAuthEnabled === null
        ? ''
        : `Users and roles are now those of the backup, and authentication is ${isAuthEnabled ? 'enabled' : 'disabled'}\n`;
    return print(
      { revision: restored.revision, backup: found },
      `restored ${what} into ${printable(into)}, at revision ${restored.revision}\n${users}`,
    );
  }
  // Imported lazily, so that other commands do not load the storage engine.
  const server = await import('../../../store/server/maintenance/restore.ts');
  // etcdutl keeps two restores of one file apart by their token, because they start at the same revision.
  const token = syntax === 'etcdutl' ? given.text('initial-cluster-token') : undefined;
  const state = token === undefined ? backup.state : { ...backup.state, id: `${backup.state.id} ${token}` };
  const id = await server.restore(state, { members, directories, revision, onProgress });
  warnOfStartRevision(given, terminal, revision, { isLongExpected });
  const json = { clusterId: BigInt(`0x${id}`), revision, data: Object.fromEntries(directories), backup: found };
  const lines = starts.map((words) => `  ${programName()} ${shellLine(words)}\n`).join('');
  const start = 'Start it with this command, plus any other flags that you used before';
  return print(json, `restored ${what} as cluster ${id}, at revision ${revision}\n${start}:\n${lines}`);
}

/** @param isForEtcd  whether the file may yet be restored into etcd */
export function warnAboutFile(
  given: Arguments,
  terminal: Terminal,
  { revision, hasChecksum, usersNeedingPasswords }: RestoreFile,
  { isForEtcd }: { readonly isForEtcd: boolean },
): void {
  if (!hasChecksum) {
    const risk = `damaged values cannot be detected, and any writes after revision ${revision} are missing`;
    printWarning(given, terminal, `${printable(describeInput(given.at(0)))} has no checksum: ${risk}`);
  }
  if (isForEtcd && usersNeedingPasswords.length > 0)
    printWarning(given, terminal, describePasswordLoss(usersNeedingPasswords));
}

async function restoreIntoCluster(
  source: RestoreSource,
  endpoints: readonly string[],
  access: ConnectOptions,
  options: RestoreIntoOptions,
): Promise<Restored> {
  const connectOptions = { ...access, tls: access.tls === true || schemesOf(endpoints).includes('https') };
  await requireReachable(endpoints, connectOptions);
  await using destination = connectDestination(endpoints, connectOptions);
  return await restoreInto(source, destination, options);
}

/** Fails at once if the cluster is not there, because each step of the restore is retried for a minute. */
async function requireReachable(endpoints: readonly string[], options: ConnectOptions): Promise<void> {
  await using store = connect(endpoints, options);
  try {
    await store.status();
  } catch (error) {
    throw await diagnose(error, endpoints, options);
  }
}

function revisionOf(
  given: Arguments,
  terminal: Terminal,
  backup: RestoreFile,
  isOneOfSeveral: boolean,
  syntax: Syntax,
): number {
  const typed = parseStartRevision(given, backup.revision);
  if (backup.isBefore04 && backup.revision < LONG_REVISION && !given.has('revision')) {
    printWarning(
      given,
      terminal,
      'this backup is from a release before 0.4. If such a release restored, copied or recovered the store after the backup ' +
        `was taken, clients have seen 16-digit revisions: then restore with --revision ${revisionClock(LONG_REVISION, Date.now())} ` +
        'instead, or a higher one if they have seen more. Otherwise their fencing tokens go backwards, and their watches miss events',
    );
  }
  if (typed !== undefined) return typed;
  const unseen = unseenRevision(backup, Date.now());
  if (!isOneOfSeveral) return unseen;
  if (syntax === 'etcdutl') {
    const start = backup.revision + REVISION_BUMP;
    const risk = `if clients may have seen revision ${start}, as after an earlier restore, their watches will miss events`;
    printWarning(
      given,
      terminal,
      `${risk}: then restore every member with the same value, such as --revision ${unseen}`,
    );
    return start;
  }
  const orCopy = given.has('cluster') ? ', or omit --name and copy the restored directories to them' : '';
  throw new UsageError(
    `all members must start at the same revision: add --revision ${unseen} here and on the other machines${orCopy}`,
  );
}
