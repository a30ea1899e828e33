import { toText } from '../../../src/store/client/kv/bytes.ts';

/** Removes these kinds of writes to index rows of version 2 from a transaction, at any depth. */
export function withoutRowWrites(txn, types: readonly ('put' | 'delete')[]) {
  if (txn.success === undefined) return txn;
  const isRemoved = ({ type, key }) => types.includes(type) && toText(key).includes('/v2/');
  const kept = txn.success.filter((inner) => !isRemoved(inner));
  return { ...txn, success: kept.map((inner) => withoutRowWrites(inner, types)) };
}
