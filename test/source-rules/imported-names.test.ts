import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { globPaths } from '../support/glob.ts';
import { ROOT } from '../support/paths.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { missingImports } from './imported-names.ts';

const directory = temporaryDirectory();

test('every name that a test imports exists', () => {
  const patterns = ['{src,bench,scripts,examples,course}/**/*.{test,suite,fixture}.{ts,js}', 'test/**/*.{ts,js,mjs}'];
  const files = globPaths(patterns, { cwd: ROOT, exclude: ['**/node_modules'] });
  assert.ok(files.includes('test/manual/examples.long.test.ts'));
  const problems = files.flatMap((file) => missingImports(join(ROOT, file)).map((problem) => `${file}: ${problem}`));
  assert.deepEqual(problems, []);
});

test('a missing name is found in static imports, re-exports and awaited imports', () => {
  const write = (name: string, source: string): string => {
    writeFileSync(join(directory, name), source);
    return join(directory, name);
  };
  write('inner.ts', 'export const value = 1; export interface Shape {} export default 1;');
  write('outer.ts', "export * from './inner.ts'; export const Both = 1; export type Both = 1;");
  for (const [statement, name] of [
    ["import { NAME as other } from './outer.ts'", 'value'],
    ["import { NAME } from './outer.ts'", 'Both'],
    ["import type { NAME } from './outer.ts'", 'Shape'],
    ["import { type NAME } from './outer.ts'", 'Shape'],
    ["export { NAME } from './outer.ts'", 'value'],
    ["import * as all from './outer.ts'; all.NAME", 'value'],
    ["import * as all from './outer.ts'; const { NAME, ...rest } = all", 'value'],
    ["const { NAME: other } = await import('./outer.ts')", 'value'],
    ["(await import('./outer.ts')).NAME", 'value'],
    ["const all = await import('./outer.ts'); all['NAME']", 'value'],
    ["import { NAME } from 'coterie'", 'open'],
    ["import { NAME } from 'coterie/testing'", 'simulate'],
    ["import { NAME } from 'node:fs'", 'readFileSync'],
    ["import './NAME.ts'", 'outer'],
    ["void import('./NAME.ts')", 'outer'],
    ["import {} from 'coterie/NAME'", 'testing'],
  ]) {
    assert.deepEqual(missingImports(write('user.ts', statement.replace('NAME', name))), [], statement);
    assert.match(missingImports(write('user.ts', statement.replace('NAME', 'gone'))).join(), /gone/, statement);
  }
  assert.match(missingImports(write('user.ts', "import { Shape } from './outer.ts'")).join(), /only as a type/);
  assert.match(missingImports(write('user.ts', "import one from './outer.ts'")).join(), /no export "default"/);
});
