/**
 * Records which process holds or awaits a lock, for the console.
 *
 * A lock or semaphore stores the record as the value of its waiter's key, which no lock client reads. The value of an
 * election belongs to the candidate, so its record is a second key on the same lease, `_coterie/candidates/LEASE_ID`.
 * That key is not near `NAME`, where programs list and watch their own data. It has the form of a waiter's key, so a
 * collection over the whole store skips it.
 */
import { count, record, text } from '../../../kernel/data/schema.ts';
import { toText } from '../../client/kv/bytes.ts';

export interface Holder {
  readonly host: string;
  readonly pid: number;
  readonly permits: number;
}

export const CANDIDATES = '_coterie/candidates';
/** Distinguishes a record from an election's value that has the same fields. */
const TAG = 'coterie-holder ';

const holderV1 = record<Holder>({ host: ['host', text], pid: ['pid', count], permits: ['permits', count] });

export function encodeHolder({ host, pid, permits }: Holder): Uint8Array {
  return Buffer.from(TAG + JSON.stringify({ host, pid, permits }));
}

/**
 * Parses a holder record. Returns null for any other value, such as one written by an etcd client or by release 0.3.
 */
export function parseHolder(value: Uint8Array): Holder | null {
  if (toText(value.subarray(0, TAG.length)) !== TAG) return null;
  try {
    const holder: Holder = JSON.parse(toText(value.subarray(TAG.length)));
    return holderV1.check(holder, 'ignore') === null ? holder : null;
  } catch {
    return null;
  }
}

export function candidateKey(lease: bigint): string {
  return `${CANDIDATES}/${lease.toString(16)}`;
}
