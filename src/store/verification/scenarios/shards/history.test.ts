import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromByteString as bytes } from '../../../api/byte-string.ts';
import type { StoreRequest } from '../../../api/command_pb.ts';
import { KeyValue, RangeResponse } from '../../../api/kv_pb.ts';
import { refuse } from '../../../api/refusal.ts';
import type { StoreResult } from '../../../machine/outcome.ts';
import { remove, txn } from '../../../machine/requests.ts';
import { keyOf, put, range } from '../requests.ts';
import { type Exchange, History } from './history.ts';
import { checkLeases, leaseExpiries } from './leases.ts';

function exchange(invokeAt: number, request: StoreRequest, response: StoreResult | null = null): Exchange {
  return { request, response, invokeAt, completeAt: response === null ? Number.POSITIVE_INFINITY : invokeAt + 10 };
}

function checked(exchanges: readonly Exchange[], rows: readonly KeyValue[]): string {
  const written = rows.map((row) => [row.modRevision, { atMs: 1_000, rows: new Map([[keyOf(row), row]]) }] as const);
  return new History(exchanges, new Map(written)).check() ?? 'fine';
}

const made = (key: string, revision: number) =>
  KeyValue.of({ key: bytes(key), modRevision: revision, createRevision: revision, version: 1 });
const gone = (key: string, modRevision: number) => KeyValue.of({ key: bytes(key), modRevision });
const PUT = exchange(0, put('a', ''), { type: 'put', revision: 5, previous: null });
const A = made('a', 5);

test('a read may miss a write only while the write is in flight, and only at a lower revision', () => {
  const miss = (atMs: number, revision: number) =>
    checked([PUT, exchange(atMs, range('a'), RangeResponse.of({ revision }))], [A]);
  assert.equal(miss(5, 4), 'fine');
  assert.match(miss(10, 4), /when revision 5 was known/);
  assert.match(miss(5, 6), /a sequential store would have returned .*count: 1/);
});

test('the checker requires the rows of every acknowledged write to exist', () => {
  assert.match(checked([PUT], []), /revision 5 wrote \[\]/);
});

test('a request with an unknown outcome is applied atomically, at most once, and not before it was sent', () => {
  const unknown = exchange(20, put('a', ''));
  assert.equal(checked([unknown], []), 'fine');
  assert.equal(checked([unknown], [A]), 'fine');
  assert.match(checked([unknown], [A, { ...A, modRevision: 6, version: 2 }]), /^revision 6 .* no request accounts/);
  assert.match(checked([exchange(0, txn([], [put('a', ''), put('b', '')]))], [A]), /no request accounts/);
  assert.match(checked([PUT, exchange(20, put('b', ''))], [made('b', 4), A]), /^revision 4/);
});

test('the checker tells apart deletes with unknown outcomes, although either could have run first', () => {
  const unknown = [put('b', ''), remove(bytes('a'), { end: bytes('c') }), remove(bytes('a'))].map((one) =>
    exchange(0, one),
  );
  assert.equal(checked([PUT, ...unknown], [A, gone('a', 6), made('b', 7), gone('b', 8)]), 'fine');
});

test('an error response must have been valid at some time while its request was in flight', () => {
  const refused = (atMs: number) => exchange(atMs, { ...put('a', ''), ignoreValue: true }, refuse('keyNotFound'));
  assert.equal(checked([PUT, refused(5)], [A]), 'fine');
  assert.match(checked([PUT, refused(20)], [A]), /keyNotFound/);
});

test("the checker rejects leaseNotFound before the lease's TTL has elapsed", () => {
  const grant = { type: 'leaseGrant', id: 1n, ttlSeconds: 2 } as const;
  const missed = (atMs: number) => {
    const all = [
      exchange(0, grant, { ...grant, revision: 1, error: '' }),
      exchange(atMs, { ...put('a', ''), lease: 1n }, refuse('leaseNotFound')),
    ];
    return checkLeases([...all, ...leaseExpiries(all, 0)]);
  };
  assert.equal(missed(2_000), null);
  assert.match(missed(1_900) ?? '', /lease 1/);
});
