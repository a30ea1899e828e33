import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutCarriageReturns } from './environment.ts';

test('a trailing CR is stripped from environment settings, except from the data directory', () => {
  const kept = { COTERIE_DATA: 'd\r', ETCD_DATA_DIR: 'd\r', OTHER: 'o\r' };
  const env = { ...kept, COTERIE_NAMESPACE: 'shop/\r', COTERIE_USER: 'ann\r', ETCD_NAME: 'a\r' };
  assert.deepEqual(withoutCarriageReturns({ env }), {
    ...kept,
    COTERIE_NAMESPACE: 'shop/',
    COTERIE_USER: 'ann',
    ETCD_NAME: 'a',
  });
  assert.deepEqual(withoutCarriageReturns({ env: { ETCD_NAME: 'a\r' } }), { ETCD_NAME: 'a\r' });
});
