/**
 * A reply can arrive after the node that asked for it has restarted. So each incarnation of a node takes the request ids
 * that cross the network from a block of its own, and a late reply matches no request.
 */
const IDS_PER_BLOCK = 2 ** 36;
/** Blocks are reused after this many starts, which keeps all ids safe integers. */
const BLOCKS = 2 ** 16;

/** Returns the start of an incarnation's block of request ids. It is 0 for the first incarnation. */
export function requestIdBase(incarnation: number): number {
  return (Math.max(0, incarnation - 1) % BLOCKS) * IDS_PER_BLOCK;
}
