import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertHolds } from './holds.ts';
import { everything } from './shipped.ts';

/** `seeds.long.test.ts` runs more of them. */
const SEEDS = 5;

test(`the store is linearizable and loses nothing under every fault at once, in ${SEEDS} seeds`, () => {
  assert.ok(everything().reaches.length >= 8);
  assertHolds('everything', SEEDS);
});

for (const name of ['bit-rot', 'slow-disk', 'native-clients', 'rolling-restart'])
  test(`the store is linearizable and loses nothing in one seed of ${name}`, () => assertHolds(name, 1));
