import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address } from '../../kernel/address.ts';
import { showsItself } from '../entry.suite.ts';
import { Client } from './rpc-semantics.ts';

showsItself('rpc-semantics', {
  states: 3304,
  mistake: { violates: 'atMostOnce', steps: 5 },
  breaksUnder: null,
});

test('rejects a client without calls', () => {
  assert.throws(() => new Client(address('server'), []), { name: 'RangeError', message: /calls/ });
});
