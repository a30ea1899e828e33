/**
 * A member and its successor share one vote. This lets a deploy start a new host before it stops the old one, and roll
 * back by stopping the new one, without changing the number of voters.
 *
 *   1. `addSuccessor` adds a learner, and pairs it with its predecessor. The pair can last for any time.
 *   2. `handOver` marks the successor as taking over, because the predecessor is closing or unreachable.
 *   3. The leader promotes the successor and removes the predecessor, with ordinary membership changes.
 *
 * Removing either member ends the pair. A predecessor may have several successors, of which at most one takes over.
 * The others then become successors of that one.
 *
 * This file has the bookkeeping. The application decides when each step is due: see `store/sharding/core/successors.ts`.
 */
import type { NodeId } from '../../kernel/address.ts';

export interface Succession {
  /** The member whose vote the successor shares. Invariant: it is not itself a successor. */
  readonly predecessor: NodeId;
  readonly isTakingOver: boolean;
}

/** Predecessor-successor pairs, keyed by successor, oldest first. */
export type Successors = ReadonlyMap<NodeId, Succession>;

export interface Pair extends Succession {
  readonly successor: NodeId;
}

interface HasSuccessors {
  readonly successors?: Successors;
}

/** Returns all pairs, oldest first. */
export function pairsIn({ successors }: HasSuccessors): Pair[] {
  return Array.from(successors ?? [], ([successor, succession]) => ({ successor, ...succession }));
}

export function pairsOf(predecessor: NodeId, membership: HasSuccessors): Pair[] {
  return pairsIn(membership).filter((pair) => pair.predecessor === predecessor);
}

export function pairedMembers(membership: HasSuccessors): NodeId[] {
  return pairsIn(membership).flatMap(({ predecessor, successor }) => [predecessor, successor]);
}

/** Returns the predecessors whose successor is taking over. */
export function leavingPredecessors(membership: HasSuccessors): NodeId[] {
  return pairsIn(membership).flatMap(({ predecessor, isTakingOver }) => (isTakingOver ? [predecessor] : []));
}

/**
 * Returns the membership with these predecessor-successor pairs. If there are none, `successors` is omitted, as formats
 * before 10 require.
 */
export function withPairs<Members extends HasSuccessors>(
  { successors: _replaced, ...others }: Members,
  pairs: readonly Pair[],
): Omit<Members, 'successors'> & HasSuccessors {
  if (pairs.length === 0) return others;
  return { ...others, successors: new Map(pairs.map(({ successor, ...succession }) => [successor, succession])) };
}

/** Returns the predecessor-successor pairs after the member `gone` is removed and `replacement` has taken its place. */
export function pairsAfterRemoval(membership: HasSuccessors, gone: NodeId, replacement: NodeId | null): Pair[] {
  return pairsIn(membership)
    .filter(({ successor }) => successor !== gone && successor !== replacement)
    .map((pair) => (pair.predecessor === gone && replacement !== null ? { ...pair, predecessor: replacement } : pair));
}
