import assert from 'node:assert/strict';
import { test } from 'node:test';
import { execute } from '../../../test/support/command.ts';
import { ROOT } from '../../../test/support/paths.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../test/support/tools.ts';
import { IMPORT_OPEN } from './directory.fixture.ts';

test('a shared store needs no permission outside its directory and the code', {
  skip: skipWithoutPosix(),
}, async (t) => {
  const data = temporaryDirectory(t);
  const program = `${IMPORT_OPEN}
    for (let start = 0; start < 2; start += 1) {
      await using store = await open(${JSON.stringify(data)}, { shared: true });
      console.log(await store.increment('count'));
    }`;
  const files = [`--allow-fs-read=${ROOT}`, `--allow-fs-read=${data}`, `--allow-fs-write=${data}`];
  const flags = ['--permission', ...files, '--allow-addons', '--allow-worker', '--allow-net', '--input-type=module'];
  const { stdout, stderr } = await execute(process.execPath, [...flags, '-e', program]);
  assert.equal(stdout, '1\n2\n', stderr);
});
