import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { NODES } from '../../support/nodes.ts';

const SUITES = {
  "the simulator's replacements of Node": ['src/runtimes/programs/**/*.test.ts'],
  'simulated programs': ['src/store/simulated/{isolation.long,embedded/stores}.test.ts'],
  'the store': ['src/store/embedded/open.test.ts'],
};

for (const { name, node, skip } of NODES.filter(({ node }) => node !== process.execPath)) {
  for (const [suite, files] of Object.entries(SUITES)) {
    test(`the tests of ${suite} pass on ${name}`, { skip }, () => {
      const { status, stdout } = spawnSync(node, ['--test', '--test-isolation=none', '--test-reporter=dot', ...files], {
        cwd: join(import.meta.dirname, '../../..'),
        env: { ...process.env, NODE_TEST_CONTEXT: undefined },
        encoding: 'utf8',
      });
      assert.equal(status, 0, stdout);
    });
  }
}
