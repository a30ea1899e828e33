import assert from 'node:assert/strict';
import { test } from 'node:test';
import { put, range } from '../machine/requests.ts';
import { grow, serveMembers } from './served.fixture.ts';

test('a member of a grown store finds what another has written', async (t) => {
  const served = await serveMembers(['a', 'b', 'c']);
  t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
  const key = Uint8Array.of(120);
  await served[0]?.member.call(put(key, key));
  await grow(served, ['m']);
  await served[1]?.member.call(put(key, key));
  assert.partialDeepStrictEqual(await served[2]?.member.call(range(key)), { kvs: [{ version: 2 }] });
});
