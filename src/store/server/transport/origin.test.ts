import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { socketOrigin } from './origin.ts';

test('an IPv4 client has the same address at a listener that also takes IPv6', () => {
  const addressOf = (value) => socketOrigin(Object.defineProperty(new Socket(), 'remoteAddress', { value })).address;
  assert.deepEqual(['::ffff:127.0.0.1', '127.0.0.1', '::1'].map(addressOf), ['127.0.0.1', '127.0.0.1', '::1']);
});
