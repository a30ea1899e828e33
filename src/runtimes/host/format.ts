/**
 * A format says what a cluster's data and messages may hold. A version writes one, and works in that of the last release until
 * all members can do without it. Format 6 adds secret sessions, packed batches, users and alarms to format 4; 5 was never released.
 */
export const FORMAT = 6;
/** Whatever names no format is of this one. */
export const FORMAT_BEFORE = 4;
