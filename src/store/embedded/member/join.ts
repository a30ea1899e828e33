/** Runs `server/membership/join.ts` with this machine's clock, sockets and data directory. */
import type { DataPath } from '../../../runtimes/host/directory/data-path.ts';
import { keepProcess } from '../../../runtimes/host/time.ts';
import { describeMember, RejectedError } from '../../client/backends/remote.ts';
import { type ConnectOptions, connectNatively } from '../../client/connection.ts';
import { localClock } from '../../client/kv/clock.ts';
import { RefusedError } from '../../client/kv/errors.ts';
import { Members } from '../../client/members.ts';
import { ownerAfterMigration } from '../../migrations/index.ts';
import type { ClusterClient, JoinRuntime } from '../../server/membership/cluster-client.ts';
import { JoinError, type Joined, type JoinRequest, joinCluster } from '../../server/membership/join.ts';

interface JoinOptions extends JoinRequest {
  /** TLS options and credentials for the members in `through`. */
  readonly access: ConnectOptions;
  readonly directory: string | DataPath;
}

/** Adds this machine to a cluster, unless the directory has a member's data. Returns what its member needs to start. */
export async function join({ access, directory, ...request }: JoinOptions): Promise<Joined> {
  const stored = await ownerAfterMigration(directory);
  return joinCluster(request, stored, localJoinRuntime(access)).catch((error) => {
    throw error instanceof JoinError ? new RejectedError(error.message) : error;
  });
}

export function localJoinRuntime(access: ConnectOptions): JoinRuntime {
  return {
    clock: { now: localClock.now, sleep: localClock.wait },
    connect: (endpoints, timeoutMs) =>
      clusterClient(new Members(endpoints, timeoutMs === undefined ? access : { ...access, timeoutMs })),
    async findOutdated(endpoints) {
      const backend = connectNatively(endpoints, { ...access, discover: false });
      const releaseProcess = keepProcess(); // the client's sockets and timers do not keep the process alive
      try {
        return await backend.findOutdated();
      } finally {
        releaseProcess();
        await backend.close();
      }
    },
  };
}

export function clusterClient(members: Members): ClusterClient {
  return {
    get connectionFailure() {
      return members.tlsFailure ?? members.proxyFailure;
    },
    list: async (request) => {
      const list = await members.list(request);
      return {
        clusterId: list.clusterId ?? 0n,
        members: list.members.map(describeMember),
        readableFormat: list.readableFormat,
      };
    },
    status: () => members.status(),
    add: async (...request) => describeMember((await members.add(...request)).member).name,
    remove: (id) => members.change('memberRemove', id),
    isAuthError: (error) => error instanceof RefusedError,
    [Symbol.asyncDispose]: () => members[Symbol.asyncDispose](),
  };
}
