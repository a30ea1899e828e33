/**
 * A state of a process model is small numbers only: first each node's state by its id, then the counters below, then
 * the ids of the messages in flight. The cache knows what the ids stand for.
 */
export type WorldState = readonly number[];

/** These are the places of the counters, which come after the nodes. */
export const DROPS = 0;
export const DUPLICATES = 1;
export const CRASHES = 2;
export const TIMERS = 3;
export const PARTITIONS = 4;
/** Holds the cut in force, counted from 1; 0 while the network is whole. */
export const CUT = 5;
/** Each input that was given sets one bit of this counter. */
export const INPUTS = 6;
/** Holds the id of what the history has gathered. */
export const HISTORY = 7;
export const COUNTERS = 8;
