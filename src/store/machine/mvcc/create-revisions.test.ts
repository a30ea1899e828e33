import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../kernel/random.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import { DeleteRequest, RangeRequest } from '../../api/kv_pb.ts';
import { StoreMachine } from '../machine.ts';
import { put, txn } from '../requests.ts';

test('ranges by create revision equal a filter and a sort of all keys, at any revision and between writes', () => {
  const random = new Random(1);
  const machine = new StoreMachine(new MemoryStorage(), { limits: { indexNodeEntriesMax: 8 } });
  const read = (options) => machine.read(RangeRequest.of({ key: bytes('k'), end: bytes('l'), ...options }));
  for (let round = 0; round < 1_500; round += 1) {
    const keys = new Set(Array.from({ length: 1 + random.integer(3) }, () => `k${random.integer(150)}`));
    const writes = [...keys]
      .map(bytes)
      .map((key) => (random.integer(2) === 0 ? put(key, key) : DeleteRequest.of({ key })));
    const command = StoreRequest.encode(txn([], writes));
    while (machine.apply(command, { slot: 1, timeMs: 0, principal: '' }) === null);

    const revision = Math.max(1, machine.stats().revision - random.integer(2) * random.integer(100));
    const [min, max] = [0, 1].map(() => random.integer(2) * random.integer(revision));
    const [limit, order] = [random.integer(4), random.integer(2) === 0 ? 'ascend' : 'descend'];
    const all = read({ revision }).kvs;
    const expected = all
      .filter(({ createRevision }) => createRevision >= min && createRevision <= (max || revision))
      .sort((a, b) => (a.createRevision - b.createRevision) * (order === 'ascend' ? 1 : -1));
    const options = { revision, sortBy: 'create', order, limit, minCreateRevision: min, maxCreateRevision: max };
    const { kvs, more, count } = read(options);
    assert.deepEqual(
      [kvs, more, count],
      [expected.slice(0, limit || undefined), limit > 0 && expected.length > limit, all.length],
      `round ${round}: ${JSON.stringify(options)}`,
    );
  }
});
