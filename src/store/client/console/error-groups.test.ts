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
