// Needs its own process: `project.ts` makes one project for each process.
import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseScenario } from '../../src/compat/lab/parse-scenario.ts';
import { coterie, node, project } from './project.ts';

for (const [words, expected] of [
  [['examples/embedded.ts'], /\S/],
  [['examples/simulated-process.ts'], /\S/],
  [['examples/request-reply.ts'], /127\.0\.0\.1:4700.*refused, nothing changed/s],
  [['examples/request-reply/crash-rules.ts', '--seeds', '1'], /nothing.*persisted.*silence.*incarnations/s],
] as const) {
  test(`${words[0]} of version 0.1 runs`, async () => {
    const { code, output } = await node(...words);
    assert.equal(code, 0, output);
    assert.match(output, expected);
  });
}

test('subclasses of the request-reply processes of version 0.1 are simulated', async () => {
  const { code, output } = await coterie('sim', 'examples/request-reply/at-most-once.ts', '--seeds', '3');
  assert.equal(code, 0, output);
  assert.match(output, /3 seeds hold/);
});

test('every scenario file of version 0.1 is read', async () => {
  const names = await readdir(join(project, 'scenarios'));
  assert.equal(names.length, 9);
  for (const name of names) {
    assert.equal(parseScenario(await readFile(join(project, 'scenarios', name), 'utf8'), name).name, name);
  }
});

test('sim --group reports one group of the year of version 0.1', async () => {
  const { code, output } = await coterie('sim', 'scenarios/year-of-a-cluster.jsonc', '--group=1', '--days=3', '--json');
  assert.equal(code, 0, output);
  const { verdict, groups } = JSON.parse(output);
  assert.deepEqual([verdict, groups.map(({ group }) => group)], ['holds', [1]]);
});
