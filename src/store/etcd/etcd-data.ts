/** Keeps a member from starting empty beside existing data, which its clients would see as the loss of every key. */
import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage } from '../../kernel/realms.ts';
import { ownerOf } from '../../runtimes/host/directory/directory.ts';
import { ETCD_MARKER } from '../../runtimes/host/directory/etcd-marker.ts';
import { checkNewStorePath } from '../../runtimes/host/directory/new-store-path.ts';
import { isMissing } from '../../runtimes/host/disk.ts';
import { flagWords } from '../../runtimes/host/shell/words.ts';
import type { EtcdConfig } from './config.ts';
import { EtcdMemberError } from './errors.ts';
import type { FlagValues } from './flag-values.ts';
import { initialClusterIfValid, nodeIdOf } from './initial-cluster.ts';
import { formatUrl } from './urls.ts';

const WAL_FILE = /^[\da-f]{16}-[\da-f]{16}\.wal$/;

/** The values needed to print the commands that migrate from etcd. */
export interface Migration {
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

/** Returns the migration that is needed if the flags point at etcd's data, and otherwise null. */
export async function findEtcdData(values: FlagValues, config: EtcdConfig): Promise<Migration | null> {
  const { directory, name, clientUrls } = config;
  await checkNewStorePath(directory); // must be checked before the member contacts a cluster
  const walDirectory = values.text('wal-dir');
  const isInDirectory = await holdsEtcdData(directory);
  const isOurs = (await ownerOf(directory)) !== null;
  if (isInDirectory && isOurs) throw new EtcdMemberError(describeMixedData(directory));
  // After a migration the flags still name etcd's WAL directory, so ignore that directory once Coterie has its own
  // data.
  const isInWal = !isOurs && walDirectory !== undefined && (await holdsWalFiles(walDirectory));
  const found = isInDirectory ? directory : isInWal ? walDirectory : undefined;
  if (found === undefined) return null;
  const endpoint = clientUrls[0] === undefined ? '' : formatUrl(clientUrls[0]);
  const [ca, cert, key] = (['trusted-ca-file', 'cert-file', 'key-file'] as const).map((flag) => values.text(flag));
  const isSelfSigned = cert === undefined && values.boolean('auto-tls') === true;
  const trust = isSelfSigned ? ['--insecure-skip-tls-verify'] : flagWords('cacert', ca ?? cert ?? 'CA_FILE');
  const identity =
    ca === undefined || isSelfSigned
      ? []
      : [...flagWords('cert', cert ?? 'CERT_FILE'), ...flagWords('key', key ?? 'KEY_FILE')];
  const members = [...initialClusterIfValid(values, config)].flatMap(([member, [url]]) =>
    url === undefined || member === '' ? [] : `${nodeIdOf(member)}=${formatUrl(url)}`,
  );
  const etcdctlFlags = ['--endpoints', endpoint, ...(endpoint.startsWith('https:') ? [...trust, ...identity] : [])];
  const source = values.sourceOf('data-dir');
  const setting = source !== '--data-dir' ? source : values.isFromFile ? 'data-dir in the config file' : undefined;
  return { found, dataFlag: 'data-dir', directory, setting, etcdctlFlags, name: nodeIdOf(name), members };
}

/** `restore --data DIR --cluster …` puts each member into DIR/NAME, so DIR is easily mistaken for its data directory. */
export async function checkParentDirectory({ directory, name }: EtcdConfig): Promise<void> {
  if ((await ownerOf(directory)) !== null) return;
  const node = nodeIdOf(name);
  const child = join(directory, node);
  if ((await ownerOf(child))?.node !== node) return;
  throw new EtcdMemberError(
    `"${directory}" holds no data of its own, but "${child}" holds that of member "${node}": use that as --data-dir`,
  );
}

/**
 * Keeps etcd from starting on our data, as after a rollback of the image or the unit. etcd takes a directory without
 * `member/wal` for a first start, and would serve an empty store. A file in the place of `member` makes it fail instead.
 */
export async function blockEtcd(directory: string): Promise<void> {
  const text =
    "This directory holds Coterie's data, which etcd cannot read. This file keeps etcd from starting here with an empty store.\n" +
    "To go back to etcd, run 'etcdctl snapshot save' against Coterie, and restore that file into a new directory.\n";
  // The file usually exists already, and a full disk must not stop the member.
  await writeFile(join(directory, ETCD_MARKER), text, { flag: 'wx', mode: 0o600 }).catch(() => undefined);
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
    throw new EtcdMemberError(
      `cannot read "${directory}" to check for etcd's data: ${errorMessage(error)}. If another user created the data ` +
        'directory, as after a restore by root, give it to the user that runs the member with chown -R, or run as its owner',
    );
  }
}

export function describeMixedData(directory: string): string {
  return (
    `"${directory}" holds both Coterie's data and etcd's, and Coterie does not read etcd's. If you do not need that data, move ` +
    `"${join(directory, 'member')}" elsewhere. Otherwise see docs/operations/migration.md`
  );
}
