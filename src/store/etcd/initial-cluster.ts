import type { NodeId } from '../../kernel/address.ts';
import { formatEndpoint } from '../../runtimes/host/net/endpoint.ts';
import type { EtcdConfig } from './config.ts';
import { EtcdConfigError } from './errors.ts';
import type { FlagValues } from './flag-values.ts';
import { formatUrl, parseUrl, type Url } from './urls.ts';

/** Peer URLs by etcd member name. `etcdctl member add` prints an empty name for a member that has not started. */
export type InitialCluster = ReadonlyMap<string, readonly Url[]>;

const ETCD_DEFAULT = 'default=http://localhost:2380';

/** Parses `NAME=URL,…`, in which a name repeats for each of its URLs. The default is this member alone. */
export function parseInitialCluster(values: FlagValues, { name, peerUrls }: EtcdConfig): InitialCluster {
  const cluster = new Map<string, Url[]>();
  const addresses = new Set<string>();
  // etcd treats the flag's default value as unset, and distribution packages ship that value together with another
  // member name.
  const isDefault = name !== 'default' && values.text('initial-cluster') === ETCD_DEFAULT;
  for (const item of isDefault ? [] : values.list('initial-cluster').sort()) {
    const [, member, text] = /^([^=]*)=(.*)$/s.exec(item) ?? [];
    if (member === undefined || text === undefined)
      throw values.error('initial-cluster', `must be NAME=URL,…, such as a=http://10.0.0.1:2380: got '${item}'`);
    const url = parseUrl(text.trim(), 'initial-cluster', values);
    if (addresses.has(formatEndpoint(url))) throw values.error('initial-cluster', `lists ${formatUrl(url)} twice`);
    addresses.add(formatEndpoint(url));
    cluster.set(member, [...(cluster.get(member) ?? []), url]);
  }
  return cluster.size === 0 ? new Map([[name, peerUrls]]) : cluster;
}

/**
 * Parses `--initial-cluster`, or returns an empty map if it is malformed. A member that has data must not fail because
 * of this flag.
 */
export function initialClusterIfValid(values: FlagValues, config: EtcdConfig): InitialCluster {
  try {
    return parseInitialCluster(values, config);
  } catch (error) {
    if (error instanceof EtcdConfigError) return new Map();
    throw error;
  }
}

/** Converts an etcd member name to a node id. etcd allows any name, but Coterie's commands accept fewer characters. */
export function nodeIdOf(name: string): NodeId {
  return name.replaceAll(/[^\w.-]/g, '-');
}
