import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op, open } from '../../../exports/coterie.ts';
import { defaultEmbeddedMemory } from '../../api/memory-setting.ts';

const MIB = 2 ** 20;

test('the memory option takes a size string or bytes, and rejects invalid or too small values', async () => {
  for (const memory of ['64MiB', '1 GB', 100 * MIB]) await (await open(':memory:', { memory })).close();
  for (const [memory, message] of [
    ['10MiB', /memory .* got '10MiB'; the minimum is 64MiB/],
    [256, /the minimum is 64MiB/],
    [-1, /without a sign/],
    [Number.NaN, /whole number of bytes/],
    ['much', /memory must be a size/],
  ] as const) {
    await assert.rejects(open(':memory:', { memory }), { name: 'InvalidArgumentError', message });
  }
});

test("the default leaves half of a container's memory to the application", () => {
  assert.deepEqual(
    [100, 512, 64_000].map((mib) => defaultEmbeddedMemory(mib * MIB) / MIB),
    [64, 256, 2_048],
  );
});

test('a response above half of the memory limit is rejected, but its write is still executed', async () => {
  await using store = await open(':memory:', { memory: '64MiB' });
  await store.put('large', new Uint8Array(MIB));
  const reads = (count: number) => Array.from({ length: count }, () => op.get('large'));
  const commit = (...operations: Parameters<ReturnType<typeof store.txn>['then']>) =>
    store
      .txn()
      .then(...operations)
      .commit();
  await commit(...reads(30));
  await assert.rejects(commit(...reads(40)), { code: 'requestTooLarge', message: /larger than 32 MiB/ });
  await assert.rejects(commit(op.put('written', 'yes'), ...reads(40)), { message: /executed.*larger than 32 MiB/ });
  assert.notEqual(await store.get('written'), null);
});
