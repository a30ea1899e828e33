/**
 * Runs the production code for joining, readiness and closing under a seeded supervisor. Outside the cases in
 * exceptions.ts, no acknowledged write is lost, every group ends with a quorum, and no member is refused. A deploy that
 * keeps its quorum must also finish.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { seedCount } from '../../support/seeds.ts';
import { EXCEPTIONS } from './exceptions.ts';
import { isSharded, runSeed } from './run.ts';

const REPLAYED = process.env['SEED'];
const SEEDS = REPLAYED ? [Number(REPLAYED)] : Array.from({ length: seedCount(8, 1_000) }, (_, index) => index + 1);
/** An exception that covered more of the seeds would hide faults. */
const EXCUSED_SHARE_MAX = 0.04;

test('deploys, rollbacks, kills, stalls and wiped disks lose no write, quorum or member', {
  timeout: 3_600_000,
}, async (t) => {
  const excused = new Map(EXCEPTIONS.map((name) => [name, new Set<number>()]));
  let [writes, uncheckedSeeds] = [0, 0];
  for (const seed of SEEDS) {
    const { violations, checkedWrites, log } = await runSeed(seed);
    const replay = `SEED=${seed} npm test -- test/simulation/supervisor/supervisor.test.ts`;
    for (const { check, details, excuse } of violations) {
      assert.ok(excuse, `${log.join('\n')}\n\n${check}: ${details}\nReplay: ${replay}`);
      excused.get(excuse).add(seed);
    }
    writes += checkedWrites;
    if (checkedWrites === 0) uncheckedSeeds += 1;
  }
  t.diagnostic(`${SEEDS.length} seeds, ${SEEDS.filter(isSharded).length} with shards`);
  t.diagnostic(`${writes} acknowledged writes found; ${uncheckedSeeds} seeds ended without a quorum to read them`);
  for (const [name, { size }] of excused) {
    t.diagnostic(`${name}: excuses ${size} seeds`);
    assert.ok(size <= 2 + EXCUSED_SHARE_MAX * SEEDS.length, `"${name}" excuses ${size} seeds`);
  }
});

test('a seed replays deterministically', async () => {
  assert.deepEqual(await runSeed(4), await runSeed(4));
});

test('the manual lists every exception', () => {
  const page = readFileSync(new URL('../../../docs/operations/in-service.md', import.meta.url), 'utf8');
  for (const name of EXCEPTIONS) assert.ok(page.includes(`| ${name} |`), name);
});
