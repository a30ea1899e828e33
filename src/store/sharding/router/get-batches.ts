/**
 * Sends the gets that share a read revision and a shard as one query. The shard's side is `shard/gets.ts`.
 *
 * One reply of the sequencer resumes many reads, and their batches leave in that same step, so no get waits for others.
 * Each get has been authorized by then, and remains a task that can end at any time. A batch is one call of `GroupLinks`,
 * which times and resends it like any query.
 *
 * A get that a batch does not answer falls back to a `read` query of its own, at the same revision. It does so:
 *
 * - at once, if it is alone, or if the group's leader has not announced that it accepts batches;
 * - at once, while large values arrive slowly from the group. Their gets would wait in the link's queue twice;
 * - if the shard leaves out its key, which is locked, large or damaged, or because it has waited for the disk;
 * - if the batch reaches a follower that cannot answer it, which replies with null;
 * - if the batch is due to be resent to a node that accepts no batches;
 * - if the reply is malformed.
 *
 * A node announces batches in its replies to reads. The announcement lapses when the node disconnects or replies without
 * it, because the node may have gone back to 0.8. If the router has missed that, as it can behind a relay, 0.8 answers the
 * batch with a refusal, which counts as a malformed reply.
 */
import { type Address, type NodeId, nodeOf } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import { renewed } from '../../../kernel/data/renewed.ts';
import type { ReadReply } from '../../../replication/messages.ts';
import { KeyValue, type RangeResponse } from '../../api/kv_pb.ts';
import type { GroupId, Shard } from '../../api/shard.ts';
import { WireError } from '../../api/wire.ts';
import { isReply } from '../formats/replies.ts';
import type { ReadFailure } from '../messages.ts';
import type { Router } from './router.ts';
import type { Get } from './task.ts';

const BATCH_KEYS_MAX = 64;
/** Limit on the total size of a batch's keys. */
const BATCH_BYTES_MAX = 8 << 10;
/**
 * Maximum size of a row in a batch. A larger row gets a separate query, because the rest of the batch would wait for
 * its transfer.
 */
const ROW_BYTES_MAX = 16 << 10;

interface UnsentBatch {
  readonly shard: Shard;
  readonly revision: number;
  /** The id of the effect for each key. */
  readonly effects: number[];
  readonly keys: Uint8Array[];
  bytes: number;
}

export class GetBatches {
  /** The nodes that have announced support for batched gets. */
  readonly accepting: Set<NodeId> = new Set();
  /** The batch being collected for each group. The map is empty between events. */
  unsent: Map<GroupId, UnsentBatch> = new Map();
  /** The effects of each batch in flight, by the id of its call. Some may have been cancelled. */
  sent: Map<number, readonly number[]> = new Map();

  add(effectId: number, { shard, revision, key }: Get, router: Router): void {
    const batch = this.unsent.get(shard.group);
    if (batch === undefined || batch.keys.length === BATCH_KEYS_MAX || batch.bytes + key.length > BATCH_BYTES_MAX) {
      if (batch !== undefined) this.send(batch, router);
      this.unsent.set(shard.group, { shard, revision, effects: [effectId], keys: [key], bytes: key.length });
      return;
    }
    assert(batch.revision === revision, 'a batch of gets must be sent before the next read revision arrives');
    batch.effects.push(effectId);
    batch.keys.push(key);
    batch.bytes += key.length;
  }

  /** Must be called once a read revision has been given to all tasks that waited for it. */
  flush(router: Router): void {
    if (this.unsent.size === 0) return;
    for (const batch of this.unsent.values()) this.send(batch, router);
    this.unsent = new Map();
  }

  private send({ shard: { group, epoch }, revision, effects, keys }: UnsentBatch, router: Router): void {
    if (keys.length === 1 || router.links.hasSlowReads(group)) {
      for (const effect of effects) router.settle(effect, null);
      return;
    }
    const bytesMax = Math.min(ROW_BYTES_MAX, router.responseBytesMax);
    const query = { type: 'gets', epoch, revision, keys, bytesMax } as const;
    router.lastId += 1;
    this.sent.set(router.lastId, effects);
    router.links.begin(router.lastId, { type: 'question', group, query, isStale: false }, router);
  }

  /** Whether a call is a batch that must not be sent to this node. */
  isUnsupported(callId: number, node: NodeId): boolean {
    return this.sent.has(callId) && !this.accepting.has(node);
  }

  /** Records whether the sender supports batched gets, as its reply to a `read` or `gets` query announces. */
  noteAnnouncement(from: Address, { acceptsBatches }: ReadReply): void {
    if (acceptsBatches === true) this.accepting.add(nodeOf(from));
    else this.accepting.delete(nodeOf(from));
  }

  onDisconnected(node: NodeId): void {
    this.accepting.delete(node);
  }

  onReply(callId: number, from: Address, reply: unknown, router: Router): void {
    // A follower's refusal must not reach `GroupLinks`, which would mistake its sender for the leader.
    if (!isReply('gets', reply)) return this.settleAll(callId, null, router);
    const isMeasured = router.links.onReply(callId, from, reply, router) > 0;
    if (typeof reply === 'string') return this.settleAll(callId, reply, router);
    const effects = this.take(callId, router);
    const hasLongRows = reply.includes('long');
    for (const [index, effect] of effects.entries()) {
      const entry = reply.length === effects.length ? (reply[index] ?? null) : null;
      const row = entry === 'long' ? null : entry;
      // The send window would take this get's reply as proof that the large rows ahead of it no longer load the link.
      if (hasLongRows && row !== null) router.backlog.releaseUnmeasured(effect, router);
      if (isMeasured && row !== null) router.backlog.countReply(effect, row.length, router);
      router.settle(effect, row);
    }
  }

  /** Completes all gets of a batch with a failure, or with null, which makes each get send its own query. */
  settleAll(callId: number, result: ReadFailure | null, router: Router): void {
    for (const effect of this.take(callId, router)) router.settle(effect, result);
  }

  /** Cancels the batches for which no get is waiting any more. */
  onTick(router: Router): void {
    this.sent = renewed(this.sent);
    for (const [callId, effects] of this.sent)
      if (!effects.some((effect) => router.scheduler.waiters.has(effect))) this.take(callId, router);
  }

  /** Removes a batch's pending call, and returns the effect ids of its gets. */
  private take(callId: number, router: Router): readonly number[] {
    const effects = this.sent.get(callId);
    assert(effects !== undefined, 'a batch of gets must end only once');
    this.sent.delete(callId);
    router.links.calls.delete(callId);
    return effects;
  }
}

/** Builds the response to a get from its part of a batch's reply. Returns null if the row is malformed. */
export function responseFromRow(row: Uint8Array, revision: number): RangeResponse | null {
  try {
    const kvs = row.length === 0 ? [] : [KeyValue.decode(row)];
    return { type: 'range', revision, kvs, more: false, count: kvs.length };
  } catch (error) {
    if (error instanceof WireError) return null;
    throw error;
  }
}
