import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { seedCount } from '../../support/seeds.ts';
import { runScript } from './run-script.ts';

/**
 * Maximum heap growth per seed. A leaked run would hold 400 kB in the service's array alone, while V8's compiled code
 * grows only a little.
 */
const BYTES_PER_SEED_MAX = 60_000;
const RUNS = seedCount(3, 100);

describe('simulations', () => {
  it('simulations can pass and fail, and leave the process unchanged', async () => {
    assert.deepEqual(await runScript('print-changes.js'), ['passed: true', 'failed: simulationFailed, SyntaxError']);
  });

  it(`a simulation gives the same trace in ${RUNS} runs, and in a process that is busy with real I/O`, async () => {
    const [quiet, disturbed] = await Promise.all([
      runScript('print-traces.js', ...Array(RUNS).fill('2')),
      runScript('print-traces.js', '--disturb', ...Array(5).fill('2')),
    ]);
    assert.equal(quiet.length + disturbed.length, RUNS + 5);
    assert.deepEqual([...new Set([...quiet, ...disturbed])], [quiet[0]]);
  });

  it('finished simulations leak no memory', async () => {
    const [early = 0, late = Number.NaN] = (await runScript('print-memory.js', '30', '80')).map(Number);
    assert.ok((late - early) / 50 < BYTES_PER_SEED_MAX, `${early} bytes after 30 seeds, and ${late} after 80`);
  });
});
