import assert from 'node:assert/strict';
import { test } from 'node:test';
import { bytes } from '../../../test/support/values.ts';
import type { StoreErrorCode, StoreRequest } from '../api/command_pb.ts';
import { Compare, type Operation, type TxnRequest } from '../api/kv_pb.ts';
import { compact, put, range, remove, txn } from './requests.ts';
import { isReadOnly, toCommand } from './validate.ts';

const set = (key: string) => put(bytes(key), bytes('1'));
const drop = (key: string, end = '') => remove(bytes(key), { end: bytes(end) });
const get = range(bytes('a'));

function assertFault(request: StoreRequest, code: StoreErrorCode | null): void {
  const command = toCommand(request);
  assert.equal('type' in command ? command.code : null, code);
}

test('every operation and compare requires a non-empty key', () => {
  const missing: Operation[] = [range(bytes('')), set(''), drop('')];
  for (const operation of missing) {
    assertFault(operation, 'emptyKey');
    assertFault(txn([], [], [operation]), 'emptyKey');
  }
  assertFault(txn([Compare.of()], []), 'emptyKey');
});

test('the request size limit is 1.5 MiB', () => {
  const most = 1.5 * 1024 * 1024;
  assertFault(put(bytes('a'), new Uint8Array(most - 100)), null);
  assertFault(put(bytes('a'), new Uint8Array(most)), 'requestTooLarge');
  const half = new Uint8Array(most / 2);
  assertFault(txn([], [put(bytes('a'), half), put(bytes('b'), half)]), 'requestTooLarge');
});

test('a transaction may have 128 compares, and 128 operations in each branch', () => {
  const many = (count: number) => Array.from({ length: count }, () => get);
  const compares = Array.from({ length: 129 }, () => Compare.of({ key: bytes('a') }));
  assertFault(txn(compares.slice(1), many(128), many(128)), null);
  assertFault(txn(compares, []), 'tooManyOperations');
  assertFault(txn([], many(129)), 'tooManyOperations');
  assertFault(txn([], [], many(129)), 'tooManyOperations');
});

test("a nested transaction's operation limit is what remains of its parent's", () => {
  const nested = (outside: number, inside: number) =>
    txn(
      [],
      [
        ...Array.from({ length: outside }, () => get),
        txn(
          [],
          Array.from({ length: inside }, () => get),
        ),
      ],
    );
  assertFault(nested(99, 28), null);
  assertFault(nested(99, 29), 'tooManyOperations');
});

test('the operation limit bounds the nesting depth of transactions', () => {
  const deep = (depth: number): TxnRequest => txn([], depth === 1 ? [] : [deep(depth - 1)]);
  assertFault(deep(129), null);
  assertFault(deep(130), 'tooManyOperations');
  assertFault(deep(1_000), 'tooManyOperations');
});

test('an unknown sort option is rejected', () => {
  const odd: object = { order: 'sideways' };
  assertFault({ ...get, ...odd }, 'invalidSortOption');
});

test('a transaction branch may not put the same key twice', () => {
  assertFault(txn([], [set('a'), set('b')]), null);
  assertFault(txn([], [set('a'), get, set('a')]), 'duplicateKey');
  assertFault(txn([], [set('a')], [set('a')]), null);
  assertFault(txn([], [set('a'), txn([], [set('a')])]), 'duplicateKey');
  assertFault(txn([], [txn([], [set('a')]), txn([], [], [set('a')])]), 'duplicateKey');
  assertFault(txn([], [txn([], [set('a')], [set('a')])]), null);
});

test('a transaction branch may not both put and delete a key, in either order', () => {
  assertFault(txn([], [set('b'), drop('b')]), 'duplicateKey');
  assertFault(txn([], [drop('a', 'c'), set('b')]), 'duplicateKey');
  assertFault(txn([], [drop('a', 'b'), set('b')]), null);
  assertFault(txn([], [drop('a', 'c'), txn([], [], [set('b')])]), 'duplicateKey');
  assertFault(txn([], [set('b'), txn([], [drop('a', 'c')])]), 'duplicateKey');
});

test('a put conflicts with any key in the union of overlapping delete ranges', () => {
  const deletes = [drop('c', 'e'), drop('a', 'd'), drop('k'), drop('g', 'i'), drop('h', 'm'), drop('z', 'y')];
  for (const key of ['a', 'c', 'd', 'g', 'i', 'l']) assertFault(txn([], [...deletes, set(key)]), 'duplicateKey');
  for (const key of ['A', 'e', 'f', 'm', 'z']) assertFault(txn([], [...deletes, set(key)]), null);
});

test("a nested transaction's put conflicts with an earlier nested transaction's delete, as in etcd", () => {
  assertFault(txn([], [txn([], [drop('a')]), txn([], [set('a')])]), 'duplicateKey');
  assertFault(txn([], [txn([], [set('a')]), txn([], [drop('a')])]), null);
});

test('a delete without an upper bound conflicts with no put, as in etcd', () => {
  assertFault(txn([], [drop('a', '\0'), set('b')]), null);
});

test('ranges, and transactions that contain only ranges, are read-only', () => {
  const readOnly: StoreRequest[] = [get, txn([], []), txn([], [get], [txn([], [get])])];
  const writing: StoreRequest[] = [
    set('a'),
    drop('a'),
    compact(1),
    txn([], [get], [set('a')]),
    txn([], [txn([], [drop('a')])]),
  ];
  assert.deepEqual(readOnly.map(isReadOnly), [true, true, true]);
  assert.deepEqual(writing.map(isReadOnly), [false, false, false, false, false]);
});
