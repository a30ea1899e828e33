import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../exports/coterie.ts';

test('open() takes a read mode and an election timeout, and refuses invalid ones', async () => {
  await using store = await open(':memory:', { reads: 'quorum', electionTimeoutMs: 5_000, heartbeatIntervalMs: 500 });
  await store.put('key', 'value');
  assert.notEqual(await store.get('key'), null);
  for (const [options, message] of [
    [{ hashCheckIntervalMs: '1h' }, /"hashCheckIntervalMs" of open\(\) must be a number/],
    [{ reads: 'fast' }, /"reads" of open\(\) must be one of 'lease', 'quorum'/],
    [{ electionTimeoutMs: 1.5 }, /electionTimeoutMs must be a whole number of milliseconds/],
    [{ electionTimeoutMs: 100, heartbeatIntervalMs: 50 }, /at least 5 times heartbeatIntervalMs/],
  ])
    await assert.rejects(open(':memory:', options), { name: 'InvalidArgumentError', message });
});
