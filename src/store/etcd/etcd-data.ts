/** Keeps a member from starting empty beside existing data, which its clients would see as the loss of every key. */
import { readdir } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import type { Arguments } from '../../cli/arguments.ts';
import { CommandFailure } from '../../cli/command.ts';
import { programName } from '../../cli/program-name.ts';
import type { Terminal } from '../../cli/terminal.ts';
import { errorMessage } from '../../kernel/realms.ts';
import { flagWords, shellLine } from '../../kernel/shell.ts';
import { IDENTITY_FILE, ownerOf } from '../../runtimes/host/directory/directory.ts';
import { checkLookAlike } from '../../runtimes/host/directory/look-alike.ts';
import { isMissing } from '../../runtimes/host/disk.ts';
import type { EtcdConfig } from './config.ts';
import type { FlagValues } from './flag-values.ts';
import { initialClusterIfValid, nodeIdOf } from './initial-cluster.ts';
import { formatUrl } from './urls.ts';

const SNAPSHOT_FILE = 'etcd-snapshot.db';
/** Unlike the default of `restore`, which depends on the time, this gives all members the same revision. etcd's docs use it too. */
const REVISION_BUMP = 1_000_000_000;
const WAL_FILE = /^[\da-f]{16}-[\da-f]{16}\.wal$/;

/** What the migration commands are made from. */
interface Migration {
  /** The directory that holds etcd's files. */
  readonly found: string;
  readonly dataFlag: 'data' | 'data-dir';
  readonly directory: string;
  /** The variable or config file field that names the directory. A flag cannot override either. */
  readonly setting?: string | undefined;
  readonly etcdctlFlags: readonly string[];
  readonly name: string | undefined;
  /** `NAME=URL` of each member. Empty if unknown. */
  readonly members: readonly string[];
}

/** @throws CommandFailure  after printing the migration steps, if `coterie etcd` was pointed at etcd's data */
export async function checkEtcdDirectory(values: FlagValues, config: EtcdConfig, terminal: Terminal): Promise<void> {
  const { directory, name, clientUrls } = config;
  await checkLookAlike(directory); // before the member contacts a cluster. Any warning is logged when it opens the directory
  const walDirectory = values.text('wal-dir');
  const isInDirectory = await holdsEtcdData(directory);
  const isOurs = (await ownerOf(directory)) !== null;
  if (isInDirectory && isOurs) throw new CommandFailure(describeMixedData(directory));
  // After a migration the flags still name etcd's WAL directory, so that counts only while there is no data of ours.
  const isInWal = !isOurs && walDirectory !== undefined && (await holdsWalFiles(walDirectory));
  const found = isInDirectory ? directory : isInWal ? walDirectory : undefined;
  if (found === undefined) return;
  const endpoint = clientUrls[0] === undefined ? '' : formatUrl(clientUrls[0]);
  const [ca, cert, key] = (['trusted-ca-file', 'cert-file', 'key-file'] as const).map((flag) => values.text(flag));
  const trust = flagWords('cacert', ca ?? cert ?? 'CA_FILE');
  const identity =
    ca === undefined ? [] : [...flagWords('cert', cert ?? 'CERT_FILE'), ...flagWords('key', key ?? 'KEY_FILE')];
  const members = [...initialClusterIfValid(values, config)].flatMap(([member, [url]]) =>
    url === undefined || member === '' ? [] : `${nodeIdOf(member)}=${formatUrl(url)}`,
  );
  const etcdctlFlags = ['--endpoints', endpoint, ...(endpoint.startsWith('https:') ? [...trust, ...identity] : [])];
  const source = values.sourceOf('data-dir');
  const setting = source !== '--data-dir' ? source : values.isFromFile ? 'data-dir in the config file' : undefined;
  refuse({ found, dataFlag: 'data-dir', directory, setting, etcdctlFlags, name: nodeIdOf(name), members }, terminal);
}

/** `restore --data DIR --cluster …` puts each member into DIR/NAME, so DIR is easily mistaken for its data directory. */
export async function checkParentDirectory({ directory, name }: EtcdConfig): Promise<void> {
  if ((await ownerOf(directory)) !== null) return;
  const node = nodeIdOf(name);
  const child = join(directory, node);
  if ((await ownerOf(child))?.node !== node) return;
  throw new CommandFailure(
    `"${directory}" holds no data of its own, but "${child}" holds that of member "${node}": use that as --data-dir`,
  );
}

/** The same check for `coterie serve`. Data that an earlier version stored beside etcd's still opens, with a warning. */
export async function checkServeDirectory(given: Arguments, terminal: Terminal): Promise<void> {
  const directory = given.text('data');
  if (directory === undefined) return;
  await checkLookAlike(directory);
  if (!(await holdsEtcdData(directory))) return;
  if ((await readdir(directory)).includes(IDENTITY_FILE))
    return terminal.warn(`coterie: warning: ${describeMixedData(directory)}`);
  const members = given.text('cluster')?.split(',') ?? [];
  const etcdctlFlags = ['--endpoints', given.text('client') ?? '127.0.0.1:2379'];
  refuse(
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

/** Also recognizes etcd's `member` directory itself, which is easily mistaken for the data directory. */
export async function holdsEtcdData(directory: string): Promise<boolean> {
  const member = await list(join(directory, 'member'));
  if (member.includes('snap') || member.includes('wal')) return true;
  return (await list(join(directory, 'snap'))).includes('db') || (await holdsWalFiles(directory));
}

async function holdsWalFiles(directory: string): Promise<boolean> {
  return (await list(directory)).some((name) => WAL_FILE.test(name));
}

/** An unreadable directory is an error, because it may hold data. */
async function list(directory: string): Promise<string[]> {
  try {
    return await readdir(directory);
  } catch (error) {
    const isFile = error instanceof Error && 'code' in error && error.code === 'ENOTDIR';
    if (isMissing(error) || isFile) return [];
    throw new CommandFailure(
      `cannot read "${directory}" to check for etcd's data: ${errorMessage(error)}. Run as a user that may read it`,
    );
  }
}

function describeMixedData(directory: string): string {
  return (
    `"${directory}" holds both Coterie's data and etcd's, and Coterie does not read etcd's. If you do not need that data, move ` +
    `"${join(directory, 'member')}" elsewhere. Otherwise see docs/operations/migration.md`
  );
}

function refuse(migration: Migration, terminal: Terminal): never {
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
    `     ${programName()} ${shellLine(restore)}`,
    '',
    setting === undefined
      ? `3. Run this command again, with ${shellLine(flagWords(dataFlag, target))}`
      : `3. Set ${setting} to ${target}, and run this command again.`,
    "   To keep the path, as a pod's volume requires, move the old directory away and give the new one its name.",
    '',
  ];
}
