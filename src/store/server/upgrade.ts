import { isNodeId } from '../../kernel/index.ts';
import { everyone, type Membership, type MembershipChange, type Replica } from '../../protocols/index.ts';
import { FORMAT } from '../../runtimes/host/format.ts';
import type { Host } from '../../runtimes/host/index.ts';
import type { StoreRequest } from '../api/command_pb.ts';
import { UnavailableError } from './api.ts';

const LOOK_MS = 200;

/** Members of the last release execute these. Any other they would refuse, and so come to differ from the rest. */
const KNOWN_BEFORE: ReadonlySet<string> = new Set<StoreRequest['type']>([
  'range',
  'put',
  'delete',
  'txn',
  'compact',
  'increment',
  'leaseGrant',
  'leaseRevoke',
  'leaseKeepAlive',
  'leaseTimeToLive',
  'leases',
]);

export function isUpgraded({ format = 0 }: Membership): boolean {
  return format >= FORMAT;
}

/** @throws UnavailableError  if the command must not go into the log yet */
export function assertKnownToAll({ type }: { readonly type: string }, membership: Membership): void {
  if (isUpgraded(membership) || KNOWN_BEFORE.has(type)) return;
  throw new UnavailableError(
    `not executed: '${type}' is new, and not all members are known to run this version; upgrade the rest, or remove those that are gone`,
  );
}

/**
 * Has the cluster take on this version's format, when this member leads and is connected to all others, and all know that
 * format. Until then any of them may go back to the last release.
 *
 * @returns what to call when the member stops
 */
export function upgradeWhenAllCan(
  host: Host,
  replica: Replica,
  change: (change: MembershipChange) => void,
): () => void {
  const looks = setInterval(() => {
    const {
      node,
      isLeader,
      learner: { membership },
    } = replica;
    if (isUpgraded(membership) && membership.cluster !== '') return clearInterval(looks);
    // A member whose name no node can have never runs, so it is not waited for.
    const canAll = everyone(membership)
      .filter(isNodeId)
      .every((one) => one === node || host.formatOf(one) >= FORMAT);
    if (isLeader && canAll) change({ type: 'upgrade', node, format: FORMAT });
  }, LOOK_MS).unref();
  return () => clearInterval(looks);
}
