// Guard: the quick run includes this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BASE_FORMAT } from '../../src/kernel/version.ts';
import { assertHolds } from './holds.ts';
import { everything } from './shipped.ts';

/** Number of seeds. `seeds.long.test.ts` runs more. */
const SEEDS = 3;

test(`the store is linearizable and loses nothing under every fault at once, in ${SEEDS} seeds`, () => {
  assert.ok(everything().reaches.length >= 8);
  assertHolds('everything', SEEDS);
});

test('a single-group simulation uses the data format of a new store, and records it in its trace', () => {
  assert.equal(everything().plan(1).system.format, BASE_FORMAT);
});

for (const name of ['bit-rot', 'slow-disk', 'native-clients', 'rolling-restart'])
  test(`the store is linearizable and loses nothing in one seed of ${name}`, () => assertHolds(name, 1));
