import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkHistory } from '../../history.ts';
import { kv } from '../../key-value.ts';
import { admin, checkRebalancing } from './configuration.ts';
import { lab } from './index.ts';
import { checkShardedStoreReply, transaction } from './service.ts';

/** Builds configuration 1 from the digit of each shard's owner. */
function configuration(digits: string) {
  const owners = [...digits].map((digit) => `g${digit}`);
  return { number: 1, members: [...new Set(owners)], owners };
}

const request = (node, body) => ({ type: 'request', node, body, isQuery: false }) as const;
const reply = (node, body) => ({ type: 'reply', node, body, isQuery: false }) as const;

test('rebalancing accepts every balanced assignment with the fewest moves, and no other', () => {
  const problem = (before, after) => checkRebalancing(configuration(before), configuration(after));
  assert.equal(problem('1111122222', '1111322233'), null);
  assert.equal(problem('1111122222', '3311132222'), null);
  assert.match(problem('1111122222', '1113322233') ?? '', /4 shards moved, but moving 3 is enough/);
  assert.match(problem('1111122222', '1111322223') ?? '', /one member has 4 shards and another has 2/);
  assert.match(problem('1111111122', '1113332222') ?? '', /5 shards moved, but moving 4 is enough/);
});

test('queries may reveal any assignment of an unanswered join, but only one', () => {
  const query = (digits) => [request('c2', admin.query()), reply('c2', { type: 'query_ok', ...configuration(digits) })];
  const events = [request('c1', admin.join('g3')), ...query('1111322233')];
  assert.equal(checkHistory(lab, [...events, ...query('1111322233')]), null);
  assert.equal(checkHistory(lab, [...events, ...query('3311132222')])?.property, 'linearizability');
});

test('a read that follows half of a transaction must see the other half', () => {
  const get = (key, value) => [request('c2', kv.get(key)), reply('c2', { type: 'get_ok', value })];
  const events = [request('c1', transaction(kv.put('t0', 'a'), kv.put('t5', 'a'))), ...get('t0', 'a')];
  assert.equal(checkHistory(lab, [...events, ...get('t5', 'a')]), null);
  assert.equal(checkHistory(lab, [...events, ...get('t5', null)])?.property, 'linearizability');
});

test('a malformed reply is explained', () => {
  const read = transaction(kv.get('t0'));
  assert.match(checkShardedStoreReply(read, { type: 'transaction_ok', results: [] }) ?? '', /one reply for each/);
  assert.match(checkShardedStoreReply(read, { type: 'transaction_ok', results: [null] }) ?? '', /must be an object/);
  assert.match(checkShardedStoreReply(admin.query(), { type: 'refused' }) ?? '', /must be "query_ok"/);
  const strangers = { type: 'join_ok', ...configuration('1111122222'), members: ['g1'] };
  assert.match(checkShardedStoreReply(admin.join('g3'), strangers) ?? '', /one of the members/);
});

test('a transaction may use any key, also one that single operations use before and after it', () => {
  const done = (body, result) => [request('c1', body), reply('c1', result)];
  const both = { type: 'transaction', operations: [kv.get('a0'), kv.put('b5', 'b')] };
  const history = (first, second) => [
    ...done(kv.put('a0', 'a'), { type: 'put_ok' }),
    ...done(both, { type: 'transaction_ok', results: [{ type: 'get_ok', value: first }, { type: 'put_ok' }] }),
    ...done(kv.put('unrelated3', 'c'), { type: 'put_ok' }),
    ...done(kv.get('b5'), { type: 'get_ok', value: second }),
  ];
  for (const each of [lab, { ...lab, model: { ...lab.model } }]) {
    assert.equal(checkHistory(each, history('a', 'b')), null);
    assert.equal(checkHistory(each, history(null, 'b'))?.property, 'linearizability');
    assert.equal(checkHistory(each, history('a', null))?.property, 'linearizability');
  }
  assert.doesNotMatch(checkHistory(lab, history('a', null))?.message ?? '', /unrelated3/);
});
