/** Decides from the data directory and the `initial-*` flags whether a member restarts, founds a cluster or joins one. */
import { lookup } from 'node:dns/promises';
import { setTimeout } from 'node:timers/promises';
import type { NodeId } from '../../kernel/address.ts';
import type { Identity } from '../../runtimes/host/directory/directory.ts';
import { type Endpoint, formatEndpoint, parseEndpoint } from '../../runtimes/host/net/endpoint.ts';
import { shellLine } from '../../runtimes/host/shell/words.ts';
import type { Credentials } from '../../runtimes/host/tls/credentials.ts';
import { ownerAfterMigration } from '../migrations/index.ts';
import type { MemberOptions } from '../server/index.ts';
import type { MembersPage } from '../server/services/http/members.ts';
import type { EtcdConfig } from './config.ts';
import { EtcdMemberError } from './errors.ts';
import type { FlagValues } from './flag-values.ts';
import { type InitialCluster, initialClusterIfValid, nodeIdOf, parseInitialCluster } from './initial-cluster.ts';
import { lookUpMembers } from './members-lookup.ts';
import { formatUrl, type Url } from './urls.ts';

export type Bootstrap = Pick<MemberOptions, 'name' | 'cluster' | 'joins' | 'clusterToken'>;

const DEFAULT_TOKEN = 'etcd-cluster';
const LOOKUP_ATTEMPTS = 5;
const LOOKUP_RETRY_MS = 500;

/** @param credentials  the peer certificates, or null if the cluster does not use TLS */
export async function bootstrap(
  values: FlagValues,
  config: EtcdConfig,
  credentials: Credentials | null,
): Promise<Bootstrap> {
  const state = values.oneOf('initial-cluster-state', ['new', 'existing']) ?? 'new';
  const owner = await ownerAfterMigration(config.directory);
  if (owner !== null && values.boolean('force-new-cluster')) {
    const command = `coterie member force-new-cluster ${shellLine([config.directory])}`;
    throw values.error(
      'force-new-cluster',
      `is not supported as a flag: remove it, and before the next start run: ${command}`,
    );
  }
  if (owner !== null && owner.clusterId !== '') {
    const isJoined = state === 'existing';
    return { name: owner.node, cluster: isJoined ? await findPeersAgain(values, config, owner, credentials) : null };
  }
  for (const flag of ['discovery', 'discovery-srv', 'discovery-endpoints'] as const) {
    if (values.text(flag) !== undefined)
      throw values.error(flag, 'is not supported: list the members in --initial-cluster');
  }
  const cluster = parseInitialCluster(values, config);
  await checkInitialCluster(values, config, cluster, state);
  return state === 'new' ? found(values, config, cluster) : join(config, cluster, credentials);
}

async function checkInitialCluster(
  values: FlagValues,
  config: EtcdConfig,
  cluster: InitialCluster,
  state: 'new' | 'existing',
): Promise<void> {
  const { name, peerUrls, peerScheme } = config;
  const own = cluster.get(name);
  if (own === undefined)
    throw values.error(
      'initial-cluster',
      `must include this member, '${name}', but lists only ${[...cluster.keys()].join(', ')}: set --name to one of them`,
    );
  if (state === 'new' && (await resolveAll(own)) !== (await resolveAll(peerUrls))) {
    const [listed, advertised] = [own, peerUrls].map((urls) => urls.map(formatUrl).join(','));
    throw values.error(
      'initial-cluster',
      `has ${name}=${listed}, but --initial-advertise-peer-urls is ${advertised}: they must be the same`,
    );
  }
  const unreachable = [...cluster.values()].flat().find(({ port }) => port === 0);
  if (unreachable !== undefined && cluster.size > 1)
    throw values.error(
      'initial-cluster',
      `has ${formatUrl(unreachable)}, where other members cannot connect: only a cluster of one may have port 0 for peers`,
    );
  const isAlone = cluster.size === 1 && values.text('initial-advertise-peer-urls') === undefined;
  const other = [...cluster.values()].find((urls) => !urls.some(({ scheme }) => scheme === peerScheme))?.[0];
  if (other !== undefined && !isAlone)
    throw values.error(
      'initial-cluster',
      `has ${formatUrl(other)}, but this member uses ${peerScheme}:// for its peers: all members must listen for peers with the same scheme`,
    );
}

/** Resolves the host names and returns a canonical string, for comparing two lists of URLs. */
async function resolveAll(urls: readonly Url[]): Promise<string> {
  const resolve = async (url: Url): Promise<string> => {
    const found = await lookup(url.host, { order: 'ipv4first' }).catch(() => null);
    return formatUrl({ ...url, host: found?.address ?? url.host });
  };
  return (await Promise.all(urls.map(resolve))).sort().join();
}

function found(values: FlagValues, { name }: EtcdConfig, members: InitialCluster): Bootstrap {
  const cluster = new Map<NodeId, Endpoint>();
  for (const [member, [url]] of members) {
    const node = nodeIdOf(member);
    if (url === undefined || node === '' || cluster.has(node))
      throw values.error(
        'initial-cluster',
        `must give each member a name that differs in its letters or digits: got '${member}'`,
      );
    cluster.set(node, { host: url.host, port: url.port });
  }
  const token = values.text('initial-cluster-token') ?? DEFAULT_TOKEN;
  return { name: nodeIdOf(name), cluster, clusterToken: token === DEFAULT_TOKEN ? undefined : token };
}

/** Finds the member that `etcdctl member add` has registered at this member's peer URLs. */
async function join(config: EtcdConfig, cluster: InitialCluster, credentials: Credentials | null): Promise<Bootstrap> {
  const own = cluster.get(config.name) ?? [];
  const addresses = own.map(formatEndpoint);
  const add = shellLine(['etcdctl', 'member', 'add', config.name, '--peer-urls', own.map(formatUrl).join(',')]);
  if (cluster.size === 1)
    throw new EtcdMemberError(
      `--initial-cluster-state existing requires the other members in --initial-cluster: use the value that "${add}" prints`,
    );
  for (let attempt = 1; ; attempt += 1) {
    const results = await askOthers(config, cluster, credentials);
    const pages = results.filter((result) => typeof result !== 'string');
    const matches = pages.flatMap((page) =>
      page.members
        .filter(({ peerAddresses }) => peerAddresses.some((at) => addresses.includes(at)))
        .map((member) => ({ page, member })),
    );
    const started = matches.filter(({ member }) => member.hasStarted).map(({ member }) => member.id);
    const added = matches.findLast(({ member }) => !started.includes(member.id));
    if (added !== undefined)
      return { name: added.member.node, cluster: peersOf(added.page), joins: added.page.clusterId };
    if (started.length > 0) {
      throw new EtcdMemberError(
        `member ${started[0]} at ${addresses.join(', ')} has run before, but its data is not in "${config.directory}". Start it with its own ` +
          `--data-dir or, if the data is lost, run "etcdctl member remove ${started[0]}" and "${add}", and start it again`,
      );
    }
    if (attempt === LOOKUP_ATTEMPTS) {
      if (pages.length > 0)
        throw new EtcdMemberError(`the cluster has no member at ${addresses.join(', ')}: first run "${add}"`);
      throw new EtcdMemberError(
        `cannot get the membership from any other member in --initial-cluster (${results.join('; ')}). At least one must be running as 'coterie etcd'`,
      );
    }
    await setTimeout(LOOKUP_RETRY_MS);
  }
}

/**
 * Looks up the peers again at each start of a member that has joined: if the member stopped before it received the
 * cluster's state, it knows no peers. Returns null if the lookup fails. A member that has the state then uses the peers
 * in that state.
 */
async function findPeersAgain(
  values: FlagValues,
  config: EtcdConfig,
  owner: Identity,
  credentials: Credentials | null,
): Promise<Bootstrap['cluster']> {
  const results = await askOthers(config, initialClusterIfValid(values, config), credentials);
  const pages = results.filter((result) => typeof result !== 'string');
  return (
    pages
      .filter(({ clusterId }) => BigInt(`0x${clusterId}`) === BigInt(`0x${owner.clusterId}`))
      .map(peersOf)
      .find((peers) => peers.has(owner.node)) ?? null
  );
}

function askOthers(
  { name, peerScheme }: EtcdConfig,
  cluster: InitialCluster,
  credentials: Credentials | null,
): Promise<(MembersPage | string)[]> {
  const urls = [...cluster].flatMap(([member, each]) => (member === name ? [] : each));
  return Promise.all(urls.filter(({ scheme }) => scheme === peerScheme).map((url) => lookUpMembers(url, credentials)));
}

function peersOf({ members }: MembersPage): Map<NodeId, Endpoint> {
  return new Map(
    members.flatMap(({ node, peerAddresses: [first = ''] }) => {
      const endpoint = parseEndpoint(first);
      return endpoint === null ? [] : [[node, endpoint] as const];
    }),
  );
}
