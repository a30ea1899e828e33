// Guard: the quick run includes this file.
import assert from 'node:assert/strict';
import { cpSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { execute } from '../../support/command.ts';
import { ROOT } from '../../support/paths.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { readmeExample } from './readme-example.ts';

test("the README's program runs unmodified in a checkout, with the README's command", async (t) => {
  const { program, shown, file, inCheckout } = await readmeExample();
  // Use a stand-in for this checkout, because the real one may already have a reader's copy of the file and its store.
  const cwd = temporaryDirectory(t);
  for (const path of ['package.json', 'scripts/ensure-installed.js', 'bin/check-node.cjs'])
    cpSync(join(ROOT, path), join(cwd, path));
  writeFileSync(join(cwd, 'package-lock.json'), '{ "packages": {} }'); // so that nothing is installed through the link
  for (const folder of ['src', 'node_modules']) symlinkSync(join(ROOT, folder), join(cwd, folder), 'junction');
  writeFileSync(join(cwd, file), program);
  const [command, ...words] = inCheckout.split(' ');
  assert.deepEqual(await execute(command, words, { cwd }), { code: 0, stdout: shown, stderr: '' });
});
