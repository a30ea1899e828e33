import { equal, print } from '../../src/exports/kernel.ts';
import { toByteString } from '../../src/store/api/byte-string.ts';
import type { KeyValue } from '../../src/store/api/kv_pb.ts';
import { includes, spanOf } from '../../src/store/api/span.ts';
import type { Event, WatchCreate } from '../../src/store/api/watch_pb.ts';
import type { Change } from '../../src/store/machine/txn/transaction.ts';

/** One watch response, as a client received it. */
export interface Heard {
  /** First revision that the response covers. The client already has all earlier revisions. */
  readonly from: number;
  readonly through: number;
  readonly events: readonly Event[];
  /** The responding member's compaction revision. */
  readonly compacted: number;
}

/** The reference history: every committed write, and the value that it replaced. */
export class Truth {
  readonly #revisions = new Map<number, readonly Change[]>();
  readonly #latest = new Map<string, KeyValue>();
  /** The value that each change replaced, by revision and key. */
  readonly #before = new Map<string, KeyValue>();

  /**
   * Records changes that a replica executed. Duplicates are expected, from other replicas and from replays after a
   * crash.
   */
  note(changes: readonly Change[]): void {
    const revision = changes[0]?.kv.modRevision;
    if (revision === undefined) return;
    const known = this.#revisions.get(revision);
    if (known !== undefined && !equal(known, changes)) throw new Error(`replicas differ at revision ${revision}`);
    if (known !== undefined) return;
    this.#revisions.set(revision, changes);
    for (const { type, kv } of changes) {
      const key = toByteString(kv.key);
      const before = this.#latest.get(key);
      if (before !== undefined) this.#before.set(`${revision}/${key}`, before);
      if (type === 'put') this.#latest.set(key, kv);
      else this.#latest.delete(key);
    }
  }

  before({ key, modRevision }: KeyValue): KeyValue | null {
    return this.#before.get(`${modRevision}/${toByteString(key)}`) ?? null;
  }

  /** Returns the changes that a watch should see from revision `from` through `through`, inclusive. */
  matching(request: WatchCreate, from: number, through: number): Change[] {
    const found: Change[] = [];
    for (let revision = from; revision <= through; revision += 1) {
      found.push(...(this.#revisions.get(revision) ?? []).filter((change) => isWatched(request, change)));
    }
    return found;
  }
}

function isWatched(request: WatchCreate, { type, kv }: Pick<Event, 'type' | 'kv'>): boolean {
  if (kv === null || !includes(spanOf(request), toByteString(kv.key))) return false;
  return !request.filters.includes(type === 'put' ? 'noPut' : 'noDelete');
}

type Guarantee = (heard: readonly Heard[], request: WatchCreate, truth: Truth) => boolean;

const eventsOf = (heard: readonly Heard[]): readonly Event[] => heard.flatMap(({ events }) => events);
const revisionOf = ({ kv }: Event): number => kv?.modRevision ?? 0;
const revisionsOf = (heard: readonly Heard[]): number[] => eventsOf(heard).map(revisionOf);
const everyPair = <X>(list: readonly X[], holds: (a: X, b: X) => boolean): boolean =>
  list.every((b, at) => at === 0 || holds(list[at - 1] as X, b));

/**
 * The watch guarantees that etcd's own tests check. Each applies to all responses that one client received, from any
 * member.
 */
const GUARANTEES: Readonly<Record<string, Guarantee>> = {
  filter: (heard, request) => eventsOf(heard).every((event) => isWatched(request, event)),
  ordered: (heard) => everyPair(revisionsOf(heard), (a, b) => a <= b),
  unique: (heard) => {
    const names = eventsOf(heard).map(
      (event) => `${revisionOf(event)}/${toByteString(event.kv?.key ?? new Uint8Array())}`,
    );
    return new Set(names).size === names.length;
  },
  atomic: (heard) =>
    everyPair(
      heard.filter(({ events }) => events.length > 0).map(({ events }) => events.map(revisionOf)),
      (a, b) => a.at(-1) !== b[0],
    ),
  reliable: (heard, request, truth) =>
    heard.every(({ from, through, events }) =>
      equal(
        events.map(({ type, kv }) => ({ type, kv })),
        truth.matching(request, from, through),
      ),
    ),
  resumable: (heard, request, truth) =>
    heard.every(({ from, through, events: [first] }) =>
      equal(first?.kv, truth.matching(request, from, through)[0]?.kv),
    ),
  bookmarkable: (heard) =>
    everyPair(heard, (a, b) => a.through <= b.through && b.events.every((event) => revisionOf(event) > a.through)),
  isCreate: (heard, _, truth) =>
    eventsOf(heard).every(
      ({ type, kv }) =>
        kv !== null && (type === 'delete' || (kv.createRevision === kv.modRevision) === !truth.before(kv)),
    ),
  previous: (heard, _, truth) =>
    heard.every(({ events, compacted }) =>
      events.every(({ kv, previous }) => {
        if (kv === null) return false;
        return equal(previous, truth.before(kv)) || (previous === null && kv.modRevision - 1 < compacted);
      }),
    ),
};

/** Returns which guarantee a client's responses violate, and where, or null if they violate none. */
export function judgeWatch(heard: readonly Heard[], request: WatchCreate, truth: Truth): string | null {
  for (const [name, holds] of Object.entries(GUARANTEES)) {
    if (holds(heard, request, truth)) continue;
    const at = heard.findIndex((_, index) => !holds(heard.slice(0, index + 1), request, truth));
    return `${name}: ${print(heard.slice(Math.max(0, at - 1), at + 1))}`;
  }
  return null;
}
