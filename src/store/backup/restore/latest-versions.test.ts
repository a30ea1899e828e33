import assert from 'node:assert/strict';
import { test } from 'node:test';
import { KeyValue } from '../../api/kv_pb.ts';
import { LatestVersions } from './latest-versions.ts';

async function reduce(history, bufferBytesMax) {
  await using versions = new LatestVersions(bufferBytesMax);
  versions.addLease(5n, 10);
  for (const kv of history) await versions.addVersions([KeyValue.encode(kv)]);
  versions.addLease(5n, 50);
  const { id, records } = await versions.finish('origin', () => {});
  const describe = ({ kv, ...rest }) => ({
    ...rest,
    ...(kv && { row: Buffer.from(KeyValue.encode(kv)).toString('hex') }),
  });
  return { id, records: (await Array.fromAsync(records())).map(describe) };
}

test('a history that does not fit in memory gives the same rows and id as its last state', async () => {
  const history = Array.from({ length: 4_000 }, (_, index) => {
    const number = (index * 7_919) % 1_500;
    const key = Buffer.from(`${number >> 2}${'\0'.repeat(number & 3)}`);
    const modRevision = 2 + Math.floor(index / 3);
    return KeyValue.of({
      key,
      modRevision,
      ...(index % 5 > 0 && { version: 1, lease: 5n, value: Buffer.from(`${index}`) }),
    });
  });
  const state = [...new Map(history.map((kv) => [kv.key.toString(), kv])).values()].filter(
    ({ version }) => version > 0,
  );
  const expected = await reduce(state.toReversed());
  assert.equal(expected.records.length, state.length + 1);
  assert.deepEqual(expected.records.at(-1), { type: 'lease', id: 5n, ttlSeconds: 50 });
  assert.deepEqual(await reduce(history, 60_000), expected);
  assert.notEqual((await reduce(state.slice(1))).id, expected.id);
});
