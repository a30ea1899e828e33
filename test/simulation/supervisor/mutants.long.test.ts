/** The supervisor's ordinary seeds must catch each of these changes to the source. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { Worker } from 'node:worker_threads';
import { sample } from '../../support/seeds.ts';

const SEEDS = Array.from({ length: 1_000 }, (_, index) => index + 1);

/**
 * The mutants. `likelySeed` only saves time: if it no longer catches its mutant, the test searches, and prints a seed
 * that does.
 */
const MUTANTS = [
  {
    bug: 'a close takes silent successors as leave to go',
    file: 'membership/may-stop.ts',
    change: ['running.length === 0 && !isNeeded', 'running.length === 0'],
    caughtBy: 'lost quorum',
    likelySeed: 121,
  },
  {
    bug: '/readyz succeeds while open still waits',
    file: 'services/http/probes.ts',
    change: ['open: checkOpen,', ''],
    caughtBy: 'lost quorum',
    likelySeed: 12,
  },
  {
    bug: 'an interrupted join is not resumed',
    file: 'membership/instance.ts',
    change: ['void resumeJoin(member, others);', ''],
    caughtBy: 'stuck deploy',
    likelySeed: 87,
  },
  {
    bug: 'a new host evicts its running predecessor',
    file: 'membership/predecessors.ts',
    change: ['isSuccessor: true', 'isSuccessor: false'],
    caughtBy: 'refusal',
    likelySeed: 2,
  },
  {
    bug: 'the founder takes no notice of the data of others',
    file: 'membership/other-instances.ts',
    change: ['const others = [...cluster].filter(', "const others = [...cluster].filter(() => name !== 'a').filter("],
    caughtBy: 'lost write',
    likelySeed: 61,
  },
];

for (const { bug, likelySeed, ...mutant } of sample(MUTANTS, (_, index) => index === 0)) {
  test(`the supervisor simulation catches that ${bug}`, { timeout: 3_600_000 }, async (t) => {
    const workerData = { ...mutant, seeds: [likelySeed, ...SEEDS] };
    const worker = new Worker(new URL('./mutant.thread.ts', import.meta.url), { workerData });
    t.after(() => worker.terminate());
    const [seed] = await once(worker, 'message');
    assert.notEqual(seed, null, `no seed fails with "${mutant.caughtBy}"`);
    t.diagnostic(`caught by seed ${seed}`);
  });
}
