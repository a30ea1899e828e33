import type { NodeId } from '../../../kernel/address.ts';
import { isAcceptQuorum, isPrepareQuorum, type Membership } from '../../../replication/membership/membership.ts';

/** The replicas held responsible for a hash mismatch. Both lists are sorted. */
export interface Verdict {
  /** The replicas outside `majority`. */
  readonly suspects: readonly NodeId[];
  /** The replicas whose hashes agree, if they outnumber the others and form a quorum by themselves. Otherwise empty. */
  readonly majority: readonly NodeId[];
}

/** Returns null if all hashes are equal. */
export function verdictOn(hashes: ReadonlyMap<NodeId, number>, membership: Membership): Verdict | null {
  const nodes = [...hashes.keys()].sort();
  const parties = [...Map.groupBy(nodes, (node) => hashes.get(node)).values()];
  if (parties.length < 2) return null;
  const isMajority = (party: readonly NodeId[]): boolean => {
    const members = new Set(party);
    const voters = membership.voters.filter((voter) => members.has(voter));
    return (
      2 * party.length > nodes.length &&
      2 * voters.length > membership.voters.length &&
      isPrepareQuorum(membership, members) &&
      isAcceptQuorum(membership, members)
    );
  };
  const majority = parties.find(isMajority) ?? [];
  return { suspects: nodes.filter((node) => !majority.includes(node)), majority };
}
