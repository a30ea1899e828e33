import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { LABS } from '../../src/lab/course/labs/index.ts';
import { INITIAL } from '../../src/lab/course/labs/sharding/service.ts';
import { seconds } from '../../src/lab/course/measurement.ts';
import { runTest } from '../../src/lab/course/run.ts';

const SILENT = { call: () => '{"state":{}}' };
/** Has the fields of a view and of a configuration, which are the only replies that tests read. */
const REPLY = { type: 'ok', ...INITIAL, number: 1, primary: 's1', backup: 's2' };

/** Returns the deadlines of a lab's tests. They run to their ends, because every wait succeeds and nothing fails. */
function deadlinesOf(lab) {
  const deadlines = new Map();
  const wait = (deadline) => {
    deadlines.set(JSON.stringify(deadline), deadline);
    return REPLY;
  };
  const ask = (_node, _request, deadline) => wait(deadline);
  const ignore = () => {};
  const replaced = { finish: wait, perform: ask, query: ask, fail: ignore, search: ignore, requireAtMost: ignore };
  for (const labTest of lab.tests) {
    const run = (cluster) => labTest.run(Object.assign(cluster, replaced));
    for (let seed = 1; seed <= (labTest.seeds ?? 1); seed += 1) {
      const { failure } = runTest(lab, { ...labTest, run }, SILENT, { seed, omitted: new Set(), mishaps: null });
      assert.equal(failure, null);
    }
  }
  return [...deadlines.values()];
}

for (const lab of LABS) {
  test(`every deadline of ${lab.name} is in its handout, or is explained as a sum of those that are`, () => {
    const handout = readFileSync(new URL(`../../course/${lab.name}/README.md`, import.meta.url), 'utf8');
    const deadlines = deadlinesOf(lab);
    assert.notEqual(deadlines.length, 0);
    for (const deadline of deadlines) {
      const { ms, because } = typeof deadline === 'number' ? { ms: deadline, because: seconds(deadline) } : deadline;
      const terms = [...because.matchAll(/(?:(\d+) × )?([\d.]+) seconds?/g)];
      for (const [, , length] of terms) assert.match(handout, new RegExp(`(within|at most) \\**${length} second`));
      const sum = terms.reduce((total, [, times = 1, length]) => total + times * length * 1_000, 0);
      assert.equal(sum, ms, because);
    }
  });
}
