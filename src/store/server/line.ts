import { Compare, type KeyValue, PutRequest, RangeRequest, TxnRequest } from '../api/kv_pb.ts';
import type { KeyRange } from '../machine/span.ts';

/**
 * A place in the line of those who want the same is a key `name/lease`, which goes with its lease. Those whose keys
 * were created first have their turn. etcd's clients keep their locks and elections like this, so theirs and ours
 * exclude each other.
 */
export interface Place {
  readonly key: Uint8Array;
  readonly createRevision: number;
}

/** Lists what a store has to do for those who wait in line. */
export interface LineStore {
  /** Resolves with the keys that the one operation found, if it is a read. */
  commit(txn: TxnRequest): Promise<Looked>;
  /** Resolves at the next change of the keys, from a revision on; or when nobody can tell whether there was one. */
  changed(keys: KeyRange, revision: number): Promise<void>;
}

export interface Looked {
  readonly revision: number;
  readonly succeeded: boolean;
  readonly found: readonly KeyValue[];
}

const SLASH = 0x2f;
const NO_END = new Uint8Array();

/** Selects every place in the line for a name. */
export function lineOf(name: Uint8Array): KeyRange {
  const key = Uint8Array.of(...name, SLASH);
  return { key, end: Uint8Array.of(...name, SLASH + 1) };
}

/** Holds as long as nobody has left the place, or lost it. */
export function isThere({ key, createRevision }: Place): Compare {
  return Compare.of({ key, target: 'create', createRevision });
}

/** Takes the last place in the line, or stays where this lease stands already: to ask again does no harm. */
export async function enter(
  store: LineStore,
  name: Uint8Array,
  lease: bigint,
  value: Uint8Array,
): Promise<Place & { readonly value: Uint8Array }> {
  const key = Buffer.concat([lineOf(name).key, Buffer.from(lease.toString(16))]);
  const { revision, found } = await store.commit(
    TxnRequest.of({
      compares: [isThere({ key, createRevision: 0 })],
      success: [PutRequest.of({ key, value, lease })],
      failure: [RangeRequest.of({ key })],
    }),
  );
  const [own = { createRevision: revision, value }] = found;
  return { key, createRevision: own.createRevision, value: own.value };
}

/**
 * Waits until fewer are ahead than may have their turn at a time. Resolves with the revision at which that was so; with
 * `taken` if somebody would have to be waited for, and must not; with `gone` if the place was lost.
 */
export async function turn(
  store: LineStore,
  name: Uint8Array,
  place: Place,
  { permits, ifAvailable }: { readonly permits: number; readonly ifAvailable: boolean },
): Promise<number | 'taken' | 'gone'> {
  const line = lineOf(name);
  const lastAhead = RangeRequest.of({
    ...{ ...line, keysOnly: true, limit: permits },
    ...{ sortBy: 'create', order: 'descend', maxCreateRevision: place.createRevision - 1 },
  });
  const look = TxnRequest.of({ compares: [isThere(place)], success: [lastAhead] });
  for (;;) {
    const { succeeded, found, revision } = await store.commit(look);
    if (!succeeded) return 'gone';
    const [next] = found;
    if (next === undefined || found.length < permits) return revision;
    if (ifAvailable) return 'taken';
    // When a lock is released, only the next in line wakes up.
    await store.changed(permits === 1 ? { key: next.key, end: NO_END } : line, revision + 1);
  }
}

/** Tells who is first in line, and then who is each time that this changes, or the value of the first; null for nobody. */
export async function* firstInLine(
  store: LineStore,
  name: Uint8Array,
): AsyncGenerator<{ readonly revision: number; readonly first: KeyValue | null }> {
  const line = lineOf(name);
  const look = TxnRequest.of({ success: [RangeRequest.of({ ...line, sortBy: 'create', order: 'ascend', limit: 1 })] });
  let told: number | null = null;
  for (;;) {
    const { found, revision } = await store.commit(look);
    const [first = null] = found;
    const current = first?.modRevision ?? 0;
    if (current !== told) yield { revision, first };
    told = current;
    await store.changed(first === null ? line : { key: first.key, end: NO_END }, revision + 1);
  }
}
