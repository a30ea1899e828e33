import { describe } from '../../../kernel/text/describe-value.ts';
import { expectedRead } from '../../client/kv/conditional-writes.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import type { PutShape } from '../../client/kv/operations.ts';
import type { CallOptions } from '../../client/kv/options/call-options.ts';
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
