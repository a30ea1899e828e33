/** Works out from the flags of `restore` which members to create, where, and how to start them. */
import { join } from 'node:path';
import { type Endpoint, formatEndpoint, splitList } from '../../runtimes/host/net/endpoint.ts';
import { flagWords } from '../../runtimes/host/shell/words.ts';
import type { RestoreOptions } from '../../store/backup/restore/restore-directory.ts';
import { nodeIdOf } from '../../store/etcd/initial-cluster.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';
import { parseCluster, parseHostPort, parseMemberName } from './host-port.ts';

/** The flags of `etcdutl snapshot restore`, so that its command line works with only the command changed. */
export const ETCDUTL_FLAGS: Readonly<Record<string, Flag>> = {
  'data-dir': { value: 'DIR', help: "As for etcdutl: the directory of the member --name (default name: 'default')" },
  'initial-cluster': { value: 'NAME=URL,…', help: 'As for etcdutl: the members of the new cluster' },
  'initial-advertise-peer-urls': { value: 'URL,…', help: "As for etcdutl: this member's peer address" },
  'initial-cluster-token': { value: 'TOKEN', help: 'Ignored, because a restored cluster always has a new ID' },
};

export interface Plan extends Omit<RestoreOptions, 'revision'> {
  /** Command lines that start the restored members. */
  readonly starts: readonly (readonly string[])[];
  /** Whether the restored directories can also be used with `open()`, instead of running `starts`. */
  readonly suitsOpen: boolean;
}

export function parseRestorePlan(given: Arguments): Plan {
  if (['data-dir', 'initial-cluster', 'initial-advertise-peer-urls'].some((flag) => given.has(flag)))
    return planForEtcd(given);
  const [name, data, cluster] = [given.text('name'), given.text('data'), given.text('cluster')];
  const count = given.number('nodes', { min: 1, max: 7 });
  if (given.has('into') && (name ?? data ?? cluster ?? count) !== undefined)
    throw new UsageError('--into cannot be combined with --data, --name, --cluster or --nodes');
  if (count !== undefined) {
    if ((name ?? cluster) !== undefined) throw new UsageError('--nodes cannot be combined with --name or --cluster');
    return planForUp(count, data ?? './coterie-data/up');
  }
  if (name !== undefined) parseMemberName(name, '--name');
  const members = cluster === undefined ? new Map([[name ?? 'a', null]]) : parseCluster(cluster);
  const names = [...members.keys()];
  if (name !== undefined && !members.has(name)) {
    throw new UsageError(`--name must be one of the members in --cluster (${names.join(', ')}): got '${name}'`);
  }
  const isAll = cluster !== undefined && name === undefined;
  const directoryOf = (one: string): string => (isAll || data === undefined ? join(data ?? 'coterie-data', one) : data);
  const directories = new Map((isAll ? names : [name ?? 'a']).map((one) => [one, directoryOf(one)]));
  const others = cluster === undefined ? [] : flagWords('cluster', cluster);
  const starts = [...directories].map(([one, directory]) => [
    'serve',
    ...flagWords('name', one),
    ...flagWords('data', directory),
    ...others,
  ]);
  return { members, directories, starts, suitsOpen: true };
}

function planForUp(count: number, data: string): Plan {
  const names = [...'abcdefg'].slice(0, count);
  return {
    members: new Map(names.map((name) => [name, null])),
    directories: new Map(names.map((name) => [name, join(data, name)])),
    starts: [['up', '--nodes', `${count}`, ...flagWords('data', data)]],
    suitsOpen: false,
  };
}

/** Restores one member for `coterie etcd`, with etcdutl's defaults. */
export function planForEtcd(given: Arguments): Plan {
  const own = ['data', 'cluster', 'nodes', 'into'].find((flag) => given.has(flag));
  if (own !== undefined)
    throw new UsageError(
      `--${own} cannot be combined with --data-dir, --initial-cluster or --initial-advertise-peer-urls`,
    );
  const etcdName = given.text('name') ?? 'default';
  const name = parseMemberName(nodeIdOf(etcdName), '--name');
  const directory = given.text('data-dir') ?? `${etcdName}.etcd`;
  const advertised = splitList(given.text('initial-advertise-peer-urls') ?? '').map((url) =>
    parseHostPort(url, '--initial-advertise-peer-urls', 'http://10.0.0.1:2380'),
  );
  const cluster = given.text('initial-cluster');
  const members = cluster === undefined ? new Map([[name, advertised[0] ?? null]]) : parseInitialCluster(cluster);
  if (!members.has(name)) {
    const names = [...members.keys()].join(', ');
    throw new UsageError(`--name must be one of the members in --initial-cluster (${names}): got '${name}'`);
  }
  // Reject only an address that belongs to another member. Any other mismatch may be the same host, written as a name
  // or an IP address.
  const addresses = advertised.map(formatEndpoint);
  for (const [other, at] of members) {
    if (other === name || at === null || !addresses.includes(formatEndpoint(at))) continue;
    throw new UsageError(`--initial-advertise-peer-urls is the address of '${other}', but --name is '${name}'`);
  }
  const start = [
    'etcd',
    ...flagWords('name', etcdName),
    ...flagWords('data-dir', directory),
    ...given.words(['initial-cluster', 'initial-advertise-peer-urls']),
  ];
  return { members, directories: new Map([[name, directory]]), starts: [start], suitsOpen: false };
}

/**
 * Parses `--initial-cluster`, which lists a member once per peer URL. As in `coterie etcd`, the first URL in sort order
 * is the member's address.
 */
function parseInitialCluster(given: string): Map<string, Endpoint | null> {
  const members = new Map<string, Endpoint | null>();
  for (const part of splitList(given).sort()) {
    const [, name, url] = /^([^=]+)=(.+)$/.exec(part) ?? [];
    if (name === undefined || url === undefined)
      throw new UsageError(`--initial-cluster must be name=URL,…, such as a=http://10.0.0.1:2380: got '${part}'`);
    const peer = parseHostPort(url, `--initial-cluster's ${name}`, 'http://10.0.0.1:2380');
    const node = parseMemberName(nodeIdOf(name), '--initial-cluster');
    if (!members.has(node)) members.set(node, peer);
  }
  return members;
}
