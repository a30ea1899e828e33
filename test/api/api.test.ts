import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { REFERENCE_ENTRIES, referencePages } from '../../scripts/pages/api-reference.ts';
import { ROOT } from '../support/paths.ts';
import { breaksOf } from './compatibility.ts';
import { reportOf } from './report.ts';

const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8');

test('the public surface', async (t) => {
  const { text, unexported, byEntryPoint } = await reportOf(ROOT);

  await t.test('keeps all that the last release offered', () => {
    const reviewed = Object.values(JSON.parse(read('api/reviewed.json'))).flat();
    const releases = globSync('api/[0-9]*.txt', { cwd: ROOT });
    assert.equal(releases.length, 1, 'api/ must hold the report of the last release, and no older one');
    const breaks = new Set(breaksOf(read(releases[0]), text));
    assert.deepEqual(
      [...breaks].filter((each) => !reviewed.includes(each)),
      [],
      'see "Changing the public surface" in docs/internals/extending.md',
    );
    assert.deepEqual(
      reviewed.filter((each) => !breaks.has(each)),
      [],
      'outdated entries of api/reviewed.json',
    );
  });

  await t.test('exports the types that its signatures name', () => assert.deepEqual(unexported, []));

  await t.test('is what api/current.txt says; "npm run api" updates that file', (t) =>
    t.assert.fileSnapshot(text, join(ROOT, 'api/current.txt'), { serializers: [String] }),
  );

  await t.test('is what docs/reference/api/ says; "npm run api" updates those pages', (t) => {
    const entries = [...byEntryPoint.keys()].filter((entry) => !/^coterie(?:$|\/protocols\/)/.test(entry));
    assert.deepEqual(entries.sort(), REFERENCE_ENTRIES.toSorted());
    for (const [path, page] of referencePages(byEntryPoint))
      t.assert.fileSnapshot(page, join(ROOT, path), { serializers: [String] });
  });
});

test('a removal or an incompatible change is a break, and an optional addition is not', () => {
  const INTERFACE = 'p A: interface A\np A.a: a: string';
  const cases = [
    [false, 'p f: function f(a: string): void', 'p f: function f(a: string, b?: Map<K, V>, { c }?: C): void'],
    [false, 'p f: function f(): void', 'p f: function f(b?: () => void): void'],
    [false, "p T: type T = 'a' | 'b'", "p T: type T = 'a' | 'c' | 'b' | { readonly d: 1; }"],
    [false, 'p f: function f(o: { a: 1; }): void', 'p f: function f(o: { a: 1; readonly b?: 2; }): void'],
    [false, INTERFACE, `${INTERFACE}\np A.b: readonly b?: string\np B: interface B\np B.c: c: string`],
    [false, '(unexported) A: interface A\n(unexported) A.a: a: string', INTERFACE],
    [true, 'p f: function f(a: string): void', 'p g: function g(a: string): void'],
    [true, 'p f: function f(a: string): void', 'p f: function f(a: string, b: string): void'],
    [true, 'p f: function f(a?: string): void', 'p f: function f(a: string): void'],
    [true, 'p f: function f(a: string): void', 'p f: function f(a: number): void'],
    [true, 'p f: function f(b: B): void', 'p f: function f(a?: A, b: B): void'],
    [true, 'p f: function f(a: A, b?: B): void', 'p f: function f(a: A, c?: C, b?: B): void'],
    [true, 'p f: function f(): A', 'p f: function f(): A | null'],
    [true, "p T: type T = 'a' | 'b'", "p T: type T = 'a'"],
    [true, 'p f: function f(o: { a: 1; }): void', 'p f: function f(o: { a: 1; b: 2; }): void'],
    [true, INTERFACE, 'p A: interface A'],
    [true, INTERFACE, `${INTERFACE}\np A.b: b(c?: string): void`],
    [true, '(unexported) A: interface A\n(unexported) A.a: a: string', 'p A: interface A'],
    [true, 'command get --prefix: switch', 'command get --prefix: value'],
    [true, 'metric m: gauge', ''],
  ];
  for (const [isBreak, before, after] of cases) assert.equal(breaksOf(before, after).length > 0, isBreak, after);
});

test('the removal of an entry point or a class is one break, whatever it held', () => {
  const before = 'p A: class A\np A.a: a: string\np B: class B\np B.b: b: string\nq C: class C\nq D: class D';
  assert.deepEqual(breaksOf(before, 'p B: class B'), ['p A was removed', 'p B.b was removed', 'q was removed']);
});
