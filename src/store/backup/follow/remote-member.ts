/** Follows a store through one member in another process, which may be Coterie's or etcd's. */
import { hash } from 'node:crypto';
import { realNow } from '../../../runtimes/host/time.ts';
import { authService } from '../../api/auth_pb.ts';
import { notExecuted } from '../../api/calls/errors.ts';
import type { Method } from '../../api/codec.ts';
import { Empty } from '../../api/header_pb.ts';
import type { MemberStatus } from '../../api/member-status.ts';
import type { WatchResponse } from '../../api/watch_pb.ts';
import type { RemoteBackend } from '../../client/backends/remote.ts';
import { RefusedError } from '../../client/kv/errors.ts';
import { inBatches } from '../uploader/context.ts';
import {
  type ChangeStream,
  clockOf,
  type HeadOptions,
  READ_CLOCK,
  READ_REVISION,
  retentionSettingOf,
  type Snapshot,
  type SourceStore,
  type StoreHead,
} from '../uploader/source-store.ts';
import { CoterieWatch } from './coterie-watch.ts';
import { watchEtcd } from './etcd-watch.ts';
import { readLatestSnapshot } from './latest-snapshot.ts';

/** Minimum interval between polls of etcd's users. It is long because etcd passes each such request through its log. */
const ETCD_AUTH_INTERVAL_MS = 5_000;
/**
 * Interval between status requests. Only the status has the retention setting, and it costs more than a poll of the
 * revision.
 */
const STATUS_INTERVAL_MS = 10_000;

export interface MemberConnection {
  /** A backend that knows only this member's address. */
  readonly backend: RemoteBackend;
  snapshot(signal: AbortSignal): AsyncIterable<Uint8Array>;
}

interface Server {
  readonly isEtcd: boolean;
  readonly hasAuthStatus: boolean;
  readonly retention: StoreHead['retention'];
  readonly status: Pick<MemberStatus, 'groups' | 'deadlinesConvertedAtMs'>;
  readonly readAtMs: number;
}

export class RemoteMember implements SourceStore {
  readonly #connection: MemberConnection;
  readonly #backend: RemoteBackend;
  /**
   * Cached facts about the server, or null. They are reread for each watch, because the server may have been replaced
   * when the previous watch broke.
   */
  #server: Server | null = null;
  /** Whether the last response to `READ_CLOCK` included a clock. */
  #hadClock = false;
  #etcdAuth = { version: '', readAtMs: Number.NEGATIVE_INFINITY };

  constructor(connection: MemberConnection) {
    this.#connection = connection;
    this.#backend = connection.backend;
  }

  async readHead(signal: AbortSignal, { allowsCachedAuth = false }: HeadOptions = {}): Promise<StoreHead> {
    const response = await this.#backend.call(READ_REVISION, signal);
    if (response.type === 'refused') throw new RefusedError(response.code, response.message);
    const { clusterId, revision } = response;
    if (!clusterId) throw notExecuted('the cluster has not chosen its id yet');
    const server = await this.#identify(signal);
    const auth = await this.#readAuthVersion(server, allowsCachedAuth, signal);
    return { clusterId, revision, ...auth, retention: server.retention, clock: await this.#readClock(server, signal) };
  }

  watch(startRevision: number, signal: AbortSignal): ChangeStream {
    const backend = this.#backend;
    const ofCoterie = new CoterieWatch(backend, startRevision, signal);
    const open = async (): Promise<AsyncIterable<WatchResponse>> => {
      this.#server = null;
      return (await this.#identify(signal)).isEtcd ? watchEtcd(backend, startRevision, signal) : ofCoterie;
    };
    return {
      requestProgress: (revision) => ofCoterie.requestProgress(revision),
      async *[Symbol.asyncIterator]() {
        yield* await open();
      },
    };
  }

  async readLeaseTtl(id: bigint, signal: AbortSignal): Promise<number | null> {
    const response = await this.#backend.call({ type: 'leaseTimeToLive', id, keys: false, keysLimit: 0 }, signal);
    if (response.type === 'refused') throw new RefusedError(response.code, response.message);
    return response.grantedTtlSeconds > 0 ? response.grantedTtlSeconds : null;
  }

  async takeSnapshot(signal: AbortSignal): Promise<Snapshot> {
    // catch the member up first, because etcd's snapshot has only what it has applied. This also renews an expired auth
    // token
    await this.readHead(signal);
    const snapshot = await readLatestSnapshot(this.#connection.snapshot(signal), signal);
    this.#server = null; // the cached retention setting may be older than the snapshot's
    return snapshot;
  }

  async #readClock({ isEtcd, status }: Server, signal: AbortSignal): Promise<StoreHead['clock']> {
    if (isEtcd || status.groups !== undefined) return clockOf(null, status);
    const response = await this.#backend.call(READ_CLOCK, signal);
    if (response.type === 'refused') throw new RefusedError(response.code, response.message);
    if (this.#hadClock && response.clock === null) this.#server = null; // the store has just been sharded
    this.#hadClock = response.clock !== null;
    return clockOf(response.clock, (await this.#identify(signal)).status);
  }

  async #identify(signal: AbortSignal): Promise<Server> {
    const known = this.#server;
    if (known !== null && (known.isEtcd || realNow() - known.readAtMs < STATUS_INTERVAL_MS)) return known;
    const status = await this.#backend.status(signal);
    const { version, etcdVersion = '' } = status;
    const isEtcd = version === undefined;
    const hasAuthStatus = !(isEtcd && /^3\.[0-4]\./.test(etcdVersion));
    this.#server = { isEtcd, hasAuthStatus, retention: retentionSettingOf(status), status, readAtMs: realNow() };
    return this.#server;
  }

  async #readAuthVersion(
    { isEtcd, hasAuthStatus }: Server,
    allowsCache: boolean,
    signal: AbortSignal,
  ): Promise<Pick<StoreHead, 'authVersion' | 'isAuthCached'>> {
    const readStatus = () => this.#backend.request(authService.authStatus, Empty.of(), true, signal);
    if (!isEtcd) return { authVersion: String((await readStatus()).authRevision), isAuthCached: false };
    const isAuthCached = allowsCache && realNow() - this.#etcdAuth.readAtMs < ETCD_AUTH_INTERVAL_MS;
    if (!isAuthCached) {
      const state = hasAuthStatus
        ? await readStatus().then(({ authRevision, enabled }) => [authRevision, enabled])
        : await this.#listUsersAndRoles(signal);
      this.#etcdAuth = { version: hash('sha256', JSON.stringify(state)), readAtMs: realNow() };
    }
    return { authVersion: this.#etcdAuth.version, isAuthCached };
  }

  /**
   * Lists etcd's users and roles, to detect changes. A changed password is not visible here, so it reaches the backup
   * only with the next full backup.
   */
  async #listUsersAndRoles(signal: AbortSignal): Promise<unknown[]> {
    const backend = this.#backend;
    const read = <Request, Reply>(method: Method<Request, Reply>, request: Request): Promise<Reply> =>
      backend.request(method, request, true, signal);
    const [{ users }, { roles }] = await Promise.all([
      read(authService.userList, Empty.of()),
      read(authService.roleList, Empty.of()),
    ]);
    const found = await Promise.all([
      inBatches(users, async (name) => ({ user: name, roles: (await read(authService.userGet, { name })).roles })),
      inBatches(roles, async (name) => ({
        role: name,
        permissions: (await read(authService.roleGet, { name })).permissions,
      })),
    ]);
    // Detect disabled authentication: these requests need no token while it is off, and it cannot be on without the
    // user root.
    const canBeEnabled = users.includes('root') && !(await backend.login?.token(signal));
    return [...found.flat(), ...(canBeEnabled ? ['disabled'] : [])];
  }
}
