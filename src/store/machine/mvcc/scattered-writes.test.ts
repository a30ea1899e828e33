import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { fromByteString } from '../../api/byte-string.ts';
import { LeaseGrantRequest, LeaseRevokeRequest } from '../../api/lease_pb.ts';
import { NO_BYTES } from '../../api/wire.ts';
import { AT, execute, read } from '../execute.fixture.ts';
import { StoreMachine } from '../machine.ts';
import { compact, EVERYTHING, put, range, remove } from '../requests.ts';

const LIMITS = { indexNodeEntriesMax: 16, indexCacheNodes: 40, indexSaveNodesPerStep: 1, writeRowsPerStep: 100 };
const LEASE = 7n;
const KEYS = Array.from({ length: 2_000 }, (_, index) =>
  fromByteString((Math.imul(index, 2654435761) >>> 0).toString(16)),
);

function load(afterPut: (machine: StoreMachine, key: Uint8Array) => void = () => {}): StoreMachine {
  const machine = new StoreMachine(new MemoryStorage(), { limits: LIMITS });
  execute(machine, LeaseGrantRequest.of({ id: LEASE, ttlSeconds: 60 }));
  for (const key of KEYS) {
    execute(machine, put(key, NO_BYTES, { lease: LEASE }));
    afterPut(machine, key);
  }
  return machine;
}

function assertFewDirtyNodes(machine: StoreMachine): void {
  let dirtyNodes = 0;
  while (!machine.save()) dirtyNodes += 1;
  assert.ok(dirtyNodes <= LIMITS.indexCacheNodes, `${dirtyNodes} nodes were dirty`);
}

test('scattered puts, deletes, compactions and rebuilds leave no more dirty nodes than the cache holds', () => {
  const machine = load();
  assertFewDirtyNodes(machine);
  for (const key of KEYS.slice(0, 500)) execute(machine, remove(key));
  assertFewDirtyNodes(machine);
  execute(machine, compact(machine.stats().revision));
  while (machine.stats().sweeping) machine.wake(AT);
  assertFewDirtyNodes(machine);
  const everything = range(EVERYTHING.key, EVERYTHING);
  const before = read(machine, everything);
  machine.derive();
  assertFewDirtyNodes(machine);
  assert.deepEqual(read(machine, everything), before);
  assert.equal(machine.stats().keys, 1_500);
});

test("the keys of a revoked lease count towards the next flush, whatever the command's size", () => {
  const machine = load();
  machine.takeWrittenBytes();
  execute(machine, LeaseRevokeRequest.of({ id: LEASE }));
  assert.equal(machine.stats().keys, 0);
  assertFewDirtyNodes(machine);
  assert.ok(machine.takeWrittenBytes() > 100 * KEYS.length);
  assert.equal(machine.takeWrittenBytes(), 0);
});

test('scattered writes yield often, and what they write does not depend on the cache', () => {
  const [cold, warm] = [true, false].map((isCold) => {
    const costs: { yields: boolean; bytes: number }[] = [];
    const { versions } = load((machine, key) => {
      costs.push({ yields: machine.shouldYield(), bytes: machine.takeWrittenBytes() });
      if (isCold) machine.trim();
      else read(machine, range(key, { end: EVERYTHING.end, limit: 1 }));
    });
    assert.ok(costs.filter(({ yields }) => yields).length > (3 * KEYS.length) / LIMITS.writeRowsPerStep);
    return { costs, rows: [...versions.storage.entries('', MAX_KEY)] };
  });
  assert.deepEqual(cold, warm);
});
