import { authService } from '../api/auth_pb.ts';
import { clusterService } from '../api/cluster_pb.ts';
import { electionService } from '../api/election_pb.ts';
import { kvService } from '../api/kv_pb.ts';
import { leaseService } from '../api/lease_pb.ts';
import { lockService } from '../api/lock_pb.ts';
import { maintenanceService } from '../api/maintenance_pb.ts';
import { status } from '../api/status-codes.ts';
import { identity } from './header.ts';
import { Failure } from './status.ts';
import { type FrontDoor, registerUnary } from './unary.ts';

const SERVICES = [
  ...[kvService, leaseService, lockService, electionService],
  ...[clusterService, maintenanceService, authService],
];
const SERVED = 'KV, Watch, Lease, Lock, Election, Cluster, Maintenance but for Downgrade, and grpc.health.v1.Health';

/** Tells callers of etcd's other methods which are there. */
export function refuseOthers({ server }: FrontDoor): void {
  for (const { path } of SERVICES.flatMap((service) => Object.values<{ readonly path: string }>(service))) {
    const failure = new Failure(status.UNIMPLEMENTED, `coterie: ${path} is not served; there are ${SERVED}`);
    server.register(path, (call) => call.end(failure)); // does nothing for a method that is served already
  }
}

const NOT_ENABLED = new Failure(status.FAILED_PRECONDITION, 'etcdserver: authentication is not enabled');

/** Answers like an etcd whose authentication was never enabled: clients ask for it at their start, and end when refused. */
export function serveAuth(door: FrontDoor): void {
  const header = (): { readonly revision: number } => {
    const standing = door.member.status();
    return { ...identity(standing), revision: standing.revision };
  };
  registerUnary(door, authService.authStatus, () => ({ ...header(), enabled: false, authRevision: 1 }));
  registerUnary(door, authService.authenticate, () => NOT_ENABLED);
  registerUnary(door, authService.userList, () => ({ ...header(), users: [] }));
  registerUnary(door, authService.roleList, () => ({ ...header(), roles: [] }));
}
