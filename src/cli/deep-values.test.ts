import assert from 'node:assert/strict';
import { test } from 'node:test';
import { visitor } from '../store/console/console.fixture.ts';
import { servedCollections } from './commands/collections/served-collections.fixture.ts';

const { store, cli } = await servedCollections();

test('a job nested too deeply to print yields an error code in the CLI, and does not break the console', async () => {
  await store.queue('mail').add('placeholder', { id: 'deep' });
  const body = (await Array.fromAsync(store.range({ prefix: '' }))).find((kv) => kv.valueText.includes('placeholder'));
  await store.put(body.key, body.valueText.replace('"placeholder"', '['.repeat(50_000) + ']'.repeat(50_000)));
  const { code, stderr } = await cli('queue get mail deep --json');
  assert.deepEqual([code, JSON.parse(stderr).code], [1, 'invalidValue']);
  assert.match(stderr, /a value is nested too deeply/);
  for (const page of ['job?name=mail&id=deep', 'queue?name=mail&state=waiting'])
    assert.equal((await visitor(() => store)(page)).status, 200);
});
