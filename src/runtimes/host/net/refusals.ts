/**
 * The kinds of listener, which the refusal metrics report in their `door` label. `clients` stands for a connection to
 * the client port whose protocol is not known yet.
 */
export type ListenerKind = 'clients' | 'grpc' | 'native' | 'members' | 'requestReply' | 'http';

/**
 * Why a connection or request was refused. The set is fixed, so that the metric's label has a bounded number of values.
 */
export type RefusalReason =
  | 'malformed'
  | 'tooLarge'
  | 'tooSlow'
  | 'tooManyConnections'
  | 'tooManyRequests'
  | 'tooManyWatches'
  | 'tooMuchMemory'
  | 'unprovenAddress'
  | 'handshake'
  | 'unauthenticated'
  | 'permissionDenied';

export interface RefusalCount {
  readonly door: ListenerKind;
  readonly reason: RefusalReason;
  readonly count: number;
}

/**
 * The refusal counts by listener and reason. They are global to the thread, like the resources that the limits protect:
 * memory, file descriptors and CPU.
 */
const counts = new Map<string, RefusalCount>();

export function countRefusal(listener: ListenerKind, reason: RefusalReason): void {
  const key = `${listener} ${reason}`;
  counts.set(key, { door: listener, reason, count: (counts.get(key)?.count ?? 0) + 1 });
}

/** Returns the refusal counts since start-up. Combinations that never occurred are omitted. */
export function refusalCounts(): RefusalCount[] {
  return [...counts.values()];
}
