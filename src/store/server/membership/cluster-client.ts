/**
 * The interfaces through which a new member joins a cluster. `embedded/` implements them with real sockets, and
 * simulations with their own.
 */
import type { MemberAddRequest, MemberListRequest } from '../../api/cluster_pb.ts';
import type { MemberDescription, MemberStatus } from '../../api/member-status.ts';
import type { Environment } from '../environment.ts';

export interface MemberList {
  /** 0 until the cluster has chosen its id. */
  readonly clusterId: bigint;
  /** Empty in the response of an instance that has no data. */
  readonly members: readonly MemberDescription[];
  /**
   * The newest format that the responder supports, if it is an instance without data. Otherwise 0, as also from release
   * 0.10.
   */
  readonly readableFormat: number;
}

/** A client of etcd's Cluster service. Each call goes to the first endpoint that responds. */
export interface ClusterClient extends AsyncDisposable {
  /** The last TLS or proxy error, or null. */
  readonly connectionFailure: string | null;
  list(request?: Partial<MemberListRequest>): Promise<MemberList>;
  status(): Promise<MemberStatus>;
  /**
   * Adds a member, and returns the name that the cluster gave it.
   * @param replaces  name or id of the member to replace, or null
   */
  add(
    peerAddress: string,
    name: string,
    replaces: string | null,
    ofInstance: Pick<MemberAddRequest, 'instance' | 'isSuccessor'>,
  ): Promise<string>;
  remove(id: bigint): Promise<void>;
  /** Whether a call failed because of the client's credentials, so that a retry would not help. */
  isAuthError(error: unknown): error is Error;
}

export interface JoinRuntime {
  readonly clock: Pick<Environment, 'now' | 'sleep'>;
  connect(endpoints: readonly string[], timeoutMs?: number): ClusterClient;
  /** Returns why the cluster is too old for this release, or null. Absent in a simulation. */
  findOutdated?(endpoints: readonly string[]): Promise<string | null>;
}

/** The identity of the member that owns a data directory. */
export interface StoredMember {
  readonly node: string;
  /** Empty if the member stopped before its cluster had an id. */
  readonly clusterId: string;
}
