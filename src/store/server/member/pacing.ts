import type { Pacing } from '../../../runtimes/host/pacing.ts';
import { LEASES } from '../../api/shard.ts';
import { GATEWAY, REPLICA } from '../../machine/process-names.ts';
import { isReplica, replicaName } from '../../sharding/map.ts';

const LEASE_REPLICA = replicaName(LEASES.group);

/**
 * The events of a member that read keys. The queries of the core and of the lease group are not among them: they renew
 * leases and assign revisions.
 */
export const MEMBER_PACING: Omit<Pacing, 'onTimeoutDue'> = {
  isRead(process, { type }) {
    if (process === REPLICA) return type === 'read';
    return type === 'consult' && process !== LEASE_REPLICA && isReplica(process);
  },
  continuesReads: (timer) => timer === 'answer',
  hasOnlyTimeouts: (process) => process === GATEWAY,
};
