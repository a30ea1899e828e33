import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeStored } from '../../../kernel/data/stored.ts';
import { withClock } from './clock.ts';
import { refusalV1, retentionRecordV1, segmentV1, usersRecordV1, versionOf } from './format.ts';

test('a users record encodes to its golden bytes', () => {
  const record = {
    chainId: 'c1',
    name: '0000000007-5f3a9c01',
    authVersion: '4',
    previousVersion: '3',
    untilRevision: 12,
    untilMs: 1.8e12,
  };
  assert.equal(
    Buffer.from(encodeStored(usersRecordV1, record)).toString('base64'),
    'tgdjaGFpbklkgmMxBG5hbWWTMDAwMDAwMDAwNy01ZjNhOWMwMQthdXRoVmVyc2lvboE0D3ByZXZpb3VzVmVyc2lvboEzDXVudGlsUmV2aXNpb24MB3VudGlsTXPEgKDxwrE0',
  );
});

test('the record that a stale copy was refused access to the backup encodes to its golden bytes', () => {
  const stored = encodeStored(refusalV1, { chainId: 'c1', segment: 7 });
  assert.equal(Buffer.from(stored).toString('base64'), 'sgdjaGFpbklkgmMxB3NlZ21lbnQH');
});

test('a retention record encodes to its golden bytes', () => {
  const stored = encodeStored(retentionRecordV1, { chainId: 'c1', backup: '0000000007-5f3a9c01', policy: 'all' });
  assert.equal(
    Buffer.from(stored).toString('base64'),
    'swdjaGFpbklkgmMxBmJhY2t1cJMwMDAwMDAwMDA3LTVmM2E5YzAxBnBvbGljeYNhbGw=',
  );
});

test("a segment encodes to its golden bytes: as version 2 if it records the store's clock, and as version 1 otherwise", () => {
  const fingerprints = [{ revision: 3, digest: 'd1', digestWithoutLeases: 'd2' }];
  const reached = { revision: 3, completeAtMs: 5, fingerprints };
  const encode = (clock) => {
    const position = withClock(reached, clock, 6);
    const segment = {
      chainId: 'c1',
      number: 1,
      writtenAtMs: 7,
      previousRevision: 2,
      position,
      commits: [],
      leases: [],
    };
    return [versionOf(position), Buffer.from(encodeStored(segmentV1, segment)).toString('base64')];
  };
  assert.deepEqual(encode(null), [
    1,
    'twdjaGFpbklkgmMxBm51bWJlcgELd3JpdHRlbkF0TXMHEHByZXZpb3VzUmV2aXNpb24CCHBvc2l0aW9uswhyZXZpc2lvbgMMY29tcGxldGVBdE1zBQxmaW5nZXJwcmludHOhsghyZXZpc2lvbgMGZGlnZXN0gmQxB2NvbW1pdHOgBmxlYXNlc6A=',
  ]);
  assert.deepEqual(encode({ timeMs: 4, isStopped: false }), [
    2,
    'twdjaGFpbklkgmMxBm51bWJlcgELd3JpdHRlbkF0TXMHEHByZXZpb3VzUmV2aXNpb24CCHBvc2l0aW9utAhyZXZpc2lvbgMMY29tcGxldGVBdE1zBQxmaW5nZXJwcmludHOhswhyZXZpc2lvbgMGZGlnZXN0gmQxE2RpZ2VzdFdpdGhvdXRMZWFzZXOCZDIFY2xvY2u0BnRpbWVNcwQEYXRNcwYKZWFybGllc3RNcwAJaXNTdG9wcGVkwgdjb21taXRzoAZsZWFzZXOg',
  ]);
});
