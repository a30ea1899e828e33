import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { NODES } from '../../support/nodes.ts';
import { sample } from '../../support/seeds.ts';

const SUITES = {
  "the simulator's replacements of Node": ['src/runtimes/programs/**/*.test.ts'],
  'simulated programs': ['src/store/simulated/{isolation.long,embedded/stores}.test.ts'],
  'the store': ['src/store/embedded/open.test.ts'],
};

for (const { name, node, skip } of NODES.filter(({ node }) => node !== process.execPath)) {
  const NODE_OPTIONS = name.startsWith('Node 22') ? `--import=${import.meta.resolve('./lower-using.ts')}` : '';
  // install.long.test.ts also opens a store on each version.
  const suites = sample(Object.entries(SUITES), ([each]) => each !== 'the store' || name.startsWith('Node 22'));
  for (const [suite, files] of suites) {
    test(`the tests of ${suite} pass on ${name}`, { skip }, () => {
      const { status, stdout } = spawnSync(
        node,
        ['--test', '--experimental-test-isolation=none', '--test-reporter=dot', ...files],
        {
          cwd: join(import.meta.dirname, '../../..'),
          env: { ...process.env, NODE_OPTIONS, NODE_TEST_CONTEXT: undefined },
          encoding: 'utf8',
        },
      );
      assert.equal(status, 0, stdout);
    });
  }
}
