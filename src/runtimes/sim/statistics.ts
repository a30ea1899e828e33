/** Counts how often each thing happened in a run, which shows that a fault was not only asked for. */
const NONE = {
  steps: 0,
  /** Counts messages that came from other nodes and were given to a process. */
  delivered: 0,
  lost: 0,
  duplicated: 0,
  /** Counts messages that were to arrive before one that was sent earlier over the same link. */
  reordered: 0,
  /** Counts messages that a `hold` fault held back. */
  held: 0,
  /** Counts messages that a partition stopped. */
  cut: 0,
  /** Counts messages that were under way when their connection broke. */
  broken: 0,
  /** Counts messages that waited because their link was busy, and those for which too many waited. */
  queued: 0,
  overflowed: 0,
  /** Counts messages for a process that was not there. */
  undeliverable: 0,
  timersFired: 0,
  outputs: 0,
  syncs: 0,
  records: 0,
  crashes: 0,
  restarts: 0,
  pauses: 0,
  /** Counts events that waited because their node was slow over the one before. */
  delayedSteps: 0,
  /** Counts the times that a disk had no room. */
  fullDisks: 0,
  /** Counts the times that a node was killed because too much waited in its memory. */
  memoryKills: 0,
  /** Counts disks whose content rotted, and starts that a node refused because of that. */
  rottenDisks: 0,
  refusedStarts: 0,
  /** Counts records that a crash destroyed, and among those the ones that left a torn piece behind. */
  lostRecords: 0,
  tornRecords: 0,
  /** Counts records that survived a crash although they were not yet durable. */
  survivingRecords: 0,
  /** Counts flushes that a crash undid. */
  lostFlushes: 0,
};
export type Statistics = typeof NONE;

export function noStatistics(): Statistics {
  return { ...NONE };
}
