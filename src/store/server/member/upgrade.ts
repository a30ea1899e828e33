/**
 * Completes a rolling upgrade. The cluster's format is part of its replicated membership, and gates new commands (see
 * `keyspace/cluster-format.ts`). The leader raises it once it is connected to every member and all of them read a newer
 * format. Until then, any member can be rolled back to its previous version.
 */
import { address, isNodeId } from '../../../kernel/address.ts';
import { everyone } from '../../../replication/membership.ts';
import { FORMAT } from '../../../runtimes/host/directory/format.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { clusterFormat } from '../keyspace/cluster-format.ts';
import type { MemberContext } from '../keyspace/keyspace.ts';

const CHECK_INTERVAL_MS = 200;

/** Checks periodically until the cluster has this version's format. Returns a function that stops the checks. */
export function upgradeClusterWhenReady({ node, core, environment }: MemberContext): () => void {
  const stop = environment.repeat(CHECK_INTERVAL_MS, () => {
    const { membership } = core.learner;
    if (clusterFormat(membership) >= FORMAT && membership.cluster !== '') return stop();
    // A member whose name is not a valid node id can never run, so it must not block the upgrade.
    const peers = everyone(membership).filter((member) => isNodeId(member) && member !== core.node);
    const format = peers.reduce((oldest, peer) => Math.min(oldest, node.formatOf(peer)), FORMAT);
    if (!core.isLeader || format <= clusterFormat(membership)) return;
    const change = { type: 'upgrade', node: core.node, format } as const;
    node.deliver(REPLICA, { type: 'changeMembership', client: address(core.node, REPLICA), id: 0, change });
  });
  return stop;
}
