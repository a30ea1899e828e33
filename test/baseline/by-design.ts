/** What may grow while the table runs, each with what bounds it. Everything else must return to its baseline. */

/**
 * The table keeps job results, remembered job ids, messages, permits and keys with a TTL for this long. They stay, with
 * the leases that they share. All other leases of the table are shorter.
 */
export const KEPT_SECONDS = 3_600;

/** These keys must still exist after the table, because their TTL has not passed. */
export const KEYS_WITH_TTL: Readonly<Record<string, RegExp>> = {
  'a put with a TTL': /^[az]\d+-kept$/,
  "a job's result": /^queue\/lasting\/completed\//,
  'a remembered job id': /^queue\/lasting\/body\//,
  'a message': /^topic\//,
  'a permit': /^limiter\//,
};

/** Keys without such a TTL. */
export const KEPT_KEYS: readonly RegExp[] = [
  // The table's own data. A write whose outcome was unknown can be applied after its clean-up.
  /^([az]\d{6}\/)?(documents\/)?[az]\d{6}$/,
  // A queue's totals stay until the queue is removed.
  /queue\/[^/]+\/_totals\//,
  // A worker reuses its receipts, and they go with its lease. It has at most one for each job that it runs at a time.
  /^queue\/lasting\/_receipts\//,
];

/** Owners in the heap, as `heap.ts` names them. What only they hold is not examined. */
export const KEPT_OBJECTS: readonly RegExp[] = [
  // The data and its history: caches and the tail of the log, within the memory setting.
  /^(IndexNodes\.root|SortedMap\.root|EmptySubtrees\.(newer|older)|SubtreeRevisions\.byId|Log\.votes|Wal\.#(live|next))$/,
  // Remembered request ids: a session's until it expires, and a shard's for ten minutes.
  /^(Sessions\.sessions|DeduplicationTable\.clients)$/,
  // A shard's cache of 256 leases, and the core's list of its last compactions.
  /^(UsedLeases\.keys|CoreMachine\.state)$/,
  // The leases of keys with a TTL, until they expire.
  /^(Leases\.(granted|checkpointed)|LeaseTimers\.timers|SharedLeases\.#(leases|further))$/,
  // The permits of a rate limiter's keys, up to 32 MiB. Those older than two windows go as new keys come.
  /^KeyMemory\.#(active|idle|oldest|newest)$/,
  // The last 1,000 closed or collected namespaces, and 1,000 prefixes of collections.
  /^UsedPrefixes\.#(views|closed|namespaces)$/,
  // A member's clients for the last 100 namespaces whose workers have left.
  /^QueueHost\.#(stores|unused)$/,
  // The samples for the console's charts, and the last metrics of a limited number of queues.
  /^(Monitor\.samples|Sampler\.#last|QueueScan\.#previous)$/,
  // The limited read with which a watch of the lasting worker has last started.
  /^Backed(KeyValue)?Store\.#(watches|inFlight), pages$/,
  // Pools, which are as large as their peak use.
  /^(ReceiptKeys\.#free|EventQueue\.#freeSlots)$/,
  // The arrays of the dispatcher's lanes, which keep the capacity of their largest burst.
  /^PacedEvents\.#lanes$/,
  // The last 512 sampled writes of a busy shard.
  /^LoadSampler\.sampledWrites$/,
  // Caches of a fixed size, for decoding strings and headers.
  /, (shortStrings|CODES)$/,
  /^HeaderReader\.#cachedHeaders$/,
  // grpc-js keeps the last 64 events of a channel, and a URL and the settings for each method.
  /^(ChannelzTrace\.events|InternalChannel\.serviceUrlCache)$|, methodConfigCache$/,
];

/** Owners whose own growth does not count. What they lead to does. */
export const TRANSPARENT_OWNERS: readonly RegExp[] = [
  // V8's own tables, such as that of strings.
  /^roots$/,
  // The lasting worker's watches hold their last response. Either path to it may be the shorter one.
  /^Backed(KeyValue)?Store\.#(watches, changes|inFlight, resolve)$/,
  // Node removes its weak references to signals only after the collection that a snapshot starts with.
  /^global \(global\*\)\.Abort(Signal|Controller), \w+Registry$/,
  /^AbortSignal\.<symbol kDependantSignals>$/,
  // Node keeps the empty list of a cancelled timer's duration until that has passed, if the timer held no process alive.
  /, timerListMap$/,
  /^PriorityQueue\.#heap$/,
];
