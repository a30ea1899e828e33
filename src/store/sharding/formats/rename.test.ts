// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { ROOT } from '../../../../test/support/paths.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';

const FIELDS = [
  'purgeAtMs',
  'horizon',
  'reviewAtMs',
  'shardedAt',
  'usedAtMs',
  'isExclusive',
  'initialVoters',
  'passwordHash',
  'tombstones',
];

function samplesFrom(root) {
  return execFileSync(process.execPath, [join(import.meta.dirname, 'capture.fixture.ts'), root], { encoding: 'utf8' });
}

test('renaming fields of runtime classes changes no stored or sent byte', (t) => {
  const copy = temporaryDirectory(t);
  cpSync(join(ROOT, 'package.json'), join(copy, 'package.json'));
  for (const folder of ['kernel', 'replication', 'protocols', 'exports', 'runtimes', 'store'])
    cpSync(join(ROOT, 'src', folder), join(copy, 'src', folder), { recursive: true });

  // As an editor's rename does, this changes identifiers and leaves string literals and file names alone.
  const identifier = new RegExp(`(?<!')\\b(${FIELDS.join('|')})\\b(?!'|\\.ts)`, 'g');
  const renamed = new Set();
  for (const path of readdirSync(join(copy, 'src/store'), { recursive: true }).filter((name) => name.endsWith('.ts'))) {
    const file = join(copy, 'src/store', path);
    writeFileSync(
      file,
      readFileSync(file, 'utf8').replace(identifier, (name) => renamed.add(name) && `${name}Renamed`),
    );
  }

  assert.deepEqual([...renamed].sort(), FIELDS.toSorted());
  assert.equal(samplesFrom(copy), samplesFrom(ROOT));
});
