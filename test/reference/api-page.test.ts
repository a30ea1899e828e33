import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { ROOT } from '../support/paths.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { apiPage } from './api-page.ts';

test('docs/reference/api.md says what the types say', async (t) => {
  const made = temporaryDirectory(t);
  const compiler = join(ROOT, 'node_modules/typescript/bin/tsc');
  const flags = ['-p', 'tsconfig.build.json', '--emitDeclarationOnly', '--noCheck', '--outDir', made];
  await promisify(execFile)(process.execPath, [compiler, ...flags], { cwd: ROOT });
  const index = readFileSync(join(ROOT, 'src/exports/coterie.ts'), 'utf8');
  const declared = (path: string): string =>
    readFileSync(join(made, 'exports', path.replace(/\.ts$/, '.d.ts')), 'utf8');
  const shared = ['../store/api/calls/errors.ts', '../store/api/member-status.ts'].map(declared).join('\n'); // re-exported by the client
  const page = apiPage(index, (path) => `${declared(path)}\n${shared}`);
  t.assert.fileSnapshot(page, join(ROOT, 'docs/reference/api.md'), { serializers: [String] });
  assert.match(page, /^interface QueueOptions/m, 'the page has the types that a file re-exports');
  assert.doesNotMatch(page, /@internal/);
  const report = readFileSync(join(ROOT, 'api/current.txt'), 'utf8');
  assert.deepEqual(
    new Set(page.match(/(?<=^### )\w+$/gm)),
    new Set(report.match(/(?<=^coterie Store\.)\w+/gm)),
    'the page lists every member of Store',
  );
  for (const [, name = ''] of page.matchAll(/^### (\w+)$/gm)) {
    const [, section = ''] = page.split(`### ${name}\n`);
    const [shown = ''] = section.split(/^##/m);
    const isField = /^readonly /m.test(shown);
    assert.ok(isField || /^```ts$/m.test(shown), `${name} has no example`);
  }
});
