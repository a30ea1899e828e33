import type { Address } from '../../kernel/address.ts';

export const IDENTIFIER_BITS = 6;
/** Number of identifiers on the ring. Nodes and keys share this space. */
export const RING: number = 2 ** IDENTIFIER_BITS;

export interface Peer {
  readonly at: Address;
  /** The node's identifier. */
  readonly place: number;
}

/** Returns the clockwise distance, from 1 to `RING`. The distance from an identifier to itself is a full turn. */
export function distance(from: number, to: number): number {
  return (to - from + RING) % RING || RING;
}

/** Whether `id` is in the open interval (from, to), clockwise. */
export function isBetween(from: number, id: number, to: number): boolean {
  return distance(from, id) < distance(from, to);
}

/** Returns the nodes in clockwise order, starting with the owner of `id`: the first node at or after `id`. */
export function clockwiseFrom(id: number, peers: readonly Peer[]): Peer[] {
  return peers.toSorted((a, b) => distance(id - 1, a.place) - distance(id - 1, b.place));
}
