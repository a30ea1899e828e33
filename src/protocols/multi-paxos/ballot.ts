import type { NodeId } from '../../kernel/index.ts';

/** A ballot numbers a leadership: every message carries this generation clock. It is ordered by round, then node. */
export interface Ballot {
  readonly round: number;
  readonly node: NodeId;
}

/** Lies below every ballot of a proposer. */
export const NO_BALLOT: Ballot = { round: 0, node: '' };

/** Returns a negative number if `a` is lower, 0 if equal, a positive one if higher. */
export function compareBallots(a: Ballot, b: Ballot): number {
  if (a.round !== b.round) return a.round - b.round;
  if (a.node === b.node) return 0;
  return a.node < b.node ? -1 : 1;
}

export function isSameBallot(a: Ballot, b: Ballot): boolean {
  return a.round === b.round && a.node === b.node;
}

export function formatBallot({ round, node }: Ballot): string {
  return `${round}.${node}`;
}
