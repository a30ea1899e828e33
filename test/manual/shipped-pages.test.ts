import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { dirname, join, normalize } from 'node:path';
import { test } from 'node:test';
import { packedFiles } from '../../scripts/release/packed-files.ts';
import { ROOT } from '../support/paths.ts';

test('what the pages of the package link to is in the package, and no test or page for contributors is', () => {
  const shipped = packedFiles();
  const dead: string[] = [];
  for (const page of shipped.filter((path) => path.endsWith('.md'))) {
    for (const [, link = ''] of readFileSync(join(ROOT, page), 'utf8').matchAll(/\]\((?!https?:|#)([^)#\s]+)/g)) {
      const path = normalize(join(dirname(page), link)).replace(/\/$/, '');
      if (!shipped.some((file) => file === path || file.startsWith(`${path}/`))) dead.push(`${page}: ${link}`);
    }
  }
  assert.deepEqual(dead, []);
  const unwanted = /\.(?:test|fixture|suite)\.ts$|^(?:ARCHITECTURE|CONTRIBUTING|docs\/internals|examples\/libraries)/;
  assert.deepEqual(
    shipped.filter((path) => unwanted.test(path)),
    [],
  );
});
