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
    ['connect ECONNREFUSED 10.0.0.1:5432', 'connect ECONNREFUSED 10.0.12.7:5432'],
    ['balance is -3.50 at 2026-01-02T03:04:05.678Z', 'balance is 12 at 2027-11-12T13:14:15Z'],
    ['no mailbox ada@example.com', 'no mailbox bob.b@mail.example.org'],
    ['missing items 1, 2, 3', 'missing items 4'],
    ['HTTP 404 for order 17', 'HTTP 404 for order 503'],
    ['error: 250 ms passed', 'error: 300 ms passed'],
    ['no status for order 404', 'no status for order 500'],
    ['unknown zip code 10115', 'unknown zip code 90210'],
    ['GET http://10.0.0.1:443/200 failed', 'GET http://127.0.0.1:443/300 failed'],
    ['ORA-00001: order 17 exists', 'ORA-00001: order 18 exists'],
    ['order ORD-1001 has no invoice INV-17', 'order ORD-1002 has no invoice INV-18'],
    ['failed at 10:15:30', 'failed at 11:45:10'],
    ['{"orderId":123,"row":17}', '{"orderId":456,"row":18}'],
    ['at run (worker.js:120:15)', 'at run (worker.js:121:17)'],
    ['got 250 rows', 'got 300 rows'],
    ['no upload 01ARZ3NDEKTSV4RRFFQ69G5FAV', 'no upload 01BX5ZZKBKACTAV9WEVGEMMVRZ'],
    ['no shipment 17', 'no shipment 404'],
    ['no lock for user:123', 'no lock for user:456'],
    ['read tcp 10.0.0.1:50001->10.0.0.2:5432: reset', 'read tcp 10.0.0.1:50002->10.0.0.2:5432: reset'],
    ['late at 2026-01-02T03:04Z, or 10:15', 'late at 2026-01-02T05:16Z, or 11:30'],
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

test('messages that differ in the code of a product, or in a port, have different patterns', () => {
  for (const [a = '', b = ''] of [
    ['ORA-00001', 'ORA-12541'],
    ['insert raised ORA-00001: see the log', 'insert raised ORA-12541: see the log'],
    ['cannot save order: ORA-00001', 'cannot save order: ORA-12541'],
    ['E11000 in orders', 'E11001 in orders'],
    ['Prisma: P2002', 'Prisma: P2025'],
    ['SQL0803N', 'SQL0911N'],
    ['ERR_42', 'ERR_43'],
    ['ERROR 1062 (23000)', 'ERROR 1213 (23000)'],
    ['Msg 2627, Level 14', 'Msg 1205, Level 14'],
    ['{"code":11000}', '{"code":11600}'],
    ['failed with 0x80070005', 'failed with 0x80070002'],
    ['550 5.1.1 rejected', '550 5.7.1 rejected'],
    ['killed by signal 9', 'killed by signal 15'],
    ['23505', '40001'],
    ['connect ECONNREFUSED 127.0.0.1:5432', 'connect ECONNREFUSED 127.0.0.1:6379'],
    ['connect ECONNREFUSED ::1:5432', 'connect ECONNREFUSED ::1:6379'],
    ['dial tcp [fe80::2]:5432: refused', 'dial tcp [fe80::2]:6379: refused'],
    ['cannot reach db-1:5432', 'cannot reach db-1:6379'],
    ['GET https://api.example.com:8443/a', 'GET https://api.example.com:9443/a'],
    ['no answer on port 5432', 'no answer on port 6379'],
    ['listen EADDRINUSE: address already in use :::3000', 'listen EADDRINUSE: address already in use :::3001'],
    ['connect ECONNREFUSED fd00::5:5432', 'connect ECONNREFUSED fd00::5:6379'],
    ['listen tcp :8080: in use', 'listen tcp :9090: in use'],
    ['cannot reach 3f2a9c1b:5432', 'cannot reach 3f2a9c1b:6379'],
    ['DB2 SQLCODE=-803', 'DB2 SQLCODE=-911'],
    ['AADSTS50126', 'AADSTS700016'],
    ['PAY-DECLINED-51', 'PAY-DECLINED-05'],
    ['ERR_HTTP_404', 'ERR_HTTP_500'],
    ['failed: E42', 'failed: E43'],
    ['deadlock or conflict (40P01)', 'deadlock or conflict (42P01)'],
    ['Error #1062', 'Error #1213'],
    ['ffmpeg: exit 1', 'ffmpeg: exit 137'],
    ['ffmpeg exited with 1', 'ffmpeg exited with 137'],
    ['rsync returned 23', 'rsync returned 12'],
    ['rc=8', 'rc=12'],
    ['status 7', 'status 14'],
    ['{"errcode":40001}', '{"errcode":45009}'],
    ['got 404 from the gateway', 'got 503 from the gateway'],
    ['the gateway answered 502', 'the gateway answered 503'],
    ['POST /charge -> 402', 'POST /charge -> 500'],
    ['upload rejected (413)', 'upload rejected (507)'],
    ['[1062] query failed', '[1213] query failed'],
  ])
    assert.notEqual(errorPattern(a), errorPattern(b), a);
});
