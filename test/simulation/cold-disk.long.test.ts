import { test } from 'node:test';
import { seedCount } from '../support/seeds.ts';
import { assertHoldsWithColdDisk } from './cold-disk.ts';

const seeds = Array.from({ length: seedCount(6, 45) }, (_, index) => 3 + index);

for (const name of ['everything', 'shards', 'partitions', 'bit-rot', 'native-clients'])
  test(`all invariants hold in ${seeds.length} seeds of ${name} with simulated waits for the disk`, () => {
    assertHoldsWithColdDisk(name, seeds);
  });
