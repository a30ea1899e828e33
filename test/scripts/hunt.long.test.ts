import assert from 'node:assert/strict';
import { cpSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { execute } from '../support/command.ts';
import { ROOT } from '../support/paths.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

/** Files of which CI runs only a sample, so that only the hunt covers all of their subjects. */
const LEFT_TO_THE_HUNT = [
  'src/cli/commands/lab/check',
  'src/cli/commands/lab/sim',
  'src/lab/histories/consistency/consistency.property',
  'src/lab/histories/isolation/isolation.property',
  'src/protocols/checks',
  'src/protocols/many-states',
  'src/protocols/mistakes',
  'src/protocols/simulations',
  'src/protocols/sizes',
  'src/runtimes/check/process/exactness',
  'src/runtimes/check/process/random',
  'src/studio/analysis/search',
  'src/studio/lessons/working-run',
  'src/studio/views/picture',
  'test/catalogue/planted-bugs',
  'test/course/compiled-languages',
  'test/course/consensus',
  'test/course/grader',
  'test/course/hidden-state',
  'test/course/libraries',
  'test/course/primary-backup',
  'test/course/rpc',
  'test/course/sharding',
  'test/course/teacher',
  'test/e2e/lab/catalogue',
  'test/e2e/lab/external-nodes',
  'test/e2e/package/install',
  'test/e2e/studio/browser',
  'test/e2e/studio/studio-lab',
  'test/e2e/studio/studio-lessons',
  'test/manual/compared',
  'test/manual/lab',
  'test/manual/tutorial',
  'test/questions/questions',
  'test/scripts/benchmarks',
  'test/stacks/stacks',
].map((name) => `${name}.long.test.ts`);

function hunt(flag: string, cwd: string) {
  // Node runs no files from inside a test's own process, which it recognizes by NODE_TEST_CONTEXT.
  return execute(process.execPath, [join(ROOT, 'scripts/hunt.ts'), flag], {
    cwd,
    env: { NODE_TEST_CONTEXT: undefined },
  });
}

test('the hunt lists the files that CI leaves to it', async () => {
  const listed = (await hunt('--list', ROOT)).stdout.split('\n');
  assert.deepEqual(
    LEFT_TO_THE_HUNT.filter((file) => !listed.includes(file)),
    [],
  );
});

test('the hunt runs all cases of a test that a helper declares, and fails with it', async (t) => {
  const project = temporaryDirectory(t);
  symlinkSync(join(ROOT, 'scripts'), join(project, 'scripts'));
  cpSync(join(ROOT, 'test/support/seeds.ts'), join(project, 'test/support/seeds.ts'));
  const files = {
    'package.json': '{ "type": "module" }',
    'test/helper.ts': `import { test } from 'node:test';
      import { everyNth } from './support/seeds.ts';
      export const declare = () => test('cases', () => { throw new Error('cases: ' + everyNth(2, [1, 2, 3])); });`,
    'test/wide.long.test.ts': `import { declare } from './helper.ts'; declare();`,
    'test/other.long.test.ts': `throw new Error('the other file ran');`,
  };
  for (const [file, text] of Object.entries(files)) writeFileSync(join(project, file), text);
  const { code, stdout } = await hunt('--wide', project);
  assert.equal(code, 1);
  assert.match(stdout, /cases: 1,2,3/);
  assert.doesNotMatch(stdout, /the other file ran/);
});

test("the hunt's workflow sets up all that CI's does, before it hunts", () => {
  const read = (name: string) => readFileSync(join(ROOT, `.github/workflows/${name}.yml`), 'utf8');
  const job = /^ {2}test:.*?\.ci\/run "\$PART"/ms.exec(read('ci'))?.[0] ?? assert.fail('ci.yml has no job "test"');
  const steps = job.match(/(?:uses|image|options|go-version): .*|git config .*/g) ?? assert.fail(job);
  const [setup = '', rest = ''] = read('hunt').split('run: .ci/run --install-only');
  assert.deepEqual(
    steps.filter((step) => !setup.includes(step)),
    [],
  );
  assert.match(rest, /run: npm run hunt$/m);
});
