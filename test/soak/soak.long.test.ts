import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';

const skip = process.platform !== 'linux' && 'needs Linux';

test('the shop keeps its invariants through a minute of the soak test', { skip }, async ({ signal }) => {
  const out = await mkdtemp(join(tmpdir(), 'coterie-soak-'));
  const words = ['--conditions=coterie-source', join(import.meta.dirname, 'main.ts'), '--minutes', '1', '--out', out];
  const { stdout } = await promisify(execFile)(process.execPath, words, { signal });
  assert.match(stdout, /All invariants hold/);
  assert.doesNotMatch(await readFile(join(out, 'soak.svg'), 'utf8'), /NaN|undefined/);
  await rm(out, { recursive: true }); // a failure keeps the instances' logs
});
