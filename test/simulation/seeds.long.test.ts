// Guard: every round of CI includes this file.
import { test } from 'node:test';
import { seedCount } from '../support/seeds.ts';
import { assertHolds } from './holds.ts';

/** The number of seeds of each scenario. `npm run coverage:sim` measures what the wide ranges execute. */
const SEEDS = {
  everything: seedCount(5, 80),
  'native-clients': seedCount(1, 20),
  shards: seedCount(2, 45),
  'link-cut': seedCount(1, 20),
  'dead-shard': seedCount(1, 300),
  partitions: seedCount(1, 20),
  failover: seedCount(1, 20),
  'large-values': seedCount(1, 5),
};
/**
 * Scenarios whose seeds must cover every targeted event. `scenarios.long.test.ts` checks that for the scenarios with
 * one kind of fault.
 */
const MUST_REACH_ALL = ['everything', 'shards', 'partitions'];

for (const [name, count] of Object.entries(SEEDS)) {
  test(`all invariants hold in ${count} seeds of the scenario ${name}`, () =>
    assertHolds(name, count, MUST_REACH_ALL.includes(name)));
}
