import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

const ROOT = join(import.meta.dirname, '..');

for (const name of ['collections.md', 'indexes.md', 'schema-changes.md']) {
  test(`the examples of ${name} form a program that prints what their comments say`, async ({ signal }) => {
    const page = await readFile(join(ROOT, 'docs/guide', name), 'utf8');
    const code = page.match(/(?<=```ts\n).*?(?=```)/gs).join('');
    const flags = ['--conditions=coterie-source', '--input-type=module', '--eval', stripTypeScriptTypes(code)];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, flags, { cwd: ROOT, signal });
    assert.equal(stderr, '');
    assert.deepEqual(stdout.trimEnd().split('\n'), code.match(/(?<=console\.log.*; \/\/ ).*/g));
  });
}
