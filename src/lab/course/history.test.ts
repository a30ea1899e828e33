import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkHistory } from './history.ts';
import { keyValueModel } from './key-value.ts';

test('the reply of a retry that ran twice is blamed, and not the correct reply that it contradicts', () => {
  const request = (node, value) => ({ type: 'request', node, body: { type: 'append', key: 'x', value } });
  const reply = (node, value) => ({ type: 'reply', node, body: { type: 'append_ok', value } });
  const events = [request('c1', 'a'), request('c2', 'b'), reply('c2', 'ab'), reply('c1', 'aba')];
  const { message } = checkHistory({ model: keyValueModel }, events);
  assert.match(message, /explains this reply:\n {2}c1: .*"aba"\}\nThe longest order .*:\n {2}c2: .*"ab"\}$/);
});
