import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeStored } from '../../../kernel/data/stored.ts';
import { refusalV1, retentionRecordV1, usersRecordV1 } from './format.ts';

test('a record of the users keeps its stored bytes', () => {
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

test('a refusal keeps its stored bytes', () => {
  const stored = encodeStored(refusalV1, { chainId: 'c1', segment: 7 });
  assert.equal(Buffer.from(stored).toString('base64'), 'sgdjaGFpbklkgmMxB3NlZ21lbnQH');
});

test('a record of the retention setting keeps its stored bytes', () => {
  const stored = encodeStored(retentionRecordV1, { chainId: 'c1', backup: '0000000007-5f3a9c01', policy: 'all' });
  assert.equal(
    Buffer.from(stored).toString('base64'),
    'swdjaGFpbklkgmMxBmJhY2t1cJMwMDAwMDAwMDA3LTVmM2E5YzAxBnBvbGljeYNhbGw=',
  );
});
