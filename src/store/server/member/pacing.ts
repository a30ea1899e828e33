import type { Pacing } from '../../../runtimes/host/pacing.ts';
import { LEASES } from '../../api/shard.ts';
import { GATEWAY, REPLICA } from '../../machine/process-names.ts';
import { isReplica, replicaName } from '../../sharding/map.ts';

const LEASE_REPLICA = replicaName(LEASES.group);

/**
 * Tells the pacer which of a member's events are key reads. Queries to the core and the lease group are excluded,
 * because they renew leases and assign revisions.
 */
export const MEMBER_PACING: Omit<Pacing, 'onTimeoutDue'> = {
  isRead(process, { type }) {
    if (process === REPLICA) return type === 'read';
    return type === 'consult' && process !== LEASE_REPLICA && isReplica(process);
  },
  continuesReads: (timer) => timer === 'answer',
  hasOnlyTimeouts: (process) => process === GATEWAY,
};
