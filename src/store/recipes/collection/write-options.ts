import { describe } from '../../../kernel/text/describe-value.ts';
import { expectedRead } from '../../client/kv/conditional-writes.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { PutShape } from '../../client/kv/operations.ts';
import type { CallOptions } from '../../client/kv/options/call-options.ts';
import type { Expiry } from '../../client/kv/transact/kept-expiry.ts';
import type { OpenTransaction } from '../../client/kv/transact/transact.ts';
import type { Entry } from './entry-codec.ts';

export interface ConditionOptions extends CallOptions {
  /**
   * Compare-and-swap: writes only if the key has not changed since this entry was read. Null writes only if the key
   * does not exist. `undefined` is refused. Default: unconditional.
   */
  readonly if?: Entry<unknown> | null;
}

export interface EntryPutOptions extends ConditionOptions, Pick<PutShape, 'lease' | 'ttlMs'> {
  /** Writes only if the key does not exist. Default: false. */
  readonly ifAbsent?: boolean | undefined;
}

export interface UpdateOptions extends CallOptions, Pick<PutShape, 'lease' | 'ttlMs'> {
  /**
   * Whether an entry that expires keeps its TTL or lease. Default: the update of such an entry rejects with
   * `invalidArgument`, unless it has a new `ttlMs` or `lease`.
   */
  readonly keepTtl?: boolean | undefined;
  /**
   * Converts a stored value that fails the schema into one that passes, which `change` then receives. It gets the
   * parsed JSON, or the text if that is not JSON. Default: `update` rejects with `invalidValue`.
   */
  readonly repair?: (stored: unknown) => unknown;
}

/** Returns what a write expects to replace: an entry, null for a missing key, or undefined for anything. */
export function expectedEntry(options: Omit<EntryPutOptions, 'signal'>): Entry<unknown> | null | undefined {
  const entry = expectedRead(options);
  if (entry === undefined || entry === null || typeof entry.revision === 'number') return entry;
  throw new InvalidArgumentError(`"if" must be an entry of the collection, or null: got ${describe(entry)}`);
}

/**
 * Returns a function that computes the expiry of an updated entry. The caller must choose explicitly: keeping a TTL can
 * delete an entry that was meant to stay, and removing it can retain a secret forever.
 */
export function expiryOfUpdate(
  options: Omit<UpdateOptions, 'signal'>,
): (transaction: OpenTransaction, kv: KeyValue | null) => Promise<Expiry> {
  const { lease = 0n, ttlMs, keepTtl } = options;
  const hasNewExpiry = lease !== 0n || ttlMs !== undefined;
  if (keepTtl && hasNewExpiry)
    throw new InvalidArgumentError('update() takes either keepTtl: true, or a new ttlMs or lease: got both');
  return async (transaction, kv) => {
    if (kv === null || keepTtl === false || hasNewExpiry) return { lease, ttlMs };
    const current = await transaction.expiryOf(kv);
    if (keepTtl || (kv.lease === 0n && current.ttlMs === undefined)) return current;
    throw new InvalidArgumentError(
      `'${kv.keyText}' expires, so update() needs one of: keepTtl: true to keep the expiry, keepTtl: false to remove it, or a new ttlMs or lease`,
    );
  };
}
