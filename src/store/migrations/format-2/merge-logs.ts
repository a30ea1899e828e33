/**
 * Recovers the log of a stopped cluster from its members' directories, as phase 1 of Paxos would. A write is
 * acknowledged once a quorum has accepted it, possibly before any member has recorded it as chosen. So for each slot
 * not known to be chosen, the merge takes the accepted value with the highest ballot. That is only safe if the
 * directories of a quorum are present.
 */
import { compareBallots } from '../../../replication/ballot.ts';
import { DirectoryError } from '../../../runtimes/host/directory/directory.ts';
import type { MemberData, MembershipV2, ValueV2 } from './member-data.ts';

export interface MergedLog {
  /** The member whose storage has the highest applied slot. */
  readonly base: MemberData;
  /** The log's values after the last slot that `base` has applied, in slot order. */
  readonly values: readonly ValueV2[];
  readonly membership: MembershipV2;
}

/** Too few directories were given, so they may lack an acknowledged write. */
export interface NoQuorum {
  readonly voters: readonly string[];
  readonly needed: number;
}

export function mergeLogs(members: readonly MemberData[]): MergedLog | NoQuorum {
  checkTogether(members);
  const base = members.reduce((a, b) => (b.flushed.slot > a.flushed.slot ? b : a));
  const last = members.reduce((highest, { votes }) => votes.keys().reduce((a, b) => Math.max(a, b), highest), 0);
  const values: ValueV2[] = [];
  let { membership } = base.flushed;
  for (let slot = base.flushed.slot + 1; ; slot += 1) {
    const known = members.find(({ chosen, votes }) => chosen >= slot && votes.has(slot));
    const { voters, quorums } = membership;
    const needed = quorums?.prepare ?? Math.floor(voters.length / 2) + 1;
    if (known === undefined && members.filter(({ node }) => voters.includes(node)).length < needed)
      return { voters, needed };
    if (slot > last) return { base, values, membership };
    const votes = (known === undefined ? members : [known]).flatMap(({ votes }) => votes.get(slot) ?? []);
    const [highest] = votes.sort((a, b) => compareBallots(b.ballot, a.ballot));
    if (highest === undefined) continue; // no member of the quorum accepted a value, so none was chosen
    values.push(highest.value);
    if (highest.value.type === 'membership') ({ membership } = highest.value);
  }
}

function checkTogether(members: readonly MemberData[]): void {
  for (const member of members) {
    for (const other of members.filter((each) => each !== member)) {
      const both = `"${member.path}" and "${other.path}"`;
      if (member.cluster !== other.cluster)
        throw foreign(
          `${both} belong to different clusters (${member.cluster} and ${other.cluster}): migrate each cluster separately`,
        );
      if (member.node === other.node)
        throw foreign(`${both} both belong to member "${member.node}": give only the newer one`);
      if ((other.peers[member.node]?.starts ?? 0) > member.lineage.starts)
        throw foreign(
          `"${member.path}" is an old copy: "${other.node}" has met a later run of "${member.node}". Give its current directory, or leave it out`,
        );
    }
  }
}

function foreign(message: string): DirectoryError {
  return new DirectoryError('directoryForeign', message);
}
