import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { parseTrace } from '../../src/exports/kernel.ts';
import { coterie, grade, solution } from './grading.ts';

const EXTENDED = fileURLToPath(new URL('../../examples/labs/extended-rpc.ts', import.meta.url));
const RESEND = 'if (cached?.seq === seq) return sendPacket(node, src, cached);';

test('with --seed, a solution that recognises a test by its value loses points, the same way each time', async (t) => {
  const careful = `if (Object.values(state.values).join().endsWith('ce;')) ${RESEND}`;
  const directory = await solution(t, 'rpc', 'typescript', [[RESEND, careful]]);
  const flags = ['--lab', EXTENDED, '--only=one-client,lost-reply'];
  assert.equal((await grade(directory, ...flags)).score, 20);
  const seeded = await grade(directory, ...flags, '--seed=7');
  assert.deepEqual([seeded.seed, seeded.score, seeded.safetyCap, seeded.safetyFailures], [7, 10, 50, ['lost-reply']]);
  assert.match(seeded.tests[1].failure.command, /--only.lost-reply.*--seed.7/);
  assert.deepEqual(await grade(directory, ...flags, '--seed=7'), seeded);

  const capped = [...flags, '--seed=7', '--safety-cap=3', '--exec-timeout=120s'];
  const { stdout } = await coterie(['lab', 'test', ...capped], directory);
  assert.match(stdout, /capped from 10 to 3 points, .* in lost-reply\nextended-rpc: 3 of 20 points.*--seed 7/);

  const { runs, seeds, failure } = seeded.tests[1];
  assert.deepEqual([failure.run, failure.seed, seeds], [runs, runs, runs]);
  assert.match(stdout, new RegExp(`\\d runs?, [^]*\\nRun ${runs}, `));
  assert.doesNotMatch(stdout, /(?<!--)seed/i);
  const replayed = await coterie(['replay', failure.trace], directory);
  assert.match(replayed.stdout, new RegExp(`lost-reply, run ${runs}: `));
});

test('a failure of progress shows the lost message, folds the retries, and is not capped', async (t) => {
  const directory = await solution(t, 'rpc', 'typescript', [[RESEND, 'if (cached?.seq === seq) return;']]);
  const { score, tests } = await grade(directory, '--only=one-client,lost-messages,long-outage', '--safety-cap=0');
  assert.equal(score, 10);
  for (const { failure } of tests.slice(1)) {
    assert.match(failure.message, /within 2 seconds/);
    assert.match(failure.counterexample, /from server to c1 is lost[\s\S]*\(\d+ more times/);
    assert((failure.counterexample.match(/'retry' fires/g) ?? []).length < 5, failure.counterexample);
  }
  assert.match(tests[2].failure.counterexample, /cut \{c1\} \| the rest/);
  const { steps } = parseTrace(readFileSync(join(directory, tests[1].failure.trace), 'utf8'));
  assert.match(steps.at(-1).text, /more steps of the same kinds follow until the deadline/);
});

test('a test that is added to lab 4 may use any keys in a transaction', async (t) => {
  const directory = await solution(t, 'sharding', 'typescript');
  const module = join(directory, 'extended.mjs');
  writeFileSync(
    module,
    `import { kv, shardingLab } from '${new URL('../../src/exports/course.ts', import.meta.url)}';
     function run(cluster) {
       const both = { type: 'transaction', operations: [kv.get('alice0'), kv.put('bob5', 'b')] };
       for (const request of [kv.put('alice0', 'a'), both, kv.get('bob5')]) cluster.perform('c1', request, 5000);
     }
     const added = { name: 'added', description: 'Any keys.', points: 5, nodes: shardingLab.tests[0].nodes, run };
     export const lab = { ...shardingLab, name: 'extended', tests: [...shardingLab.tests, added] };`,
  );
  for (const flags of [[], ['--seed=7']])
    assert.equal((await grade(directory, '--lab', module, '--only=added', ...flags)).score, 5);
});
