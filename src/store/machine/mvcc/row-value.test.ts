import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hex } from '../../../../test/support/values.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { encodeRowValue, readIndexInOperation } from './row-value.ts';

const TOMBSTONE = KeyValue.of({ key: Buffer.from('k'), modRevision: 7 });

for (const [index, golden] of [
  [0, '0a016b1807'],
  [300, '0a016b1807a006ac02'],
]) {
  test(`a tombstone with indexInOperation ${index} encodes to the golden bytes, and looks ordinary to clients`, () => {
    assert.equal(hex(encodeRowValue(TOMBSTONE, index)), golden);
    const row = Buffer.from(golden, 'hex');
    assert.equal(readIndexInOperation(row), index);
    assert.equal(hex(KeyValue.encode(KeyValue.decode(row))), hex(KeyValue.encode(TOMBSTONE)));
  });
}
