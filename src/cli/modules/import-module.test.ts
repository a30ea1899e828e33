import assert from 'node:assert/strict';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { Process } from '../../exports/kernel.ts';
import { importModule, locate } from './import-module.ts';

describe('a module passed to a command', () => {
  const directory = temporaryDirectory();

  test("gets this program's own copy of the kernel, and may be TypeScript below node_modules", async () => {
    const installed = join(directory, 'node_modules/protocol');
    await mkdir(installed, { recursive: true });
    await writeFile(join(installed, 'other.ts'), "export { Process } from 'coterie/kernel';\n");
    const file = join(installed, 'protocol.ts');
    await writeFile(file, "export { Process } from './other.ts';\nexport const count: number = 1;\n");
    const exports = await importModule(file);
    assert.equal(exports['count'], 1);
    assert.equal(exports['Process'], Process);
  });

  test('resolves to a bundled module if the working directory has no file of that name', () => {
    const before = process.cwd();
    process.chdir(directory);
    try {
      assert.match(locate('examples/lock/naive.ts'), /[/\\]examples[/\\]lock[/\\]naive\.ts$/);
      assert.equal(locate('examples/none.ts'), 'examples/none.ts');
      assert.equal(locate('package.json'), 'package.json');
    } finally {
      process.chdir(before);
    }
  });

  test('may be TypeScript in a package whose modules are CommonJS', async () => {
    await writeFile(join(directory, 'package.json'), '{ "type": "commonjs" }');
    const file = join(directory, 'common.ts');
    await writeFile(file, "import { Process } from 'coterie/kernel';\nexport const known: unknown = Process;\n");
    assert.equal((await importModule(file))['known'], Process);
  });

  test('is reported with its name and the failing line if it cannot be loaded', async () => {
    await assert.rejects(importModule('none.ts'), { code: 'wrongUse', message: /^cannot load none\.ts: / });
    await writeFile(join(directory, 'wrong.ts'), 'export const one = 1;\nexport const two: = 2;\n');
    const file = join(directory, 'whole.ts');
    await writeFile(file, "export * from './wrong.ts';\n");
    await assert.rejects(importModule(file), { message: /^cannot load .*whole\.ts: .*wrong\.ts:2: / });
  });
});
