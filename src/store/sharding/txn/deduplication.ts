import { assert } from '../../../kernel/assert.ts';
import { renewed } from '../../../kernel/data/renewed.ts';
import { outcomeBytes } from '../../../replication/sessions/sessions.ts';
import type { Outcome } from '../../../replication/state-machine.ts';
import type { ShardingLimits } from '../limits.ts';
import type { Horizon, InheritedState, RequestId } from '../messages.ts';
import { combineHorizons, horizonOfRecord, INITIAL_HORIZON, isBelowHorizon, isRouterClient } from './horizon.ts';

export const CLIENTS_MAX = 100_000;

interface ClientRecord {
  usedAtMs: number;
  acknowledged: number;
  bytes: number;
  outcomes: Map<number, Outcome>;
  /** Revision of the last command that recorded a stamped request. Absent if there was none. */
  revision?: number;
}

/**
 * Remembers the outcomes of client requests, so that a retry is not executed twice. Unlike Multi-Paxos sessions, the
 * records are copied to the new group in a split, so a retry finds its record wherever its keys are now ("Implementing
 * Linearizability at Large Scale and Low Latency", Lee, Park, Kejriwal, Matsushita, Ousterhout, 2015).
 */
export class DeduplicationTable {
  /** Records by client, least recently used first. */
  clients: Map<string, ClientRecord> = new Map();
  /**
   * Estimated size of all recorded results. It is bounded because a split or a snapshot sends them in a single message.
   */
  bytes = 0;
  /**
   * Bound on the requests whose records have expired. Absent until a stamped request arrives, so that below format 12
   * the state matches that of version 0.10.
   */
  declare horizon?: Horizon;

  onRequest({ stamp }: RequestId): void {
    if (stamp !== undefined) this.horizon ??= INITIAL_HORIZON;
  }

  /**
   * Looks up a request's recorded outcome. Returns null only if the request has not been executed in this group, or its
   * record expired before format 12.
   */
  find(requestId: RequestId): Outcome | 'acknowledged' | 'belowHorizon' | null {
    const record = this.clients.get(requestId.client);
    const outcome = record?.outcomes.get(requestId.sequence);
    if (outcome !== undefined) return outcome;
    if (record !== undefined && requestId.sequence <= record.acknowledged) return 'acknowledged';
    return this.horizon !== undefined && isBelowHorizon(requestId, this.horizon) ? 'belowHorizon' : null;
  }

  /**
   * When the table is full, new clients must wait: evicting a client early could execute its retry twice. Routers are
   * exempt because there are few of them.
   */
  hasCapacityFor({ client }: RequestId): boolean {
    return this.clients.size < CLIENTS_MAX || this.clients.has(client) || isRouterClient(client);
  }

  expire(timeMs: number, { deduplicationTtlMs }: ShardingLimits): void {
    for (const [client, { usedAtMs, bytes, acknowledged, outcomes, revision }] of this.clients) {
      if (timeMs - usedAtMs < deduplicationTtlMs) return;
      this.clients.delete(client);
      this.bytes -= bytes;
      if (this.horizon === undefined) continue;
      const lastSequence = outcomes.keys().reduce((a, b) => Math.max(a, b), acknowledged);
      this.horizon = combineHorizons(this.horizon, horizonOfRecord(client, lastSequence, revision));
    }
  }

  /** @param revision  revision of the command that records the outcome */
  add(requestId: RequestId, outcome: Outcome, revision: number, timeMs: number, limits: ShardingLimits): void {
    const { client, sequence, acknowledged, stamp } = requestId;
    const record = this.touch(client, timeMs);
    if (stamp !== undefined) record.revision = revision;
    record.acknowledged = Math.max(record.acknowledged, acknowledged);
    this.evict(record, record.bytes);
    this.addOutcome(record, sequence, outcome);
    while (this.bytes > limits.deduplicationBytesMax) {
      const largest = this.clients.values().reduce((a, b) => (b.bytes > a.bytes ? b : a));
      this.evict(largest, largest.bytes / 2);
    }
  }

  inherit({ receipts, horizon }: Pick<InheritedState, 'receipts' | 'horizon'>, timeMs: number): void {
    if (horizon !== undefined) this.horizon = horizon;
    for (const [client, { acknowledged, outcomes, revision }] of receipts) {
      const record = this.touch(client, timeMs);
      record.acknowledged = acknowledged;
      if (revision !== undefined) record.revision = revision;
      for (const [sequence, outcome] of outcomes) this.addOutcome(record, sequence, outcome);
    }
  }

  private addOutcome(record: ClientRecord, sequence: number, outcome: Outcome): void {
    if (record.outcomes.has(sequence)) return;
    record.outcomes = renewed(record.outcomes, sequence).set(sequence, outcome);
    this.addBytes(record, outcomeBytes(outcome));
  }

  /**
   * Removes the results that the client has acknowledged, then the oldest ones until the client's record fits in
   * `bytesMax`. An evicted result is treated as acknowledged, so a retry of that request is neither answered nor
   * executed.
   */
  private evict(record: ClientRecord, bytesMax: number): void {
    for (const [oldest, outcome] of record.outcomes) {
      if (oldest > record.acknowledged && record.bytes <= bytesMax) return;
      record.acknowledged = Math.max(record.acknowledged, oldest);
      record.outcomes.delete(oldest);
      this.addBytes(record, -outcomeBytes(outcome));
    }
  }

  private addBytes(record: ClientRecord, bytes: number): void {
    record.bytes += bytes;
    this.bytes += bytes;
    assert(record.bytes >= 0, () => `the size of a client's outcomes must not be negative (got ${record.bytes})`);
  }

  private touch(client: string, timeMs: number): ClientRecord {
    const known = this.clients.get(client);
    if (known?.usedAtMs === timeMs) return known;
    this.clients.delete(client);
    const record = { acknowledged: 0, bytes: 0, outcomes: new Map(), ...known, usedAtMs: timeMs };
    this.clients.set(client, record);
    return record;
  }
}
