import type { Drawing } from '../../../kernel/picture.ts';
import { colorOf, downRow, logColumns, type TableCell, table } from '../../../protocols/picture-table.ts';
import { formatBallot } from '../../../replication/ballot.ts';
import { everyone } from '../../../replication/membership/membership.ts';
import type { Replica } from '../../../replication/replica.ts';

const SLOTS_SHOWN = 6;

/** Draws the end of the log of each replica of one group. `down` has the replicas that have crashed. */
export function drawReplicaLogs(replicas: readonly Replica[], down: readonly Replica[]): Drawing {
  // A member's recording has only one replica, and does not show whether the others are up.
  const members = replicas.length > 1 ? replicas.flatMap(({ learner }) => everyone(learner.membership)) : [];
  const names = [...new Set([...[...replicas, ...down].map(({ node }) => node), ...members])].sort();
  const lastOf = (some: readonly Replica[]): number[] => some.map(({ acceptor }) => acceptor.log.last);
  const slots = logColumns(lastOf(replicas), lastOf(down), SLOTS_SHOWN);
  const rows = names.map((name) => {
    const replica = [...replicas, ...down].find(({ node }) => node === name);
    if (replica === undefined) return downRow(name);
    const { acceptor, learner, isLeader } = replica;
    const votes: ReadonlyMap<number, { readonly ballot: { readonly round: number } }> = acceptor.log.votes;
    const cells = slots.map((slot): TableCell | null => {
      const round = votes.get(slot)?.ballot.round;
      const fill = slot <= learner.chosen ? 'solid' : 'light';
      if (round !== undefined) return { text: String(round), color: colorOf(round), fill };
      return slot <= learner.chosen ? { text: '✓', color: 'quiet', fill } : null;
    });
    if (down.includes(replica)) return downRow(name, cells);
    const ballot = formatBallot(acceptor.promised);
    return { name, note: `${isLeader ? 'leads' : 'promised'} ${ballot}`, cells };
  });
  return table('slot', slots.map(String), rows, [
    {
      text: "Each box is a vote, and shows its ballot's round. It is solid once that replica knows the slot is chosen.",
    },
  ]);
}
