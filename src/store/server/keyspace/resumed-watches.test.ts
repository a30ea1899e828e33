// Slow: the quick run omits this file.
// Needs its own process: it counts the rows that the whole process decodes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../../../exports/coterie.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { WatchCreate } from '../../api/watch_pb.ts';
import { nested } from '../../client/kv/transact/commit-if.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { watchParts } from './watch-parts.ts';

const [RANGES, WATCHES, OTHER_WRITES, CHANGES] = [10, 100, 5_000, 5];

for (const isSharded of [false, true]) {
  for (const oldVersions of [0, 300]) {
    test(`watches of ranges with ${oldVersions} old versions share their reads of the missed history, ${isSharded ? 'on shards' : 'on one group'}`, async (t) => {
      await using served = await serveMember();
      const { member } = served;
      if (isSharded) await enableSharding([served], ['z']);
      const write = (count: number, keyOf: (index: number) => string) => {
        const puts = Array.from({ length: count }, (_, index) => op.put(keyOf(index), ''));
        return member.call(op.txn({ success: nested(puts) }), LONG_TIMEOUT);
      };
      for (let range = 0; range < RANGES; range += 1) await write(oldVersions, (index) => `w${range}/${index}`);
      const { revision } = await write(1, () => 'start');
      for (let change = 0; change < CHANGES; change += 1) {
        await write(OTHER_WRITES / CHANGES, (index) => `other/${change}/${index}`);
        await write(RANGES, (range) => `w${range}/changed`);
      }

      const decodes = t.mock.method(KeyValue, 'decode').mock;
      for (let watch = 0; watch < WATCHES; watch += 1) {
        const { key, end } = op.get({ prefix: `w${watch % RANGES}/` });
        const versions: number[] = [];
        for await (const { events } of watchParts(
          member.watches,
          WatchCreate.of({ key, end, startRevision: revision }),
          t.signal,
        )) {
          if (versions.push(...events.map(({ kv }) => kv.version)) === CHANGES) break;
        }
        assert.deepEqual(versions, [1, 2, 3, 4, 5]);
      }
      const rowsMax = 3 * (WATCHES * CHANGES + (oldVersions === 0 ? 0 : OTHER_WRITES));
      assert.ok(decodes.callCount() >= WATCHES * CHANGES, 'the test must count the rows that watches read');
      assert.ok(decodes.callCount() <= rowsMax, `${decodes.callCount()} rows were read`);
    });
  }
}
