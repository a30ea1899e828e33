// Guard: the quick run includes this file.
import { test } from 'node:test';
import { seedCount } from '../../support/seeds.ts';
import { simulateQueue } from './run.ts';

const { SEED } = process.env;
const SEEDS = SEED === undefined ? Array.from({ length: seedCount(2, 400) }, (_, index) => index + 1) : [Number(SEED)];

test(`a queue satisfies every property under faults, in ${SEEDS.length} seeds`, async () => {
  for (const seed of SEEDS) await simulateQueue(seed);
});
