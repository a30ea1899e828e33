/** Interval of the ticks of a node that is not idle. */
export const NODE_TICK_MS = 250;
