import assert from 'node:assert/strict';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../../test/support/temporary-directory.ts';
import { open } from '../../../../exports/coterie.ts';
import { salvage } from './salvage.ts';

test('a salvage copies the latest keys without their leases, and overwrites or modifies no existing file', async (t) => {
  const root = temporaryDirectory(t);
  const [source, target] = [join(root, 'source'), join(root, 'target')];
  const store = await open(source);
  await store.put('key', 'old');
  const { revision } = await store.put('key', 'new', { ttlMs: 3_600_000 });
  await assert.rejects(salvage(source, target), { code: 'directoryHeld' });
  await store.close();
  const identity = await readFile(join(source, 'identity.json'), 'utf8');
  await assert.rejects(salvage(target, source), /is not the data directory of a cluster member/);
  await assert.rejects(salvage(source, join(source, 'inside')), /must be outside/);

  assert.deepEqual(await salvage(source, target), { keys: 1, revision, missingShards: [] });
  await assert.rejects(salvage(source, target), /is not empty/);
  assert.equal(await readFile(join(source, 'identity.json'), 'utf8'), identity);
  assert.deepEqual((await readdir(target)).sort(), ['identity.json', 'storage']);
  await using salvaged = await open(target);
  const found = await salvaged.get('key');
  assert.deepEqual([found?.valueText, found?.modRevision, found?.lease], ['new', revision, 0n]);
});
