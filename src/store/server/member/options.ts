import type { Socket } from 'node:net';
import type { NodeId } from '../../../kernel/address.ts';
import type { ReadMode, Timing } from '../../../replication/options.ts';
import type { DataPath } from '../../../runtimes/host/directory/data-path.ts';
import type { HeldFile } from '../../../runtimes/host/directory/guard.ts';
import type { Log } from '../../../runtimes/host/log.ts';
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { ServerTls } from '../../../runtimes/host/tls/tls.ts';
import type { DomainSettings } from '../../api/domains.ts';
import type { RequestLimits } from '../../machine/validate.ts';
import type { MaintenanceOptions } from '../maintenance/maintenance.ts';
import type { Security } from '../security.ts';
import type { MemberKind } from './kind.ts';
import type { SideChannel } from './observer.ts';

export interface MemberOptions extends Security, MaintenanceOptions, DomainSettings {
  /** Default: a server. */
  readonly kind?: MemberKind;
  readonly name: NodeId;
  /** The data directory, created if it is missing. Null keeps everything in memory. */
  readonly directory: string | null;
  /**
   * The resolved location of `directory`, if the caller has resolved it earlier. Default: resolved when the member
   * starts.
   */
  readonly dataPath?: DataPath | undefined;
  /** The directory's lock file, if the caller already holds the lock and will release it. */
  readonly claim?: HeldFile | undefined;
  /**
   * Peer addresses of the initial members, including this one. Null for a store that starts with a single member. Once
   * the cluster exists, its replicated membership decides who is a member, and these are only extra addresses to try.
   */
  readonly cluster: ReadonlyMap<NodeId, Endpoint> | null;
  /** Set when joining: the id of the existing cluster, which must already have added this member. */
  readonly joins?: string;
  /**
   * For an instance that bootstraps a cluster alone: whether another instance that waits to join cannot read format 12.
   * Default: false.
   */
  readonly hasOlderFounder?: boolean;
  /**
   * Whether this member never enables per-key deadlines, so that it accepts every lease id that etcd does. Default:
   * false.
   */
  readonly avoidsDeadlines?: boolean;
  /** Starts a new cluster from this member's data, after the other members are permanently lost. Default: false. */
  readonly forceNewCluster?: boolean;
  /** With `forceNewCluster`: the commands with which the new cluster begins. Default: none. */
  readonly firstCommands?: readonly Uint8Array[];
  /**
   * Whether the cluster id in the log overwrites a different id in the directory's identity. Default:
   * `forceNewCluster`.
   */
  readonly replacesClusterId?: boolean;
  /** Where to listen for peers. Set it behind a proxy or NAT. Default: this member's address in the cluster. */
  readonly listen?: Endpoint;
  /**
   * Replaces `listen` with any number of addresses, each with or without TLS. `tls` then applies only to connections
   * that this member opens, and the caller is responsible for the checks in `security.ts`.
   */
  readonly peerListeners?: readonly { readonly at: Endpoint; readonly tls: ServerTls | null }[];
  /** The TLS settings of the client port, or null if it has none. Only for the status. Default: `tls`. */
  readonly clientTls?: ServerTls | null;
  /** Whether the member stores its addresses in the membership when it starts. If not, call `publish`. Default: true. */
  readonly announces?: boolean;
  /** Initial members form a cluster only if they have the same token. Default: none. */
  readonly clusterToken?: string | undefined;
  /**
   * Aborts start-up during the check of a large data file, or during the wait for leases that expired while the store
   * was closed. The start then rejects.
   */
  readonly signal?: AbortSignal | undefined;
  /** The peer address to advertise. Default: this member's entry in `cluster`, or else `listen`. */
  readonly peerAddress?: Endpoint;
  /** The `host:port` for clients that member lists show. Default: none. */
  readonly clientAddress?: string;
  readonly timing?: Partial<Timing>;
  /** How linearizable reads are confirmed. Default: `quorum`. */
  readonly reads?: ReadMode | undefined;
  /** How long an auth token stays valid after its last use at this member. Default: five minutes. */
  readonly tokenTtlMs?: number | undefined;
  /** Counts `tokenTtlMs` from the login, as for a JWT, instead of from the last use. Default: false. */
  readonly hasFixedTokenTtl?: boolean | undefined;
  /** Interval of the progress notifications for idle watches that ask for them. Default: one minute. */
  readonly watchProgressIntervalMs?: number | undefined;
  /** Limits on the requests that this member accepts. Default: etcd's defaults. */
  readonly requestLimits?: RequestLimits | undefined;
  /** The memory from which caches and buffers are sized; see `memory/plan.ts`. Default: 2 GiB. */
  readonly memoryBytes?: number | undefined;
  /**
   * Whether `memoryBytes` is a default and was not configured. Only a container's memory limit then bounds a watch
   * response.
   */
  readonly hasDefaultMemory?: boolean | undefined;
  /** Records this member's inputs for replay, keeping the newest `bytesMax` bytes. Default: no recording. */
  readonly recording?: { readonly directory: string; readonly bytesMax: number };
  /** A purge that this member coordinates fails after this time without progress. Default: one minute. */
  readonly purgeStallMs?: number;
  readonly sideChannel?: SideChannel;
  /** Receives the client connections that arrive at the peer port. */
  readonly onClient?: (socket: Socket) => void;
  readonly onLog?: Log;
  /** Called once if the member stops by itself: its disk failed, an invariant broke, or its cluster rejected it. */
  readonly onFailed?: (error: Error) => void;
}
