import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { socketOrigin } from './origin.ts';

test("an IPv4 client's address is reported as plain IPv4 at a dual-stack listener", () => {
  const addressOf = (value) => socketOrigin(Object.defineProperty(new Socket(), 'remoteAddress', { value })).address;
  assert.deepEqual(['::ffff:127.0.0.1', '127.0.0.1', '::1'].map(addressOf), ['127.0.0.1', '127.0.0.1', '::1']);
});
