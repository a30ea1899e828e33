/** Asks the other instances of a service which cluster their data belongs to. */
import { printable } from '../../../kernel/text/printable.ts';
import { formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { TWO_CLUSTERS_ADVICE } from '../../api/calls/member-warnings.ts';
import type { ClusterClient, JoinRuntime, MemberList } from './cluster-client.ts';
import type { ClusterAnswer } from './founding-rule.ts';
import type { InstanceSettings } from './instance-settings.ts';

/** Generous, because a busy instance may be slow to respond. An instance that is down refuses the connection at once. */
const REQUEST_TIMEOUT_MS = 5_000;

/** An instance's cluster id: 0 if it has no data, null if it is unreachable or its cluster has no id yet. */
export type ClusterReport = readonly [instance: string, clusterId: bigint | null, readableFormat?: number];

/** One connection to each of the other instances. */
export class OtherInstances implements AsyncDisposable {
  readonly #clients: ReadonlyMap<string, ClusterClient>;

  constructor({ name, cluster }: InstanceSettings, runtime: JoinRuntime) {
    const others = [...cluster].filter(([other]) => other !== name);
    this.#clients = new Map(
      others.map(([other, at]) => [other, runtime.connect([formatEndpoint(at)], REQUEST_TIMEOUT_MS)]),
    );
  }

  /** Returns the last TLS or proxy error for an instance, in parentheses, or an empty string. */
  describeFailure(name: string): string {
    const failure = this.#clients.get(name)?.connectionFailure;
    return failure ? ` (${failure})` : '';
  }

  /**
   * Asks each other instance for its cluster id. With `mustJoin`, an authentication error is thrown instead of being
   * treated as "unreachable", because waiting would not help.
   */
  fetchClusterIds({ mustJoin = false }: { readonly mustJoin?: boolean } = {}): Promise<ClusterReport[]> {
    return Promise.all(
      [...this.#clients].map(async ([name, client]): Promise<ClusterReport> => {
        const list = await client.list().catch((error) => {
          if (!(mustJoin && client.isAuthError(error))) return null;
          error.message += printable(
            `: to join the cluster of instance "${name}", set "user" and "password" to those of a user with the role root`,
          );
          throw error;
        });
        const id = list?.clusterId ?? 0n;
        return [name, id === 0n && list?.members.length !== 0 ? null : id, list?.readableFormat ?? 0];
      }),
    );
  }

  /** Returns a linearizable member list of this cluster, or null if no instance can provide it. */
  fetchCurrentMembers(clusterId: bigint): Promise<MemberList | null> {
    const lists = Array.from(this.#clients.values(), async (client) => {
      const list = await client.list({ linearizable: true });
      if (list.clusterId === 0n || list.clusterId !== clusterId) throw new Error('the instance is not in this cluster');
      return list;
    });
    return Promise.any(lists).catch(() => null);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const client of this.#clients.values()) await client[Symbol.asyncDispose]();
  }
}

export function unreachableIn(reports: readonly ClusterReport[]): string[] {
  return reports.flatMap(([instance, id]) => (id === null ? [instance] : []));
}

export function answersIn(reports: readonly ClusterReport[]): Map<string, ClusterAnswer> {
  const answerOf = (id: bigint | null): ClusterAnswer => {
    if (id === null) return 'silent';
    return id === 0n ? 'hasNone' : 'hasId';
  };
  return new Map(reports.map(([instance, id]) => [instance, answerOf(id)]));
}

class TwoClustersError extends Error {
  readonly code = 'foreignCluster';
}

/** @throws TwoClustersError  if the instances report different cluster ids */
export function requireOneCluster(reports: readonly ClusterReport[]): void {
  const [first, second] = new Map(reports.flatMap(([name, id]) => (id ? [[id, name] as const] : []))).values();
  if (first === undefined || second === undefined) return;
  throw new TwoClustersError(
    printable(`"${first}" and "${second}" have data from two different clusters. ${TWO_CLUSTERS_ADVICE}`),
  );
}
