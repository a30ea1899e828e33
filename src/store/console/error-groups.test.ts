import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorPattern } from './error-groups.ts';

test('messages that differ only in ids and numbers have one pattern', () => {
  for (const [a = '', b = ''] of [
    ['timed out after 30ms', 'timed out after 1,200.5ms'],
    ['no order 550e8400-e29b-41d4-a716-446655440000', 'no order 7'],
    ['no order abcdefab-cdef-4abc-abcd-efabcdefabcd', 'no order deadbeef'],
    ['customer cus_NffrFeUfNVHib is blocked', 'customer cus_9s6XKzkNRiz8i3 is blocked'],
    ['no job order-item-12', 'no job order-item-345'],
    ['connect ECONNREFUSED 10.0.0.1:5432', 'connect ECONNREFUSED 10.0.12.7:6432'],
    ['balance is -3.50 at 2026-01-02T03:04:05.678Z', 'balance is 12 at 2027-11-12T13:14:15Z'],
    ['no mailbox ada@example.com', 'no mailbox bob.b@mail.example.org'],
    ['missing items 1, 2, 3', 'missing items 4'],
    ['HTTP 404 for order 17', 'HTTP 404 for order 503'],
    ['error: 250 ms passed', 'error: 300 ms passed'],
    ['no status for order 404', 'no status for order 500'],
    ['unknown zip code 10115', 'unknown zip code 90210'],
    ['GET http://10.0.0.1:443/200 failed', 'GET http://127.0.0.1:444/300 failed'],
    ['注文12が見つかりません', '注文345が見つかりません'],
  ])
    assert.equal(errorPattern(a), errorPattern(b));
});

test('messages that differ in their words have different patterns', () => {
  for (const [a = '', b = ''] of [
    ['card 1 declined', 'card 1 expired'],
    ["cannot read 'address'", "cannot read 'name'"],
    ['connect ECONNREFUSED 10.0.0.1', 'connect ETIMEDOUT 10.0.0.1'],
    ['violates orders_2_pkey', 'violates users_2_pkey'],
    ['GET /orders/1 failed', 'GET /users/1 failed'],
    ['注文12が見つかりません', '注文12は支払済みです'],
  ])
    assert.notEqual(errorPattern(a), errorPattern(b));
});

test('messages that differ in a status or error code have different patterns', () => {
  for (const message of [
    'HTTP N',
    'HTTP/1.1 N from 10.0.0.1',
    'Request failed with status code N',
    'upstream returned N.',
    'the gateway responded with N',
    'request failed (N)',
    'fetch failed: N',
    'HTTPError: N',
    '{"statusCode":N,"id":7}',
    'N status code (no body)',
    'exited with code N',
  ])
    assert.notEqual(errorPattern(message.replace('N', '404')), errorPattern(message.replace('N', '500')), message);
  assert.notEqual(errorPattern('exit code 1'), errorPattern('exit code 2'));
  assert.notEqual(errorPattern('SQLSTATE 23505'), errorPattern('SQLSTATE 40P01'));
  assert.equal(errorPattern('HTTP 404 for order 17'), 'HTTP 404 for order #');
});
