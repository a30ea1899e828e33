import { test } from 'node:test';
import { seedCount } from '../../support/seeds.ts';
import { simulateDebounce } from './debounce-run.ts';

const { SEED } = process.env;
const SEEDS = SEED === undefined ? Array.from({ length: seedCount(2, 200) }, (_, index) => index + 1) : [Number(SEED)];

test(`debounced jobs satisfy every property under faults, in ${SEEDS.length} seeds`, async () => {
  for (const seed of SEEDS) await simulateDebounce(seed);
});
