import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DeleteResponse } from '../../api/kv_pb.ts';
import { compare, op } from '../../client/kv/operations.ts';
import { contentOfRequest, contentOfResponse, textOfCall } from './store-content.ts';

test("a transaction is shown with the program's keys before those of indexes", () => {
  const success = [op.put('_coterie/index/orders%2F/definitions', '{}'.repeat(20)), op.put('orders/1', '{}')];
  assert.match(contentOfRequest(op.txn({ success })).text, /^txn \[put "?orders\/1.*_coterie/);
});

test('a transaction is shown with its condition, however long its operations are', () => {
  const textOf = (parts) => contentOfRequest(op.txn(parts)).text;
  const [read, fence] = [compare.modRevision('seat').equals(4), compare.value('mutex').equals('me')];
  const success = [op.put('seat', 'ada')];
  assert.equal(textOf({ success }), 'txn [put "seat" = ada]');
  assert.equal(textOf({ compares: [read], success }), 'txn [put "seat" = ada] if mod("seat") = 4');
  assert.equal(textOf({ compares: [compare.createRevision('lock').lessThan(7)] }), 'txn [] if create("lock") < 7');
  assert.equal(textOf({ compares: [fence], failure: success }), 'txn [put "seat" = ada] unless value("mutex") = me');
  const many = Array.from({ length: 20 }, (_, index) => op.put(`seats/${index}`, 'ada'));
  assert.match(textOf({ compares: [read, fence], success: many }), /… if value\("mutex"\) = me and 1 more$/);
});

test('retries of a transaction count as the same call when fault points are sampled', () => {
  const attempt = (revision) =>
    op.txn({ compares: [compare.modRevision('a').equals(revision)], success: [op.delete('a')] });
  assert.equal(textOfCall(attempt(1)), textOfCall(attempt(2)));
});

test('a range delete is shown with its end key and the number of deleted keys', () => {
  const textOf = (keys) => contentOfRequest(op.delete(keys)).text;
  assert.equal(textOf('plans/1'), 'delete "plans/1"');
  assert.equal(textOf({ prefix: 'plans/' }), 'delete "plans/"…');
  assert.equal(textOf({ prefix: 'plans/', to: 'plans/2' }), 'delete from "plans/" to "plans/2"');
  assert.equal(textOf({ from: 'plans/' }), 'delete from "plans/" to the end');
  assert.equal(contentOfResponse(DeleteResponse.of({ deleted: 2 })).text, '2 keys deleted');
});
