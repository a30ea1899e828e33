import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../../client/kv/operations.ts';
import { contentOfRequest } from './store-content.ts';

test("a transaction is shown with the program's keys before those of indexes", () => {
  const success = [op.put('_coterie/index/orders%2F/definitions', '{}'.repeat(20)), op.put('orders/1', '{}')];
  assert.match(contentOfRequest(op.txn({ success })).text, /^txn \[put "?orders\/1.*_coterie/);
});
