import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../../../src/exports/coterie.ts';
import { JobOutcomes } from '../../../src/store/recipes/queue/records/job-outcomes.ts';
import { simulateDebounce } from './debounce-run.ts';

test('simulation catches a retry of a job that was superseded while it ran', async (t) => {
  t.mock.method(JobOutcomes.prototype, 'supersede', (id) => op.put(`elsewhere/${id}`, ''));
  const search = async (): Promise<void> => {
    for (let seed = 1; seed <= 30; seed += 1) await simulateDebounce(seed);
  };
  await assert.rejects(search, /stale value|too many jobs/);
});
