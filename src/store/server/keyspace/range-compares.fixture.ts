import assert from 'node:assert/strict';
import { compare, op } from '../../../exports/coterie.ts';
import type { Operation, TxnRequest } from '../../api/kv_pb.ts';
import { nested } from '../../client/kv/transact/commit-if.ts';
import { LONG_TIMEOUT, type Served } from '../served.fixture.ts';

export const COMPARED = { prefix: 'compared/' } as const;
const PUTS_PER_WRITE = 1_000;

/** Nests a write with this many compares of all keys in `COMPARED`. They are in a branch that does not run. */
export function rangeCompares(count: number, write: Operation): TxnRequest {
  const compares = Array.from({ length: count }, () => compare.version(COMPARED).greaterThan(0));
  let failure: Operation[] = [];
  while (compares.length > 0) failure.push(op.txn({ compares: compares.splice(0, 40) }));
  while (failure.length > 40) failure = nested(failure, 40);
  return op.txn({ success: [write], failure });
}

export async function putComparedKeys({ member }: Served, count: number): Promise<void> {
  const puts = Array.from({ length: count }, (_, index) => op.put(`${COMPARED.prefix}${index}`, ''));
  while (puts.length > 0) {
    const response = await member.call(op.txn({ success: nested(puts.splice(0, PUTS_PER_WRITE)) }), LONG_TIMEOUT);
    assert.equal(response.type, 'txn');
  }
}
