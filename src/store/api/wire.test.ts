import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { bytes as utf8 } from '../../../test/support/values.ts';
import { WRAP_BYTES } from './codec.ts';
import { StoreRequest } from './command_pb.ts';
import { Empty, ResponseHeader } from './header_pb.ts';
import { HealthRequest } from './health_pb.ts';
import { CompactRequest, PutRequest, RangeRequest, TxnRequest } from './kv_pb.ts';
import { WatchCreate } from './watch_pb.ts';
import { NESTING_MAX, WireError } from './wire.ts';

const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

test('arbitrary bytes either decode or give a WireError', async () => {
  const codecs = [RangeRequest, StoreRequest, ResponseHeader, HealthRequest, Empty, WatchCreate];
  const anything = fc.uint8Array({ maxLength: 64 });
  const tagged = fc
    .array(fc.tuple(fc.integer({ min: 0, max: 15 }), fc.integer({ min: 0, max: 7 }), fc.uint8Array({ maxLength: 12 })))
    .map((fields) => Buffer.concat(fields.map(([id, type, rest]) => Buffer.from([id * 8 + type, ...rest]))));
  await fc.assert(
    fc.property(fc.oneof(anything, tagged), fc.constantFrom(...codecs), (bytes, { decode }) => {
      try {
        decode(bytes);
      } catch (error) {
        assert(error instanceof WireError, String(error));
      }
    }),
    { numRuns: 2_000 },
  );
});

test('a truncated message is an error, unless it is cut at a field boundary', () => {
  const whole = PutRequest.encode(PutRequest.of({ key: utf8('key'), value: utf8('value'), lease: -1n }));
  const between = [0, 5, 12, whole.length];
  for (let length = 0; length <= whole.length; length += 1) {
    const decode = () => PutRequest.decode(whole.subarray(0, length));
    if (between.includes(length)) assert.doesNotThrow(decode);
    else assert.throws(decode, WireError, `${length} of ${whole.length} bytes`);
  }
});

test('unknown fields of any wire type are skipped', () => {
  const unknown = hex('a0 07 96 01  a1 07 0102030405060708  a2 07 02 ffff  a3 07 08 01 a4 07  a5 07 01020304');
  const put = PutRequest.decode(Buffer.concat([unknown, hex('0a 01 6b'), unknown, hex('12 01 76'), unknown]));
  assert.deepEqual(put, PutRequest.of({ key: utf8('k'), value: utf8('v') }));
});

test('fields may arrive in any order; the last duplicate wins, and repeated fields accumulate', () => {
  const put = PutRequest.decode(hex('12 01 76  20 01  0a 01 6a  0a 01 6b  18 07'));
  assert.deepEqual(put, PutRequest.of({ key: utf8('k'), value: utf8('v'), lease: 7n, previous: true }));
  assert.deepEqual(WatchCreate.decode(hex('28 01  0a 01 6b  28 00')).filters, ['noDelete', 'noPut']);
});

test('an integer beyond 2^53 is clamped to the safe range, but ids stay exact', () => {
  const revisionOf = (varint: string): number => CompactRequest.decode(hex(`08 ${varint}`)).revision;
  assert.equal(revisionOf('ff ff ff ff ff ff ff 0f'), Number.MAX_SAFE_INTEGER);
  assert.equal(revisionOf('80 80 80 80 80 80 80 10'), Number.MAX_SAFE_INTEGER); // 2^53
  assert.equal(revisionOf('80 80 80 80 80 80 80 80 80 01'), -Number.MAX_SAFE_INTEGER); // -(2^63)
  assert.equal(revisionOf('ff ff ff ff ff ff ff ff ff 01'), -1);
  assert.equal(ResponseHeader.decode(hex('08 ff ff ff ff ff ff ff ff ff 01')).clusterId, 2n ** 64n - 1n);
});

test('repeated numbers may use the packed encoding', () => {
  assert.deepEqual(WatchCreate.decode(hex('2a 02 01 00  28 01')).filters, ['noDelete', 'noPut', 'noDelete']);
});

test('encoding rejects an out-of-range integer', () => {
  assert.throws(() => PutRequest.encode(PutRequest.of({ lease: 2n ** 63n })), WireError);
  assert.throws(() => ResponseHeader.encode(ResponseHeader.of({ memberId: -1n })), WireError);
  assert.throws(() => CompactRequest.encode(CompactRequest.of({ revision: 2 ** 53 })), WireError);
  assert.throws(() => CompactRequest.encode(CompactRequest.of({ revision: 0.5 })), WireError);
});

test('encoding rejects a value of the wrong type, without corrupting later messages', () => {
  for (const wrong of [1234, true, {}, new ArrayBuffer(4)]) {
    assert.throws(() => HealthRequest.encode({ service: wrong }), WireError);
    assert.throws(() => PutRequest.encode(PutRequest.of({ value: wrong })), WireError);
    assert.equal(HealthRequest.decode(HealthRequest.encode({ service: 'kv' })).service, 'kv');
  }
});

test('text that is not UTF-8 is refused', () => {
  assert.throws(() => HealthRequest.decode(hex('0a 02 c3 28')), /at byte 2 of 4: a string is not valid UTF-8/);
});

test('nesting of transactions is limited, so that malicious input cannot overflow the stack', () => {
  const nested = (depth: number): TxnRequest => {
    let txn = TxnRequest.of();
    for (let i = 0; i < depth; i += 1) {
      txn = TxnRequest.of({ success: [txn] });
    }
    return txn;
  };
  const deepest = NESTING_MAX / 2; // an operation and its transaction are two levels
  assert.deepEqual(TxnRequest.decode(TxnRequest.encode(nested(deepest))), nested(deepest));
  assert.throws(() => TxnRequest.decode(TxnRequest.encode(nested(deepest + 1))), /nested deeper than 300/);
});

test('decoded byte fields are views of the input, not copies', () => {
  const input = PutRequest.encode(PutRequest.of({ key: utf8('key'), value: new Uint8Array(64) }));
  const { key, value } = PutRequest.decode(input);
  assert.equal(key.buffer, input.buffer);
  assert.equal(value.buffer, input.buffer);
});

test('a message larger than the scratch buffer is encoded completely', () => {
  const value = new Uint8Array(3_000_000).fill(7);
  const put = PutRequest.of({ key: utf8('large'), value });
  assert.deepEqual(PutRequest.decode(PutRequest.encode(put)), put);
  assert.deepEqual(PutRequest.decode(PutRequest.encode(PutRequest.of({ key: value }))).key, value);
});

test('an encoded message of any size is never overwritten by later messages', () => {
  const messages = Array.from({ length: 400 }, (_, index) =>
    PutRequest.of({ key: utf8(`key ${index}`), value: new Uint8Array((index * 997) % 70_000).fill(index) }),
  );
  const written = messages.map(PutRequest.encode);
  assert.deepEqual(written.map(PutRequest.decode), messages);
});

test('an encoded request is wrapped into a command in place, without copying', () => {
  const request = PutRequest.of({ key: utf8('key'), value: new Uint8Array(100_000) });
  const encoded = PutRequest.encode(request);
  const behindRoom = Buffer.concat([new Uint8Array(WRAP_BYTES), encoded]).subarray(WRAP_BYTES);
  const command = StoreRequest.wrap('put', behindRoom);
  assert.deepEqual(Buffer.from(command), Buffer.from(StoreRequest.encode(request)));
  assert.equal(command.buffer, behindRoom.buffer);
});
