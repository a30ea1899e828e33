/** Refuses to start on etcd's data, and prints the commands that migrate it. */
import { readdir } from 'node:fs/promises';
import { resolve } from 'node:path';
import { IDENTITY_FILE } from '../../runtimes/host/directory/directory.ts';
import { checkNewStorePath } from '../../runtimes/host/directory/new-store-path.ts';
import { flagWords, shellLine } from '../../runtimes/host/shell/words.ts';
import { describeMixedData, holdsEtcdData, type Migration } from '../../store/etcd/etcd-data.ts';
import type { Arguments } from '../arguments.ts';
import { CommandFailure } from '../command.ts';
import { REVISION_BUMP } from '../flags/start-revision.ts';
import type { Terminal } from '../terminal.ts';

const SNAPSHOT_FILE = 'etcd-snapshot.db';

/** Checks the directory of `coterie serve`. Data that an earlier version stored beside etcd's still opens, with a warning. */
export async function checkServeDirectory(given: Arguments, terminal: Terminal): Promise<void> {
  const directory = given.text('data');
  if (directory === undefined) return;
  await checkNewStorePath(directory);
  if (!(await holdsEtcdData(directory))) return;
  if ((await readdir(directory)).includes(IDENTITY_FILE))
    return terminal.warn(`coterie: warning: ${describeMixedData(directory)}`);
  const members = given.text('cluster')?.split(',') ?? [];
  const etcdctlFlags = ['--endpoints', given.text('client') ?? '127.0.0.1:2379'];
  refuseEtcdData(
    {
      found: directory,
      dataFlag: 'data',
      directory,
      etcdctlFlags,
      name: given.text('name') ?? (members.length === 0 ? undefined : 'a'),
      members,
    },
    terminal,
  );
}

export function refuseEtcdData(migration: Migration, terminal: Terminal): never {
  for (const line of describeSteps(migration)) terminal.warn(line);
  throw new CommandFailure(
    `"${migration.found}" holds etcd's data, which Coterie cannot open in place. Nothing was changed: follow the steps above, or docs/operations/migration.md`,
  );
}

function describeSteps({ dataFlag, directory, setting, etcdctlFlags, name, members }: Migration): string[] {
  const target = `${resolve(directory)}.coterie`;
  const clusterFlag = dataFlag === 'data' ? 'cluster' : 'initial-cluster';
  const restore = [
    ...['restore', SNAPSHOT_FILE, ...flagWords(dataFlag, target)],
    ...(name === undefined ? [] : flagWords('name', name)),
    ...(members.length === 0 ? [] : flagWords(clusterFlag, members.join(','))),
    ...(members.length > 1 ? ['--bump-revision', String(REVISION_BUMP)] : []),
  ];
  return [
    "To move etcd's data to Coterie:",
    '',
    '1. Start etcd again, and stop the programs that write to it. Save one snapshot, and then stop etcd on every member.',
    '   Do not use member/snap/db instead: it may lack the latest writes, which are only in the write-ahead log.',
    '   If authentication is enabled, add --user root.',
    '',
    `     ${shellLine(['etcdctl', ...etcdctlFlags, 'snapshot', 'save', SNAPSHOT_FILE])}`,
    '',
    '2. On each member, restore that file into a new directory, as the user that runs the member.',
    `   --${clusterFlag} must be the same on all of them, and list every member that 'etcdctl member list' shows.`,
    '',
    `     coterie ${shellLine(restore)}`,
    '',
    setting === undefined
      ? `3. Run this command again, with ${shellLine(flagWords(dataFlag, target))}`
      : `3. Set ${setting} to ${target}, and run this command again.`,
    "   To keep the path, as a pod's volume requires, move the old directory away and give the new one its name.",
    '',
  ];
}
