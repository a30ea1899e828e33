import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Random } from '../../src/kernel/random.ts';
import { LABS } from '../../src/lab/course/labs/index.ts';
import { controllerTests } from '../../src/lab/course/labs/sharding/controller-tests.ts';
import { lab as sharding } from '../../src/lab/course/labs/sharding/index.ts';
import { migrationTests } from '../../src/lab/course/labs/sharding/migration-tests.ts';
import { INITIAL } from '../../src/lab/course/labs/sharding/service.ts';
import { seconds } from '../../src/lab/course/measurement.ts';
import { runTest } from '../../src/lab/course/run.ts';

const SILENT = { call: () => '{"state":{}}' };
/** Has the fields of a view and of a configuration, which are the only replies that tests read. */
const REPLY = { type: 'ok', ...INITIAL, number: 1, primary: 's1', backup: 's2' };

/** Returns the test's own runs, and one for each pair of a scenario and a fault. */
function runsOf({ seeds = 1, run, nodes, faultPoints }) {
  const [from, to] = Object.keys(nodes).filter((node) => nodes[node].role === 'server');
  const point = { message: { from, to }, beforeEvent: [], beforePoint: [], random: new Random(1) };
  const atPoints = (faultPoints?.scenarios ?? []).flatMap((scenario) =>
    faultPoints.faults.map((fault) => ({
      seed: 1,
      run: (cluster) => fault.run(cluster, point, scenario.start(cluster)),
    })),
  );
  return [...Array.from({ length: seeds }, (_, index) => ({ seed: index + 1, run })), ...atPoints];
}

/** Returns what tests ask of a solution. They run to their ends, because every wait succeeds and nothing fails. */
function demandsOf(lab, tests) {
  const deadlines = new Map();
  const requestTypes = new Set();
  const wait = (deadline) => {
    deadlines.set(JSON.stringify(deadline), deadline);
    return REPLY;
  };
  const send = (_node, requests) => {
    for (const { type } of [requests].flat()) requestTypes.add(type);
  };
  const ask = (node, request, deadline) => {
    send(node, request);
    return wait(deadline);
  };
  const ignore = () => {};
  const requests = { submit: send, begin: send, perform: ask, query: ask };
  const replaced = { ...requests, finish: wait, fail: ignore, search: ignore, requireAtMost: ignore };
  for (const labTest of tests) {
    for (const { seed, run } of runsOf(labTest)) {
      const script = (cluster) => run(Object.assign(cluster, replaced));
      const { failure } = runTest(lab, labTest, SILENT, { seed, script, omitted: new Set(), mishaps: null });
      assert.equal(failure, null);
    }
  }
  return { deadlines: [...deadlines.values()], requestTypes };
}

test('the tests of the controller and of migration need no transactions, which students add later', () => {
  const { requestTypes } = demandsOf(sharding, [...controllerTests, ...migrationTests]);
  assert.deepEqual([...requestTypes].toSorted(), ['append', 'get', 'join', 'leave', 'move', 'put', 'query']);
});

for (const lab of LABS) {
  test(`every deadline of ${lab.name} is in its handout, or is explained as a sum of those that are`, () => {
    const handout = readFileSync(new URL(`../../course/${lab.name}/README.md`, import.meta.url), 'utf8');
    const { deadlines } = demandsOf(lab, lab.tests);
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
