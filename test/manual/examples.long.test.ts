import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { ROOT } from '../support/paths.ts';

/** These pages have their own tests, because their examples need a server, other packages or several files. */
const exclude = ['docs/guide/adapters.md', 'docs/guide/connect.md', 'docs/guide/testing.md'];
const pages = [
  'docs/{clients,concepts,guide}/*.md',
  'docs/operations/{security,space}.md',
  'docs/lab/reference/catalogue-factories.md',
];

for (const name of globSync(pages, { cwd: ROOT, exclude })) {
  const blocks = readFileSync(join(ROOT, name), 'utf8').match(/(?<=```ts\n).*?(?=```)/gs);
  if (blocks === null) continue;
  test(`the examples of ${name} form a program that prints what their comments say`, async ({ signal }) => {
    const code = blocks.join('');
    const flags = ['--conditions=coterie-source', '--input-type=module', '--eval', stripTypeScriptTypes(code)];
    const { stdout, stderr } = await promisify(execFile)(process.execPath, flags, { cwd: ROOT, signal });
    assert.equal(stderr, '');
    assert.deepEqual(stdout.trimEnd().split('\n'), code.match(/(?<=console\.log.*; \/\/ ).*/g));
  });
}
