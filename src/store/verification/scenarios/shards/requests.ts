import type { Random } from '../../../../kernel/random.ts';
import { fromByteString } from '../../../api/byte-string.ts';
import type { StoreRequest } from '../../../api/command_pb.ts';
import { Compare, type Operation, type RangeRequest } from '../../../api/kv_pb.ts';
import type { LeaseGrantRequest } from '../../../api/lease_pb.ts';
import { TTL_SECONDS_MIN } from '../../../api/lease-limit.ts';
import { readWriteSetOf } from '../../../api/read-write-set.ts';
import { type KeyRange, successor } from '../../../api/span.ts';
import { NO_BYTES } from '../../../api/wire.ts';
import { compact, EVERYTHING, increment, put, range, remove, txn } from '../../../machine/requests.ts';
import { validate } from '../../../machine/validate.ts';
import { locksConflict } from '../../../sharding/txn/read-write-set.ts';

/**
 * The keys that the generated requests write. They sort between the keys of two other workloads: the bank accounts and
 * the single-key operations. Those workloads have their own checkers, so the generated requests only read their keys.
 */
export const ITEMS: readonly string[] = [...'0123456789'].map((digit) => `item${digit}`);

export const KINDS = [
  'range',
  'past',
  'stale',
  'put',
  'increment',
  'add',
  'delete',
  'txn',
  'skew',
  'lease',
  'compact',
  'readTxn',
] as const;
export type Kind = (typeof KINDS)[number];

/**
 * A request that touches so many keys that a replica applies it in several steps (`command`), the requests that create
 * those keys (`before`), and reads to run concurrently with it (`reads`).
 */
export interface LongCommand {
  readonly before: readonly StoreRequest[];
  readonly command: StoreRequest;
  readonly reads: readonly StoreRequest[];
}

const READS_PER_LONG_COMMAND = 8;
const NEIGHBORING_KEYS = 3;
const READ_BACK_CHANCE = 0.4;

/** Generates requests of every kind over a few keys, so that they conflict. */
export class Requests {
  readonly #random: Random;
  /**
   * Fraction of the reads, compares and deletes that cover a key range. A high value makes nearly all transactions
   * conflict.
   */
  readonly #wideShare: number;
  #lastValue = 0;
  #lastLease = 0;

  constructor(random: Random) {
    this.#random = random;
    this.#wideShare = random.pick([0.05, 0.2, 0.5]);
  }

  draw(kind: Kind): StoreRequest {
    const request = this.#request(kind);
    return validate(request) === null && !mayWriteTwice(request) ? request : this.draw(kind);
  }

  /**
   * Generates a transaction that writes all `ITEMS` keys, followed by one request that touches them all: a range
   * delete, a range compare, or a revoke of their lease.
   */
  drawLongCommand(): LongCommand {
    const random = this.#random;
    const all = { key: fromByteString('item'), end: fromByteString('item~') };
    const type = random.pick(['delete', 'compare', 'revoke'] as const);
    const grant = type === 'revoke' ? this.#grant() : null;
    const lease = grant?.id ?? 0n;
    const fill = txn(
      [],
      ITEMS.map((item) => put(fromByteString(item), this.#value(), { lease })),
    );
    const commands = {
      delete: remove(all.key, all),
      compare: txn([Compare.of({ ...all, target: 'version', relation: 'greater' })], [put(this.#key(), this.#value())]),
      revoke: { type: 'leaseRevoke', id: lease, grantedAt: 0 },
    } as const;
    const read = (): StoreRequest =>
      grant !== null && random.chance(0.3)
        ? { type: 'leaseTimeToLive', id: lease, keys: random.chance(0.5), keysLimit: 0 }
        : range(this.#key());
    const reads = Array.from({ length: READS_PER_LONG_COMMAND }, read);
    return { before: grant === null ? [fill] : [grant, fill], command: commands[type], reads };
  }

  /**
   * Sometimes generates a read of a key that the request may write, together with an absent key beside it. Sent right
   * after the response, it races with the commit in that shard, and with the spread of a new shard map.
   */
  drawReadBack(request: StoreRequest): StoreRequest | null {
    const random = this.#random;
    const { writes } = readWriteSetOf(request);
    if (writes.length === 0 || !random.chance(READ_BACK_CHANCE)) return null;
    const { key } = random.pick(writes);
    return txn([], random.shuffle([range(key), range(successor(key))]));
  }

  #grant(): LeaseGrantRequest {
    this.#lastLease += 1;
    return { type: 'leaseGrant', id: BigInt(this.#lastLease), ttlSeconds: TTL_SECONDS_MIN };
  }

  #request(kind: Kind): StoreRequest {
    const random = this.#random;
    const lease = BigInt(Math.max(0, this.#lastLease - random.pick([0, 0, 0, 1, 1, 2, 4])));
    switch (kind) {
      case 'past':
        return { ...this.#range(), revision: -1 - random.integer(30) };
      case 'stale':
        return { ...this.#range(), stale: true };
      case 'readTxn':
        return this.#readTxn(random.integer(ITEMS.length), 0);
      case 'increment':
        return increment(this.#key(), 1n);
      case 'add':
        return this.#addition(random.chance(0.2) ? lease : 0n);
      case 'skew':
        return txn([this.#compare()], [this.#operation('put', 0n, 0)], [this.#operation('put', 0n, 0)]);
      case 'lease':
        return this.#ofLease(lease);
      case 'compact':
        return compact(-random.pick([1, 3, 20]));
      default:
        return this.#operation(kind, random.chance(0.4) ? lease : 0n, 0);
    }
  }

  /** Generates a read-only transaction. Most of its keys are the few from `ITEMS[first]` on, so often one shard has all. */
  #readTxn(first: number, depth: number): Operation {
    const random = this.#random;
    const near = ITEMS.slice(first, first + NEIGHBORING_KEYS);
    const keys = (): KeyRange =>
      random.chance(0.9) ? { key: fromByteString(random.pick(near)), end: NO_BYTES } : this.#keys();
    const read = () => (depth === 0 && random.chance(0.1) ? this.#readTxn(first, 1) : this.#range(keys()));
    const reads = () => Array.from({ length: 2 + random.integer(3) }, read);
    return random.chance(0.3) ? txn([{ ...this.#compare(), ...keys() }], reads(), reads()) : txn([], reads());
  }

  /** Generates what `tx.add` sends, with another put. About half of all puts give the key a value within the bound. */
  #addition(lease: bigint): Operation {
    const random = this.#random;
    const key = this.#key();
    const relation = random.pick(['less', 'greater'] as const);
    const bound = Compare.of({ key, target: 'number', relation, value: fromByteString(`5${this.#lastValue}`) });
    const add = put(key, fromByteString(random.pick(['1', '-1'])), { lease, adds: true, ignoreValue: true });
    const others = random.chance(0.3) ? [this.#compare()] : [];
    return txn([...others, bound], [add, this.#operation('put', 0n, 0)]);
  }

  #value(): Uint8Array {
    this.#lastValue += 1000;
    return fromByteString(`${this.#random.pick([1, 9])}${this.#lastValue}`);
  }

  #operation(type: Operation['type'], lease: bigint, depth: number): Operation {
    const random = this.#random;
    const previous = random.chance(0.3);
    if (type === 'range') return this.#range(depth === 0 && random.chance(0.4) ? EVERYTHING : this.#keys());
    if (type === 'delete') return { ...remove(NO_BYTES, { previous }), ...this.#keys() };
    if (type === 'put') {
      const ignoreValue = random.chance(0.05);
      return put(this.#key(), ignoreValue ? NO_BYTES : this.#value(), {
        lease,
        previous,
        ignoreValue,
      });
    }
    const types = ['put', 'put', 'put', 'range', 'delete', depth < 2 ? 'txn' : 'put'] as const;
    const some = (length: number) =>
      Array.from({ length }, () => this.#operation(random.pick(types), lease, depth + 1));
    return txn(
      Array.from({ length: random.integer(3) }, () => this.#compare()),
      some(1 + random.integer(3)),
      some(random.integer(2)),
    );
  }

  /** Generates a compare. Values start with 1 or 9, so about half of all puts flip a comparison with "5". */
  #compare(): Compare {
    const random = this.#random;
    return Compare.of({
      ...this.#keys(),
      target: random.pick(['value', 'value', 'value', 'value', 'version', 'version', 'create', 'mod', 'lease']),
      value: fromByteString('5'),
      relation: random.pick(['less', 'less', 'greater', 'greater', 'equal', 'notEqual']),
      version: random.integer(4),
    });
  }

  #range({ key, end }: KeyRange = this.#keys()): RangeRequest {
    const random = this.#random;
    if (random.chance(0.7)) return range(key, { end });
    return range(key, {
      end,
      limit: random.integer(4),
      order: random.pick(['ascend', 'descend']),
      sortBy: random.pick(['key', 'key', 'mod', 'create', 'version', 'value']),
      countOnly: random.chance(0.2),
    });
  }

  #ofLease(id: bigint): StoreRequest {
    const type = this.#random.pick([
      'leaseGrant',
      'leaseGrant',
      'leaseRevoke',
      'leaseKeepAlive',
      'leaseTimeToLive',
      'leases',
    ] as const);
    if (type === 'leaseGrant' || id === 0n) return this.#grant();
    if (type === 'leases') return { type };
    if (type === 'leaseRevoke') return { type, id, grantedAt: 0 };
    return type === 'leaseKeepAlive' ? { type, id } : { type, id, keys: true, keysLimit: 0 };
  }

  #keys(): KeyRange {
    if (!this.#random.chance(this.#wideShare)) return { key: this.#key(), end: NO_BYTES };
    const [from = '', to] = [this.#random.pick(ITEMS), this.#random.pick(ITEMS)].sort();
    return { key: fromByteString(from), end: fromByteString(`${to}~`) };
  }

  #key(): Uint8Array {
    return fromByteString(this.#random.pick(ITEMS));
  }
}

/**
 * Whether a transaction may write a key twice, which etcd allows in nested transactions. Such requests are not
 * generated, because the history checker assumes one row per key and revision.
 */
function mayWriteTwice(request: StoreRequest): boolean {
  if (request.type !== 'txn') return false;
  return [request.success, request.failure].some((list) => {
    const writes = list
      .filter(({ type }) => type === 'txn')
      .map((one) => readWriteSetOf(one).keys.filter(({ isExclusive }) => isExclusive));
    return list.some(mayWriteTwice) || writes.some((locks, at) => locksConflict(locks, writes.slice(0, at).flat()));
  });
}
