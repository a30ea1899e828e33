import { test } from 'node:test';
import { seedCount } from '../../seeds.ts';
import { TOPOLOGIES } from '../../service-levels/deployment.ts';
import { simulateIndexes } from './run.ts';

const { SEED } = process.env;
const SEEDS = SEED === undefined ? Array.from({ length: seedCount(1, 100) }, (_, index) => index + 1) : [Number(SEED)];

for (const topology of TOPOLOGIES) {
  test(`${topology}: under faults, every index equals a scan and no unique value occurs twice`, async () => {
    for (const seed of SEEDS) await simulateIndexes(topology, seed);
  });
}
