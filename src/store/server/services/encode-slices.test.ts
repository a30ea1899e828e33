import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyValue, type OperationResponse, RangeResponse, TxnResponse } from '../../api/kv_pb.ts';
import { encodeInSlices, isLong } from './encode-slices.ts';

const keyValues = (count: number): KeyValue[] =>
  Array.from({ length: count }, (_, index) =>
    KeyValue.of({
      key: Uint8Array.of(index & 0xff, index >> 8),
      value: new Uint8Array(index % 700),
      modRevision: index,
    }),
  );

test("encoding in slices yields the same message, and empties the response's key-values", () => {
  const range = () => RangeResponse.of({ revision: 7, kvs: keyValues(2_000), more: true, count: 9_999 });
  const deletion = { type: 'delete', revision: 8, deleted: 300, previous: keyValues(300) } as const;
  const put = { type: 'put', revision: 8, previous: keyValues(1)[0] ?? null } as const;
  const nested = TxnResponse.of({ revision: 8, succeeded: true, responses: [range(), put] });
  const response: OperationResponse = { ...nested, responses: [nested, deletion, RangeResponse.of()] };
  const whole = TxnResponse.decode(TxnResponse.encode(response));
  assert.ok(isLong(response) && !isLong(put));
  const slices = encodeInSlices(response);
  for (;;) {
    const { done, value } = slices.next();
    if (!done) continue;
    assert.ok(value.every(({ length }) => length < 2 * 1024 * 1024));
    assert.deepEqual(TxnResponse.decode(Buffer.concat(value)), whole);
    assert.equal(deletion.previous.length, 0);
    return;
  }
});

test('a transaction response is encoded in slices if its parts together exceed the slice size', () => {
  const get = RangeResponse.of({ kvs: [KeyValue.of({ value: new Uint8Array(100_000) })] });
  const withGets = (count: number) => TxnResponse.of({ responses: Array(count).fill(get) });
  assert.deepEqual([get, withGets(2), withGets(20)].map(isLong), [false, false, true]);
});
