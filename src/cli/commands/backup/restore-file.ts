/** `restore` for a backup file or an etcd snapshot. */
import { printable } from '../../../kernel/text/printable.ts';
import { LONG_REVISION, revisionClock, unseenRevision } from '../../../store/admin/start-revision.ts';
import { readFileAt } from '../../../store/backup/restore/file-history.ts';
import { LatestVersions } from '../../../store/backup/restore/latest-versions.ts';
import { checkRestoreFile, type RestoreFile } from '../../../store/backup/restore/restore-file.ts';
import { holdsEtcdData } from '../../../store/etcd/etcd-data.ts';
import { describePasswordLoss } from '../../../store/etcd/snapshot/passwords.ts';
import type { Arguments } from '../../arguments.ts';
import { CommandFailure, type Flag, UsageError } from '../../command.ts';
import type { Plan } from '../../flags/restore-plan.ts';
import { parseStartRevision, REVISION_BUMP } from '../../flags/start-revision.ts';
import { describeInput, withBackupInput } from '../../input/backup-input.ts';
import { describeAge } from '../../output/backup-report.ts';
import { printWarning } from '../../output/json.ts';
import type { Terminal } from '../../terminal.ts';
import { parseTarget } from '../../values/moment.ts';
import { RestoreRun } from './restore-run.ts';

export const SKIP_HASH_CHECK_FLAG: Flag = {
  help: "Accept etcd's member/snap/db, which has no checksum and may lack recent writes",
};

/**
 * Which tool's command-line syntax is parsed. etcdutl has no flag by which members can agree on a starting revision.
 */
type Syntax = 'coterie' | 'etcdutl';

export async function restoreFromFile(
  given: Arguments,
  terminal: Terminal,
  plan: Plan,
  syntax: Syntax,
): Promise<number> {
  const target = parseTarget(given.text('at'));
  if (target.type === 'time') {
    const remedy = 'give a revision, or restore from the destination of a continuous backup';
    throw new UsageError(`--at cannot be a time for a backup file, which does not record when keys changed: ${remedy}`);
  }
  using run = new RestoreRun(given, terminal, plan);
  const at = target.type === 'revision' ? target.revision : null;
  return await withBackupInput(given.at(0), terminal, (file) => restoreFile(file, at, run, syntax));
}

/**
 * Restores a store from a backup file.
 *
 * @param at  the revision to restore, or null for the file's own revision
 */
async function restoreFile(file: string, at: number | null, run: RestoreRun, syntax: Syntax): Promise<number> {
  const { given, terminal, onProgress } = run;
  if (await holdsEtcdData(file)) {
    const remedy = "start etcd, run 'etcdctl snapshot save FILE', and restore that file";
    throw new CommandFailure(`"${file}" is an etcd data directory, not a snapshot: ${remedy}`);
  }
  const backup = await checkRestoreFile(file, { skipHashCheck: given.has('skip-hash-check'), onProgress });
  const { format, takenAt, bytes } = backup;
  const found = { file: given.at(0), format, revision: backup.revision, bytes, takenAt };
  const whole = `revision ${backup.revision} of ${takenAt === null ? 'etcd' : printable(takenAt)}`;
  const ageMs = takenAt === null ? null : Date.now() - Date.parse(takenAt);
  const age = ageMs === null ? null : describeAge(ageMs);
  warnAboutFile(given, terminal, backup, { isForEtcd: given.has('check') });
  if (given.has('check')) {
    const verdict = backup.hasChecksum ? 'intact' : 'readable';
    return run.print({
      json: { ...found, ageMs },
      text: `${printable(describeInput(given.at(0)))} is ${verdict} and contains ${whole}${age === null ? '' : `, which is ${age}`}\n`,
    });
  }
  const revision = revisionOf(run, backup, syntax);
  await using versions = new LatestVersions();
  const source = at === null ? backup.source : await readFileAt(backup, at, versions, onProgress);
  // etcdutl distinguishes two restores of one file by the cluster token, because both start at the same revision.
  const token = syntax === 'etcdutl' ? given.text('initial-cluster-token') : undefined;
  const state = token === undefined ? backup.state : { ...backup.state, id: `${backup.state.id} ${token}` };
  const { json, text } = await run.write(at === null ? { source, state } : { source }, {
    what: at === null ? whole : `revision ${at} from the history of ${whole},`,
    age: at === null || age === null ? age : `at least ${age}`,
    revision,
    isLongExpected: backup.revision >= LONG_REVISION || backup.isBefore04,
  });
  const reached = { revision: at ?? backup.revision };
  return run.print({ json: { ...json, backup: found, reached, ageMs: at === null ? ageMs : null }, text });
}

/**
 * Prints warnings about a backup file, such as a missing checksum.
 *
 * @param isForEtcd  whether the file may later be restored into etcd
 */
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

function revisionOf(run: RestoreRun, backup: RestoreFile, syntax: Syntax): number {
  const { given } = run;
  const typed = parseStartRevision(given, backup.revision);
  if (backup.isBefore04 && backup.revision < LONG_REVISION && !given.has('revision')) {
    run.warn(
      'this backup is from a release before 0.4. If such a release restored, copied or recovered the store after the backup ' +
        `was taken, clients have seen 16-digit revisions: then restore with --revision ${revisionClock(LONG_REVISION, Date.now())} ` +
        'instead, or a higher one if they have seen more. Otherwise their fencing tokens go backwards, and their watches miss events',
    );
  }
  if (typed !== undefined) return typed;
  const unseen = unseenRevision(backup, Date.now());
  if (!run.isOneOfSeveral) return unseen;
  if (syntax === 'etcdutl') {
    const start = backup.revision + REVISION_BUMP;
    const risk = `if clients may have seen revision ${start}, as after an earlier restore, their watches will miss events`;
    run.warn(`${risk}: then restore every member with the same value, such as --revision ${unseen}`);
    return start;
  }
  throw run.needsSameRevision(`--revision ${unseen}`);
}
