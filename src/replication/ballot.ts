import type { NodeId } from '../kernel/address.ts';

/** Identifies one attempt to lead, like a term in Raft. Ballots are ordered by round, then by node. */
export interface Ballot {
  readonly round: number;
  readonly node: NodeId;
}

/** Lower than every ballot that a candidate can use. */
export const NO_BALLOT: Ballot = { round: 0, node: '' };

/** Returns a negative number if `a < b`, 0 if they are equal, and a positive number if `a > b`. */
export function compareBallots(a: Ballot, b: Ballot): number {
  if (a.round !== b.round) return a.round - b.round;
  if (a.node === b.node) return 0;
  return a.node < b.node ? -1 : 1;
}

export function isSameBallot(a: Ballot, b: Ballot): boolean {
  return a.round === b.round && a.node === b.node;
}

/** Formats a ballot as `round.node`. */
export function formatBallot({ round, node }: Ballot): string {
  return `${round}.${node}`;
}
