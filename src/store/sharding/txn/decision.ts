/**
 * Derives the outcome of a cross-shard transaction from the participants' votes alone. The coordinator, every
 * participant and any router that recovers the transaction therefore reach the same decision ("Parallel Commits",
 * CockroachDB, 2018). The outcome and the sub-revisions of each operation equal those that an unsharded store would
 * produce. Within a delete, sub-revisions follow the order of the shards, which for hash partitions is not key order.
 */
import { assert } from '../../../kernel/assert.ts';
import type { Outcome } from '../../../replication/state-machine.ts';
import type { StoreErrorCode } from '../../api/command_pb.ts';
import type { Compare, DeleteRequest, Operation, PutRequest } from '../../api/kv_pb.ts';
import type { LeaseRevokeRequest } from '../../api/lease_pb.ts';
import { type ReadWriteSet, readWriteSetOf, requestSpan } from '../../api/read-write-set.ts';
import { LEASES, liesBefore, owns, type Shard } from '../../api/shard.ts';
import type { Span } from '../../api/span.ts';
import { refusedOutcome } from '../../machine/outcome.ts';
import { holdsForMissingKey } from '../../machine/txn/compare.ts';
import { needsExistingKey } from '../../machine/txn/numbers.ts';
import type { Vote, Votes } from '../messages.ts';

/** The request types that can span several shards. */
export type CrossShardRequest = Operation | LeaseRevokeRequest;
type WriteRequest = PutRequest | DeleteRequest | LeaseRevokeRequest;
type Pieces = readonly [first: number, end: number];

export interface Decision {
  readonly revision: number;
  readonly outcome: Outcome;
  readonly writes: readonly ShardWrite[];
}

/** One participant's part of a put, a delete or a lease revocation. */
export interface ShardWrite {
  readonly request: WriteRequest;
  /** Number of keys that this participant changes. */
  readonly keys: number;
  /** Sub-revision (index within the commit revision) of the first key that this participant changes. */
  readonly sub: number;
  /** Sub-revision of the first key that any participant changes for this operation. */
  readonly operationSub: number;
}

/** The identity of `mergeVotes`: the vote of a shard without keys. */
export const NO_VOTE: Vote = { number: 0, compacted: -1, compares: [], counts: [], missingLeases: [], refusal: null };
const [BEFORE, OWN, AFTER] = [0, 1, 2];

/** Combines the votes of two shards into the vote that a single shard with the keys of both would have cast. */
function mergeVotes(a: Vote, b: Vote): Vote {
  if (a === NO_VOTE || b === NO_VOTE) return a === NO_VOTE ? b : a;
  return {
    number: Math.max(a.number, b.number),
    compacted: Math.max(a.compacted, b.compacted),
    compares: b.compares.map((holds, at) => holds !== false && (a.compares[at] ?? holds)),
    counts: b.counts.map((count, at) => count + (a.counts[at] ?? 0)),
    missingLeases: [...a.missingLeases, ...b.missingLeases],
    refusal: a.refusal ?? b.refusal,
  };
}

/** Returns the `Votes` to send to each participant. Input and output are in participant order. */
export function votesPerParticipant(votes: readonly Vote[]): Votes[] {
  let after = NO_VOTE;
  const withAfter = votes.toReversed().map((own) => {
    const entry = { own, after };
    after = mergeVotes(own, after);
    return entry;
  });
  let before = NO_VOTE;
  return withAfter.reverse().map(({ own, after }) => {
    const entry: Votes = [before, own, after];
    before = mergeVotes(before, own);
    return entry;
  });
}

/**
 * Computes a transaction's result on the router. It reuses the participants' `decide` by treating the router as a
 * participant that owns no keys and precedes all others.
 */
export function decideOutcome(request: CrossShardRequest, votes: readonly Vote[]): Outcome {
  return decide(request, LEASES, [NO_VOTE, NO_VOTE, votes.reduce(mergeVotes)]).outcome;
}

export function decide(request: CrossShardRequest, shard: Shard, votes: Votes): Decision {
  const dryRun = new DryRun(readWriteSetOf(request), shard, votes);
  dryRun.run(request);
  const { revision, written, results, writes } = dryRun;
  const refusal = votes.find((vote) => vote.refusal !== null)?.refusal ?? dryRun.writeRefusal ?? dryRun.readRefusal;
  if (refusal !== null) return { revision, outcome: refusedOutcome(refusal), writes: [] };
  return { revision, outcome: [revision, written, ...results], writes };
}

/**
 * Splits the key space into intervals at the start and end of every write in a transaction. Each participant's vote
 * counts its keys per interval. From those counts, anyone can compute how many keys each delete removes, even after
 * earlier writes of the same transaction. Returns no intervals if all writes are plain puts, which need no counts.
 */
export function splitAtWriteBounds({ writes }: ReadWriteSet): Span[] {
  if (writes.every((write) => write.type === 'put' && !needsExistingKey(write))) return [];
  const bounds = [...new Set(writes.map(requestSpan).flatMap(({ from, to }) => [from, to]))].sort();
  return bounds.flatMap((from, index) => {
    const to = bounds[index + 1];
    return to === undefined ? [] : [{ single: false, from, to }];
  });
}

/** Steps through a request as execution would, using the votes' key counts in place of the keys. */
class DryRun {
  readonly revision: number;
  written = 0;
  readonly results: number[] = [];
  readonly writes: ShardWrite[] = [];
  writeRefusal: StoreErrorCode | null = null;
  readRefusal: StoreErrorCode | null = null;

  private readonly votes: readonly Vote[];
  private readonly compares: readonly Compare[];
  /** Maps the start key of each interval from `splitAtWriteBounds` to the interval's index. */
  private readonly pieces: ReadonlyMap<string, number>;
  private readonly shard: Shard;
  /**
   * Number of keys in each interval after the writes simulated so far. There is one array for each of the three
   * `Votes`: earlier shards, this shard and later shards. The array for `NO_VOTE` starts empty.
   */
  private readonly liveCounts: readonly number[][];

  constructor(readWriteSet: ReadWriteSet, shard: Shard, votes: Votes) {
    this.revision = Math.max(...votes.map(({ number }) => number));
    this.votes = votes;
    this.compares = readWriteSet.compares;
    this.pieces = new Map(splitAtWriteBounds(readWriteSet).map(({ from }, at) => [from, at]));
    this.shard = shard;
    this.liveCounts = votes.map(({ counts }) => [...counts]);
  }

  run(request: CrossShardRequest): void {
    switch (request.type) {
      case 'txn': {
        const succeeded = request.compares.every((compare) => this.holds(compare));
        this.results.push(Number(succeeded));
        for (const operation of succeeded ? request.success : request.failure) this.run(operation);
        return;
      }
      case 'range':
        return this.read(request.revision);
      case 'put':
        return this.put(request);
      case 'delete':
        return this.delete(request, this.piecesIn(requestSpan(request)));
      case 'leaseRevoke':
        this.requireLease(request.id);
        return this.delete(request, [0, 1]);
      default:
        return request satisfies never;
    }
  }

  private holds(compare: Compare): boolean {
    const at = this.compares.indexOf(compare);
    const results = this.votes.flatMap(({ compares }) => compares[at] ?? []);
    return results.length === 0 ? holdsForMissingKey(compare) : !results.includes(false);
  }

  private read(revision: number): void {
    if (revision > this.revision) this.readRefusal ??= 'futureRevision';
    if (revision > 0 && this.votes.some(({ compacted }) => revision < compacted)) this.readRefusal ??= 'compacted';
  }

  private requireLease(lease: bigint): void {
    if (this.votes.some(({ missingLeases }) => missingLeases.includes(lease))) this.writeRefusal ??= 'leaseNotFound';
  }

  private put(request: PutRequest): void {
    const span = requestSpan(request);
    const [piece] = this.piecesIn(span);
    this.requireLease(request.lease);
    if (needsExistingKey(request) && !this.votes.some(({ counts }) => counts[piece] === 1))
      this.writeRefusal ??= 'keyNotFound';
    const elsewhere = liesBefore(this.shard, span.from) ? BEFORE : AFTER;
    const side = owns(this.shard, span.from) ? OWN : elsewhere;
    const counts = this.liveCounts[side];
    assert(counts !== undefined, 'a decision must have the votes before, of and after the participant');
    counts[piece] = 1;
    this.write(side, request, 1, this.written);
  }

  private delete(request: WriteRequest, [first, end]: Pieces): void {
    const before = this.written;
    for (const [side, counts] of this.liveCounts.entries()) {
      let keys = 0;
      for (let piece = first; piece < end; piece += 1) keys += counts[piece] ?? 0;
      counts.fill(0, first, end);
      this.write(side, request, keys, before);
    }
    this.results.push(this.written - before);
  }

  private write(side: number, request: WriteRequest, keys: number, operationSub: number): void {
    if (side === OWN && keys > 0) this.writes.push({ sub: this.written, operationSub, keys, request });
    this.written += keys;
  }

  private piecesIn({ from, to }: Span): Pieces {
    const { pieces } = this;
    return [pieces.get(from) ?? pieces.size, pieces.get(to) ?? pieces.size];
  }
}
