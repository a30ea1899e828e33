import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage, Random } from '../../../exports/kernel.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { rowKey } from './row.ts';
import { Versions } from './versions.ts';

const isWanted = (key: string) => key.startsWith('a');
const wantedIn = (rows: Iterable<readonly [string, Uint8Array]>) =>
  [...rows].filter(([, row]) => isWanted(toByteString(KeyValue.decode(row).key))).map(([at]) => at);

function write(versions: Versions, key: string, modRevision: number): void {
  versions.append(
    key,
    KeyValue.of({ key: fromByteString(key), modRevision, createRevision: modRevision, version: 1 }),
    0,
    undefined,
  );
}

test('the cached recent rows match a storage scan, also after late commits and purges', () => {
  const random = new Random(1);
  const versions = new Versions(new MemoryStorage());
  for (let first = 100; first < 500; first += 4) {
    for (const revision of random.shuffle([first, first + 1, first + 2, first + 3])) {
      const key = `${random.pick(['a', 'b'])}${revision}`.padEnd(2_000);
      write(versions, key, revision);
      if (random.chance(0.1)) versions.purgeOldest(key);
      const [from, to] = [rowKey(first - random.integer(40), 0), rowKey(first + random.integer(5), 0)];
      assert.deepEqual(wantedIn(versions.newestRows(from, to, isWanted)), wantedIn(versions.storage.entries(from, to)));
    }
  }
});

test('an up-to-date reader causes no storage scan, and still finds rows added by a snapshot', (t) => {
  const storage = new MemoryStorage();
  const versions = new Versions(storage);
  const count = () => wantedIn(versions.newestRows(rowKey(2, 0), rowKey(9, 0), isWanted)).length;
  const scans = t.mock.method(storage, 'entries').mock;
  assert.equal(count(), 0);
  write(versions, 'a2', 2);
  assert.deepEqual([count(), scans.callCount()], [1, 0]);
  write(new Versions(storage), 'a3', 3);
  while (!versions.reload());
  assert.equal(count(), 2);
});
