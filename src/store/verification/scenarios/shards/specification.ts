import { fromByteString, toByteString } from '../../../api/byte-string.ts';
import type { IncrementRequest, StoreErrorCode, StoreRequest, StoreResponse } from '../../../api/command_pb.ts';
import type {
  Compare,
  KeyValue,
  Operation,
  OperationResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
} from '../../../api/kv_pb.ts';
import type { LeaseGrantRequest, LeaseRevokeRequest } from '../../../api/lease_pb.ts';
import { refuse } from '../../../api/refusal.ts';
import type { KeyRange } from '../../../api/span.ts';
import { put, remove, txn } from '../../../machine/requests.ts';
import { isLeaseQuery } from '../../../machine/validate.ts';

export type Content = ReadonlyMap<string, KeyValue>;

/**
 * A sequential reference model of the store, written for clarity: it keeps a full copy of the content for every
 * revision. Tests compare the real state machine and the simulated sharded store against it.
 */
export class StoreSpecification {
  revision: number;
  /** The content at each revision that this instance created. */
  private readonly contents: Map<number, Content> = new Map();
  private readonly past: (revision: number) => Content;
  /** Every write in revision order, and whether it was a delete. */
  readonly writes: { readonly key: string; readonly revision: number; readonly deletes: boolean }[] = [];
  compacted = -1;
  readonly leases: Set<bigint> = new Set();

  /**
   * Creates an empty store by default. To start at a later `revision`, also pass `past`, a function that returns the
   * store's content at that revision or any earlier one.
   */
  constructor(revision = 1, past: (revision: number) => Content = () => new Map()) {
    this.revision = revision;
    this.past = past;
  }

  get latest(): Content {
    return this.contentAt(this.revision);
  }

  private contentAt(revision: number): Content {
    return this.contents.get(revision) ?? this.past(revision);
  }

  execute(request: StoreRequest): StoreResponse {
    if (request.type === 'setAlarm' || request.type === 'auth')
      throw new Error(
        `the store's reference model cannot execute a request of type '${request.type}': it supports only key and lease requests`,
      );
    const invalid = validateRequest(request);
    if (invalid !== null) return refuse(invalid);
    if (request.type === 'compact') return this.compact(request.revision);
    if (request.type === 'increment') return this.increment(request);
    if (request.type === 'leaseGrant') return this.grant(request);
    if (request.type === 'leaseRevoke') return this.revoke(request);
    if (isLeaseQuery(request)) return refuse('malformedRequest'); // lease queries are answered by the leader, outside the log
    const chosen = this.choose(request);
    const impossible = this.findError(chosen);
    if (impossible !== null) return refuse(impossible);
    const content = new Map(this.latest);
    const writesBefore = this.writes.length;
    const response = this.run(chosen, content);
    if (this.writes.length === writesBefore) return response;
    this.revision += 1;
    this.contents.set(this.revision, content);
    return response;
  }

  /**
   * Number of rows left after a complete compaction: all rows from the compaction revision on, plus the newest older
   * row of each key, unless that row is a delete or was replaced at the compaction revision.
   */
  get rowsWhenSwept(): number {
    const newest = new Map<string, boolean>();
    let later = 0;
    for (const { key, revision, deletes } of this.writes) {
      if (revision >= this.compacted) later += 1;
      if (revision <= this.compacted) newest.set(key, deletes || revision === this.compacted);
    }
    return later + [...newest.values()].filter((deletes) => !deletes).length;
  }

  private compact(revision: number): StoreResponse {
    if (revision <= this.compacted) return refuse('compacted');
    if (revision > this.revision) return refuse('futureRevision');
    this.compacted = revision;
    return { type: 'compact', revision: this.revision };
  }

  private grant({ id, ttlSeconds }: LeaseGrantRequest): StoreResponse {
    if (this.leases.has(id)) return refuse('leaseExists');
    this.leases.add(id);
    return { type: 'leaseGrant', revision: this.revision, id, ttlSeconds: Math.max(2, ttlSeconds), error: '' };
  }

  private revoke({ id }: LeaseRevokeRequest): StoreResponse {
    if (!this.leases.delete(id)) return refuse('leaseNotFound');
    const leased = [...this.latest.values()].filter(({ lease }) => lease === id);
    this.execute(
      txn(
        [],
        leased.map(({ key }) => remove(key)),
      ),
    );
    return { type: 'leaseRevoke', revision: this.revision };
  }

  private increment({ key, by }: IncrementRequest): StoreResponse {
    const held = this.latest.get(toByteString(key));
    const before = held === undefined ? 0n : numberIn(held.value);
    if (before === null) return refuse('notANumber');
    const value = before + by;
    if (!fits(value)) return refuse('numberTooLarge');
    const write = put(key, fromByteString(String(value)), { ignoreLease: held !== undefined });
    const { revision } = this.execute(write) as PutResponse;
    return { type: 'increment', revision, value };
  }

  private choose(operation: Operation): Chosen {
    if (operation.type !== 'txn') return operation;
    const succeeded = operation.compares.every((compare) => compareHolds(compare, this.latest));
    return {
      type: 'txn',
      succeeded,
      operations: (succeeded ? operation.success : operation.failure).map((nested) => this.choose(nested)),
    };
  }

  private findError(chosen: Chosen): StoreErrorCode | null {
    if (chosen.type === 'txn') {
      const found = leavesOf(chosen).map((each) => [each.type === 'put', this.findError(each)] as const);
      const obstacles = found.filter(([, findError]) => findError !== null);
      return (obstacles.find(([isPut]) => isPut) ?? obstacles[0])?.[1] ?? null;
    }
    if (chosen.type === 'range' && chosen.revision > this.revision) return 'futureRevision';
    if (chosen.type === 'range' && chosen.revision > 0 && chosen.revision < this.compacted) return 'compacted';
    if (chosen.type === 'put' && chosen.lease !== 0n && !this.leases.has(chosen.lease)) return 'leaseNotFound';
    if (chosen.type === 'put' && ((chosen.ignoreValue && !chosen.adds) || chosen.ignoreLease)) {
      if (!this.latest.has(toByteString(chosen.key))) return 'keyNotFound';
    }
    return null;
  }

  private run(chosen: Chosen, content: Map<string, KeyValue>): OperationResponse {
    const next = this.revision + 1;
    const write = (key: string, deletes: boolean) => this.writes.push({ key, revision: next, deletes });
    const revision = () => (this.writes.at(-1)?.revision === next ? next : this.revision);
    switch (chosen.type) {
      case 'txn': {
        const responses = chosen.operations.map((operation) => this.run(operation, content));
        return { type: 'txn', revision: revision(), succeeded: chosen.succeeded, responses };
      }
      case 'range': {
        const source = chosen.revision > 0 && chosen.revision < revision() ? this.contentAt(chosen.revision) : content;
        return rangeOf(chosen, source, revision());
      }
      case 'put': {
        const key = toByteString(chosen.key);
        const previous = content.get(key) ?? null;
        content.set(key, {
          key: chosen.key,
          value: previous === null ? chosen.value : valueAfter(chosen, previous.value),
          createRevision: previous?.createRevision ?? next,
          modRevision: next,
          version: (previous?.version ?? 0) + 1,
          lease: previous !== null && (chosen.ignoreLease || chosen.adds) ? previous.lease : chosen.lease,
        });
        write(key, false);
        return { type: 'put', revision: next, previous: chosen.previous ? previous : null };
      }
      case 'delete': {
        const gone = keysOf(chosen, content);
        for (const { key } of gone) {
          content.delete(toByteString(key));
          write(toByteString(key), true);
        }
        return { type: 'delete', revision: revision(), deleted: gone.length, previous: chosen.previous ? gone : [] };
      }
      default:
        return chosen satisfies never;
    }
  }
}

function fits(number: bigint): boolean {
  return number >= -(2n ** 63n) && number < 2n ** 63n;
}

function numberIn(value: Uint8Array): bigint | null {
  const text = toByteString(value);
  return /^-?[0-9]{1,19}$/.test(text) && fits(BigInt(text)) ? BigInt(text) : null;
}

function valueAfter({ adds, ignoreValue, value }: PutRequest, before: Uint8Array): Uint8Array {
  if (adds) return fromByteString(String((numberIn(before) ?? 0n) + (numberIn(value) ?? 0n)));
  return ignoreValue ? before : value;
}

function leavesOf(chosen: Chosen): readonly Chosen[] {
  return chosen.type === 'txn' ? chosen.operations.flatMap(leavesOf) : [chosen];
}

type Chosen =
  | Exclude<Operation, TxnRequest>
  | { readonly type: 'txn'; readonly succeeded: boolean; readonly operations: readonly Chosen[] };

function rangeOf(request: RangeRequest, content: Content, revision: number): RangeResponse {
  const all = keysOf(request, content);
  const count = all.length;
  if (request.countOnly) return { type: 'range', revision, kvs: [], more: false, count };
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision, limit, order, sortBy } = request;
  const filtered = minModRevision + maxModRevision + minCreateRevision + maxCreateRevision !== 0;
  const cutFirst = limit > 0 && !filtered && (order === 'none' || (order === 'ascend' && sortBy === 'key'));
  const kvs = (cutFirst ? all.slice(0, limit + 1) : all)
    .filter((kv) => minModRevision === 0 || kv.modRevision >= minModRevision)
    .filter((kv) => maxModRevision === 0 || kv.modRevision <= maxModRevision)
    .filter((kv) => minCreateRevision === 0 || kv.createRevision >= minCreateRevision)
    .filter((kv) => maxCreateRevision === 0 || kv.createRevision <= maxCreateRevision);
  const sign = order === 'descend' ? -1 : 1;
  kvs.sort((a, b) => sign * ascending(sortKey(a, sortBy), sortKey(b, sortBy)));
  const more = limit > 0 && kvs.length > limit;
  const kept = more ? kvs.slice(0, limit) : kvs;
  const shown = request.keysOnly ? kept.map((kv) => ({ ...kv, value: new Uint8Array(0) })) : kept;
  return { type: 'range', revision, kvs: shown, more, count };
}

function sortKey(kv: KeyValue, sortBy: RangeRequest['sortBy']): string | number {
  switch (sortBy) {
    case 'key':
      return toByteString(kv.key);
    case 'value':
      return toByteString(kv.value);
    case 'version':
      return kv.version;
    case 'create':
      return kv.createRevision;
    case 'mod':
      return kv.modRevision;
    default:
      return sortBy satisfies never;
  }
}

function keysOf(range: KeyRange, content: Content): KeyValue[] {
  const keys = [...content.keys()].filter((key) => isWithin(range, key)).sort(ascending);
  return keys.flatMap((key) => content.get(key) ?? []);
}

function isWithin({ key, end }: KeyRange, candidate: string): boolean {
  if (end.length === 0) return candidate === toByteString(key);
  if (candidate < toByteString(key)) return false;
  return toByteString(end) === '\0' || candidate < toByteString(end);
}

function compareHolds(compare: Compare, content: Content): boolean {
  const kvs = keysOf(compare, content);
  if (kvs.length > 0) return kvs.every((kv) => compareOne(compare, kv));
  const blank = { key: compare.key, value: fromByteString('0'), createRevision: 0, modRevision: 0, version: 0 };
  return compare.target !== 'value' && compareOne(compare, { ...blank, lease: 0n });
}

function compareOne(compare: Compare, kv: KeyValue): boolean {
  const order = compareField(compare, kv);
  const { relation } = compare;
  if (order === null) return false;
  if (relation === 'equal') return order === 0;
  if (relation === 'notEqual') return order !== 0;
  return relation === 'greater' ? order === 1 : order === -1;
}

/** Returns null if the two sides cannot be compared. */
function compareField(compare: Compare, kv: KeyValue): number | null {
  switch (compare.target) {
    case 'version':
      return ascending(kv.version, compare.version);
    case 'create':
      return ascending(kv.createRevision, compare.createRevision);
    case 'mod':
      return ascending(kv.modRevision, compare.modRevision);
    case 'lease':
      return ascending(kv.lease, compare.lease);
    case 'value':
      return ascending(toByteString(kv.value), toByteString(compare.value));
    case 'number': {
      const [number, operand] = [numberIn(kv.value), numberIn(compare.value)];
      return number === null || operand === null ? null : ascending(number, operand);
    }
    default:
      return compare.target satisfies never;
  }
}

function ascending<X extends string | number | bigint>(a: X, b: X): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

function validateRequest(
  request: Exclude<StoreRequest, { type: 'setAlarm' | 'auth' }>,
  operationsMax = 128,
): StoreErrorCode | null {
  if (request.type === 'leaseGrant') return request.ttlSeconds > 9_000_000_000 ? 'leaseTtlTooLarge' : null;
  if (request.type === 'compact' || request.type === 'leaseRevoke' || isLeaseQuery(request)) return null;
  if (request.type !== 'txn') {
    if (request.key.length === 0) return 'emptyKey';
    if (request.type !== 'put') return null;
    if (request.adds) return request.ignoreValue && numberIn(request.value) !== null ? null : 'malformedRequest';
    if (request.ignoreValue && request.value.length > 0) return 'valueProvided';
    return request.ignoreLease && request.lease !== 0n ? 'leaseProvided' : null;
  }
  const inLists = validateTxnLists(request, operationsMax);
  if (inLists !== null || operationsMax < 128) return inLists;
  return [request.success, request.failure].some((list) => touched(list) === null) ? 'duplicateKey' : null;
}

function validateTxnLists({ compares, success, failure }: TxnRequest, operationsMax: number): StoreErrorCode | null {
  const longest = Math.max(compares.length, success.length, failure.length);
  if (longest > operationsMax) return 'tooManyOperations';
  if (compares.some(({ key }) => key.length === 0)) return 'emptyKey';
  for (const operation of [...success, ...failure]) {
    const inside = validateRequest(operation, operationsMax - longest);
    if (inside !== null) return inside;
  }
  return null;
}

function isBounded({ end }: KeyRange): boolean {
  return toByteString(end) !== '\0';
}

interface Touched {
  readonly puts: readonly string[];
  readonly deletes: readonly KeyRange[];
}

/**
 * Returns the keys that a transaction's operations put, and the bounded key ranges that they delete, including in
 * nested transactions. Returns null if these overlap in a way that etcd rejects as a duplicate key.
 */
function touched(operations: readonly Operation[]): Touched | null {
  let puts: string[] = [];
  let deletes: KeyRange[] = operations.flatMap((operation) =>
    operation.type === 'delete' && isBounded(operation) ? operation : [],
  );
  const isTaken = (key: string) => puts.includes(key) || deletes.some((range) => isWithin(range, key));
  for (const operation of operations) {
    if (operation.type !== 'txn') continue;
    const held = touched(operation.success);
    const not = touched(operation.failure);
    if (held === null || not === null || held.puts.some(isTaken) || not.puts.some(isTaken)) return null;
    puts = [...puts, ...held.puts, ...not.puts];
    deletes = [...deletes, ...held.deletes, ...not.deletes];
  }
  for (const operation of operations) {
    if (operation.type !== 'put') continue;
    if (isTaken(toByteString(operation.key))) return null;
    puts = [...puts, toByteString(operation.key)];
  }
  return { puts, deletes };
}
