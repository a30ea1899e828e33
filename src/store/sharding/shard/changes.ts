/**
 * The group's side of sharded watches: reads changes from history, and holds long polls. See `watch/watches.ts` for the
 * protocol.
 */

import type { Address } from '../../../kernel/address.ts';
import { equal } from '../../../kernel/data/equal.ts';
import { shouldEndRemotePage } from '../../../kernel/disk-waits.ts';
import { Part } from '../../../kernel/process.ts';
import type { PaxosMessage } from '../../../replication/messages.ts';
import { EARLY, refusalOfQuery } from '../../../replication/role.ts';
import { toByteString } from '../../api/byte-string.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { overlap, type Span } from '../../api/span.ts';
import type { ScannedRow } from '../../machine/mvcc/history-index.ts';
import { rowKey, rowPosition } from '../../machine/mvcc/row.ts';
import { readIndexInOperation } from '../../machine/mvcc/row-value.ts';
import type { Versions } from '../../machine/mvcc/versions.ts';
import { readPrevious } from '../../machine/watch/watches.ts';
import type { ChangesPage, ChangesQuery, OrderedEvent, QueryReplies } from '../messages.ts';
import { locksConflict } from '../txn/read-write-set.ts';
import { covers } from '../watch/cover.ts';
import type { GroupMachine } from './machine.ts';

/**
 * While the group writes only keys that a long poll does not watch, the poll gets a progress reply at most this often.
 */
const PROGRESS_INTERVAL_MS = 200;
/** Time after which a held long poll is dropped. A router that is still polling has resent it by then. */
const POLL_TIMEOUT_MS = 10_000;

/**
 * Finds the lowest revision at which a prepared transaction may still write the queried keys. For a live watch feed
 * (`until` is null), transactions that have outlasted the recovery timeout are skipped, and their keys are returned as
 * `stuck`. That happens, for example, when another participant has no quorum.
 */
export function findPendingWrites(
  { participant, state, shardingLimits }: GroupMachine,
  { spans, until }: ChangesQuery,
): { readonly lowest: number; readonly stuck: Span[] } {
  const stuck: Span[] = [];
  const watched = spans.map((span) => ({ span, isExclusive: false }));
  for (const { locks, vote, sinceMs } of participant.prepared.values()) {
    if (!locksConflict(watched, locks)) continue;
    const hasOutlastedReview = state.reviewAtMs > sinceMs + shardingLimits.recoveryTimeoutMs;
    if (until !== null || !hasOutlastedReview) return { lowest: vote.number, stuck };
    for (const { span, isExclusive } of locks)
      if (isExclusive && spans.some((one) => overlap(one, span))) stuck.push(span);
  }
  return { lowest: Number.POSITIVE_INFINITY, stuck };
}

export function readChanges(machine: GroupMachine, query: ChangesQuery): ChangesPage {
  const { versions, compaction, state } = machine;
  const { from, revision, until } = query;
  const { lowest, stuck } = findPendingWrites(machine, query);
  const end = rowKey(1 + (until ?? Math.min(Math.max(state.revision, revision), lowest - 1)), 0);
  const events: OrderedEvent[] = [];
  const compacted = Math.max(compaction.revision, state.historyFloor ?? -1);
  const page = { events, to: from, isLast: true, stuck, compacted, edition: state.authRevision };
  if (end <= from || rowPosition(from).revision < compacted) return page;
  const { pageRowsMax, historyPageBytesMax } = machine.shardingLimits;
  let [rows, readBytes, foundBytes] = [0, 0, 0];
  for (const [at, row, kv] of rowsFor(query, end, versions)) {
    const isFull = rows === pageRowsMax || readBytes >= historyPageBytesMax || foundBytes >= query.bytesMax;
    if (isFull || shouldEndRemotePage(rows)) return { ...page, to: at, isLast: false };
    rows += 1;
    readBytes += row.length;
    if (kv === null) continue;
    const previous = query.previous ? readPrevious(kv, versions, compaction) : null;
    const indexInOperation = kv.version === 0 ? readIndexInOperation(row) : 0;
    events.push({ sub: rowPosition(at).sub, ...(indexInOperation > 0 && { indexInOperation }), kv, previous });
    foundBytes += row.length + (previous?.value.length ?? 0);
  }
  return { ...page, to: end };
}

/**
 * Yields the rows for a changes query. A watch that catches up reads one span of the history. A live feed follows the
 * end of the history, for many spans.
 */
function* rowsFor({ spans, from, until }: ChangesQuery, end: string, versions: Versions): Iterable<ScannedRow> {
  const [span, other] = spans;
  if (until !== null && span !== undefined && other === undefined) return yield* versions.rowsIn(span, from, end);
  for (const [at, row] of versions.newestRows(from, end, (key) => covers(spans, key))) {
    const kv = KeyValue.decode(row);
    yield [at, row, covers(spans, toByteString(kv.key)) ? kv : null];
  }
}

interface HeldPoll {
  readonly id: number;
  readonly query: ChangesQuery;
  readonly sinceMs: number;
  /** Position in the history (a storage row key) up to which this poll has searched without finding an event. */
  cursor: string;
  renewedAtMs: number;
}

/**
 * Holds one long poll per node until there is something to report. Any replica can serve a poll, because it reports
 * only what it has executed. Polls therefore need no leader lease and no timer, and the group can stay quiescent.
 */
export class LongPolls extends Part<PaxosMessage> {
  readonly held: Map<Address, HeldPoll> = new Map();
  /** The chosen slot at which the held polls were last checked. */
  slot = 0;

  onPoll(client: Address, id: number, query: ChangesQuery, machine: GroupMachine): void {
    const held = this.held.get(client);
    if (held !== undefined && held.id > id) return;
    const poll = held?.id === id ? held : { id, query, sinceMs: this.now(), cursor: query.from, renewedAtMs: 0 };
    poll.renewedAtMs = this.now();
    this.held.set(client, poll);
    this.tryAnswer(client, poll, machine);
  }

  onExecuted(slot: number, machine: GroupMachine): void {
    if (slot === this.slot) return;
    this.slot = slot;
    for (const [client, poll] of this.held) {
      if (this.now() - poll.renewedAtMs > POLL_TIMEOUT_MS) this.held.delete(client);
      else this.tryAnswer(client, poll, machine);
    }
  }

  /** Rejects all held long polls, so that their routers poll another replica at their next tick. */
  refuseHeld(): void {
    for (const [client, { id }] of this.held) this.send(client, refusalOfQuery(id), EARLY);
    this.held.clear();
  }

  private tryAnswer(client: Address, poll: HeldPoll, machine: GroupMachine): void {
    const reply = this.buildReply(poll, machine);
    if (reply === null) return;
    this.held.delete(client);
    this.send(client, { type: 'readReply', id: poll.id, reply }, EARLY);
  }

  private buildReply(poll: HeldPoll, machine: GroupMachine): QueryReplies['changes'] | null {
    const { query } = poll;
    const { shard, state } = machine;
    const { revision } = rowPosition(query.from);
    if (shard.epoch !== query.epoch) return shard.epoch > query.epoch ? 'outdated' : null;
    const page = readChanges(machine, { ...query, from: poll.cursor });
    if (revision < page.compacted) return page;
    const stuck = query.poll?.stuck ?? [];
    // This replica has nothing newer than the poll's starting point, so it may be lagging and its locks may be
    // outdated. It replies if fewer keys are locked by stalled transactions than the poll lists, but does not report
    // additional ones.
    if (page.to === query.from) return page.stuck.length < stuck.length ? page : null;
    poll.cursor = page.to;
    const isProgressDue = this.now() - poll.sinceMs >= PROGRESS_INTERVAL_MS || revision < state.compacted;
    return page.events.length > 0 || !page.isLast || !equal(page.stuck, stuck) || isProgressDue ? page : null;
  }
}
