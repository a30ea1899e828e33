import { test } from 'node:test';
import { fuzzAdministration } from './fuzz/admin/fuzzer.ts';

// To repeat one seed: node --test --test-name-pattern='seed 7$' test/admin-fuzz.long.test.ts
for (let seed = 3; seed <= 40; seed += 1) {
  test(`every member survives odd administrative requests and restarts: seed ${seed}`, async () => {
    await fuzzAdministration(seed, 80);
  });
}
