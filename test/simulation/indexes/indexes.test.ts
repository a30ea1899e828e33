import { test } from 'node:test';
import { TOPOLOGIES } from '../../service-levels/deployment.ts';
import { sample } from '../../support/seeds.ts';
import { SEEDS } from '../faults.ts';
import { simulateBuilds } from './builds.ts';
import { simulateRollout } from './rollout.ts';

for (const topology of TOPOLOGIES) {
  test(`${topology}: under faults, every index equals a scan and no unique value occurs twice`, async () => {
    for (const seed of SEEDS) await simulateBuilds(topology, seed);
  });
}

for (const topology of sample(TOPOLOGIES, (each) => each === 'sharded' || 'SEED' in process.env)) {
  test(`${topology}: through a canary, a rollback and bulk calls, no lookup is wrong, and a build completes each index`, async () => {
    for (const seed of SEEDS) await simulateRollout(topology, seed);
  });
}
