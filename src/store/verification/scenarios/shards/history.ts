import { equal } from '../../../../kernel/data/equal.ts';
import { print } from '../../../../kernel/data/print.ts';
import { toByteString } from '../../../api/byte-string.ts';
import type { StoreRequest, StoreResponse } from '../../../api/command_pb.ts';
import type { KeyValue } from '../../../api/kv_pb.ts';
import type { StoreResult } from '../../../machine/outcome.ts';
import { isLeaseQuery, isStaleRead } from '../../../machine/validate.ts';
import { leasesOf } from '../../../sharding/txn/read-write-set.ts';
import { type Content, StoreSpecification } from './specification.ts';

/**
 * A request and its response. An unanswered request has a null response and an infinite `completeAt`: it may take
 * effect at any later time, or never.
 */
export interface Exchange {
  readonly request: StoreRequest;
  readonly invokeAt: number;
  readonly completeAt: number;
  readonly response: StoreResult | null;
  /** Set on the revoke request that stands for a lease's expiry; see `leaseExpiries`. */
  readonly isExpiry?: true;
}

/** The rows written at one revision, by key, and the time at which the first of them was reported. */
export interface Revision {
  readonly atMs: number;
  readonly rows: Map<string, KeyValue>;
}

const NOTHING: Content = new Map();

/**
 * Checks a history for strict serializability. Finding a serial order is NP-complete (Papadimitriou, 1979), but the
 * store's revisions propose an order, so it is enough to verify that order:
 *
 * 1. Every response matches a sequential store at the response's revision, and revisions respect real-time order.
 * 2. Every revision was created by exactly one request, and no request created two revisions. Only expiries of leases
 *    may share a revision.
 *
 * The rows that replicas report place the unanswered requests in the order. Those rows are not trusted: by rule 2, each
 * must result from applying a request to the previous revision.
 */
export class History {
  readonly #exchanges: readonly Exchange[];
  readonly #written: ReadonlyMap<number, Revision>;
  /** The store's content at each revision, oldest first. */
  readonly #contents: (readonly [revision: number, content: Content])[] = [];
  /** Completed exchanges in order of completion, each with the highest revision returned up to that point. */
  readonly #completed: (readonly [exchange: Exchange, highest: number])[] = [];
  readonly #compactions: readonly Exchange[];
  /** For each request, the revision that the checker currently assumes it created. */
  readonly #assignedRevisions = new Map<Exchange, number>();

  constructor(exchanges: readonly Exchange[], written: ReadonlyMap<number, Revision>) {
    this.#exchanges = exchanges.filter(
      ({ request, response }) => !isLeaseQuery(request) && codeOf(response) !== 'noSpace',
    );
    this.#written = written;
    this.#compactions = this.#exchanges.filter(
      ({ request, response }) => request.type === 'compact' && codeOf(response) === null,
    );
    const answered = this.#exchanges.filter(({ response }) => response !== null);
    for (const exchange of answered.sort((a, b) => a.completeAt - b.completeAt || a.invokeAt - b.invokeAt))
      this.#completed.push([exchange, Math.max(this.#completed.at(-1)?.[1] ?? 1, revisionOf(exchange) ?? 0)]);
    for (const [revision, { rows }] of [...written].sort(([a], [b]) => a - b)) {
      const all = new Map([...this.contentAt(revision), ...rows]);
      this.#contents.push([revision, new Map([...all].filter(([, { version }]) => version > 0))]);
    }
  }

  contentAt(revision: number): Content {
    return lastWhere(this.#contents, ([at]) => at <= revision)?.[1] ?? NOTHING;
  }

  /** Returns null if the history is strictly serializable, and otherwise a description of the violation. */
  check(): string | null {
    const made = new Set<number>();
    for (const exchange of this.#exchanges) {
      if (
        exchange.response === null ||
        this.#candidateRevisions(exchange).some((place) => this.#isValidRead(exchange, place))
      )
        continue;
      const revision = revisionOf(exchange) ?? 0;
      if (!this.#isValidWrite(exchange, revision)) return this.#describeMismatch(exchange);
      if (made.has(revision))
        return `${describe(exchange.request)} and another request both created revision ${revision}`;
      made.add(revision);
    }
    const [orphan] =
      this.#contents.find(
        ([revision]) =>
          !made.has(revision) && !this.#isJointExpiry(revision) && !this.#assignRequest(revision, new Set()),
      ) ?? [];
    if (orphan === undefined) return null;
    return `${this.#describeRows(orphan)}, but no request accounts for it: a request was executed twice, partially, or despite being rejected`;
  }

  /** Whether the revision deletes exactly the keys of several leases, all of which were due to expire. */
  #isJointExpiry(revision: number): boolean {
    const written = this.#written.get(revision);
    if (written === undefined) return false;
    const before = this.contentAt(revision - 1);
    const leases = new Set(Array.from(written.rows.keys(), (key) => before.get(key)?.lease ?? 0n));
    const leased = [...before].filter(([, { lease }]) => leases.has(lease));
    const isDue = (lease: bigint) =>
      this.#exchanges.some(
        (exchange) =>
          exchange.isExpiry &&
          exchange.request.type === 'leaseRevoke' &&
          exchange.request.id === lease &&
          exchange.invokeAt <= written.atMs &&
          revision > this.#minRevision(exchange),
      );
    return leases.size > 1 && [...leases].every(isDue) && leased.every(([key]) => written.rows.get(key)?.version === 0);
  }

  /**
   * Finds a request that created the revision. Different requests, such as two deletes, can write the same rows, so
   * this is bipartite matching with augmenting paths (Kuhn, 1955).
   */
  #assignRequest(revision: number, tried: Set<Exchange>): boolean {
    for (const exchange of this.#exchanges) {
      const isCandidate = exchange.response === null || revisionOf(exchange) === revision;
      if (!isCandidate || tried.has(exchange) || !this.#isValidWrite(exchange, revision)) continue;
      tried.add(exchange);
      const other = this.#assignedRevisions.get(exchange);
      if (other !== undefined && !this.#assignRequest(other, tried)) continue;
      this.#assignedRevisions.set(exchange, revision);
      return true;
    }
    return false;
  }

  /**
   * Returns the revisions at which a request may have read the store. An error response carries no revision, so every
   * revision that may have been current while the request was in flight qualifies.
   */
  #candidateRevisions(exchange: Exchange): number[] {
    const [floor, revision] = [this.#minRevision(exchange), revisionOf(exchange)];
    if (revision !== null) return revision < floor ? [] : [revision];
    const later = this.#exchanges.filter((other) => other.invokeAt > exchange.completeAt && !mayBeStale(other));
    const ceiling = Math.min(...later.flatMap((other) => revisionOf(other) ?? []));
    return [floor, ...this.#written.keys().filter((at) => floor < at && at <= ceiling), ceiling];
  }

  /** Returns the highest revision returned to any client before the request began, or 1 for a stale read. */
  #minRevision(exchange: Exchange): number {
    if (mayBeStale(exchange)) return 1;
    return lastWhere(this.#completed, ([other]) => precedes(other, exchange))?.[1] ?? 1;
  }

  #isValidRead(exchange: Exchange, revision: number): boolean {
    const store = this.#storeFor(exchange, revision);
    return this.#matchesResponse(exchange, store.execute(exchange.request)) && store.writes.length === 0;
  }

  #isValidWrite(exchange: Exchange, revision: number): boolean {
    const written = this.#written.get(revision);
    if (written === undefined || written.atMs < exchange.invokeAt) return false;
    const store = this.#storeFor(exchange, revision - 1);
    const content = this.contentAt(revision);
    return (
      this.#matchesResponse(exchange, store.execute(exchange.request)) &&
      store.writes.length === written.rows.size &&
      store.writes.every(({ key }) => written.rows.has(key) && equal(store.latest.get(key), content.get(key))) &&
      revision > this.#minRevision(exchange)
    );
  }

  #matchesResponse(exchange: Exchange, expected: StoreResponse): boolean {
    const { response } = exchange;
    if (response?.type === 'answerGone') return this.#compactedFor(exchange, true) >= response.revision;
    return response === null || equal(response, expected);
  }

  /**
   * Returns the sequential reference model of the store at a revision, to check one response against. Lease grants and
   * compactions create no revisions, so which leases exist and what is compacted is inferred from that response.
   * `checkLeases` verifies the leases separately.
   */
  #storeFor(exchange: Exchange, revision: number): StoreSpecification {
    const { request, response } = exchange;
    const store = new StoreSpecification(revision, (at) => this.contentAt(at));
    if ('revision' in request && request.revision > 0)
      store.compacted = this.#compactedFor(exchange, codeOf(response) === 'compacted');
    if (request.type !== 'leaseGrant' && codeOf(response) !== 'leaseNotFound')
      for (const lease of leasesOf(request)) store.leases.add(lease);
    return store;
  }

  /**
   * Returns a bound on the store's compaction revision when a request executed. With `isAtMost`, it is the upper bound,
   * which includes concurrent compactions. Otherwise it is the lower bound, from compactions that completed before the
   * request began.
   */
  #compactedFor(exchange: Exchange, isAtMost: boolean): number {
    const counts = (other: Exchange) =>
      other !== exchange && (isAtMost ? !precedes(exchange, other) : precedes(other, exchange));
    return Math.max(
      -1,
      ...this.#compactions.filter(counts).map(({ request }) => (request.type === 'compact' ? request.revision : -1)),
    );
  }

  #describeMismatch(exchange: Exchange): string {
    const { request, response, invokeAt, completeAt } = exchange;
    const floor = this.#minRevision(exchange);
    const revision = revisionOf(exchange) ?? floor;
    const writer = this.#storeFor(exchange, revision - 1);
    const written = writer.execute(request);
    const expected =
      writer.writes.length > 0 || written.type === 'refused'
        ? written
        : this.#storeFor(exchange, revision).execute(request);
    return [
      `at ${invokeAt.toFixed(1)} ms, when revision ${floor} was known, a client invoked ${describe(request)}`,
      `at ${completeAt.toFixed(1)} ms the store returned ${describe(response)}`,
      `a sequential store would have returned ${describe(expected)}`,
      this.#describeRows(revision),
    ].join('\n  ');
  }

  #describeRows(revision: number): string {
    return `revision ${revision} wrote ${describe([...(this.#written.get(revision)?.rows.values() ?? [])])}`;
  }
}

/** Binary search for the last item that passes the test. All passing items must precede all failing items. */
function lastWhere<T>(items: readonly T[], passes: (item: T) => boolean): T | undefined {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    const item = items[middle];
    if (item !== undefined && passes(item)) low = middle + 1;
    else high = middle;
  }
  return items[low - 1];
}

/**
 * Real-time order. Equal times count as ordered, because a client sends its next request the instant a response
 * arrives.
 */
function precedes(one: Exchange, other: Exchange): boolean {
  return one.completeAt <= other.invokeAt && one.invokeAt < other.invokeAt;
}

function mayBeStale({ request }: Exchange): boolean {
  return isStaleRead(request);
}

function revisionOf({ response }: Exchange): number | null {
  return response === null || response.type === 'refused' ? null : response.revision;
}

export function codeOf(response: StoreResult | null): string | null {
  return response?.type === 'refused' ? response.code : null;
}

/** Formats a value for a counterexample, with bytes as text and without unset fields. */
function describe(value: unknown): string {
  if (value instanceof Uint8Array) return JSON.stringify(toByteString(value));
  if (Array.isArray(value)) return `[${value.map(describe).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return print(value);
  const fields = Object.entries(value).filter(([, field]) => field && field.length !== 0);
  return `{${fields.map(([name, field]) => `${name}: ${describe(field)}`).join(', ')}}`;
}
