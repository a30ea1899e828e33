import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numbersBelow } from '../../../../test/support/values.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { afterPrefix, MAX_KEY } from '../../../kernel/storage/storage.ts';
import { fromByteString } from '../../api/byte-string.ts';
import { LeaseGrantRequest, LeaseRevokeRequest } from '../../api/lease_pb.ts';
import { NO_BYTES } from '../../api/wire.ts';
import { AT, execute, read } from '../execute.fixture.ts';
import { StoreMachine } from '../machine.ts';
import { compact, EVERYTHING, put, range, remove } from '../requests.ts';
import { INDEX } from './index-nodes.ts';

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

test("deleting a revoked lease's keys counts towards the flush threshold, although the command is small", () => {
  const machine = load();
  machine.takeWrittenBytes();
  execute(machine, LeaseRevokeRequest.of({ id: LEASE }));
  assert.equal(machine.stats().keys, 0);
  assertFewDirtyNodes(machine);
  assert.ok(machine.takeWrittenBytes() > 100 * KEYS.length);
  assert.equal(machine.takeWrittenBytes(), 0);
});

test('scattered writes yield the event loop often, and the rows they write do not depend on the cache', () => {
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

/** Data rows share buffers of this size. */
const POOL_BYTES = 32 * 1024;

/** A storage that tracks the values that the next flush would write. */
class UnflushedStorage extends MemoryStorage {
  readonly unflushed = new Map<string, Uint8Array>();

  override set(key: string, value: Uint8Array): void {
    this.unflushed.set(key, value);
    super.set(key, value);
  }

  override delete(key: string): void {
    this.unflushed.delete(key);
    super.delete(key);
  }

  /** Returns the memory held by unflushed values. Counts whole buffers, because a view keeps its buffer alive. */
  heldBytes(): number {
    const buffers = new Set(this.unflushed.values().map(({ buffer }) => buffer));
    return buffers.values().reduce((sum, { byteLength }) => sum + byteLength, 0);
  }
}

const scatteredKey = (number: number) => fromByteString((Math.imul(number, 2654435761) >>> 0).toString(16).repeat(4));

/** Returns a machine with 10,000 keys in about 200 leaves, none of which is in memory. */
function reopened(indexCacheNodes: number, storage = new MemoryStorage()): StoreMachine {
  const first = new StoreMachine(storage);
  for (const number of numbersBelow(10_000)) execute(first, put(scatteredKey(number), NO_BYTES));
  while (!first.save());
  const machine = new StoreMachine(storage, { limits: { indexCacheNodes } });
  while (!machine.reload());
  return machine;
}

function decodedLeaves({ node }): number {
  if (node?.type === 'inner') return node.items.reduce((sum, child) => sum + decodedLeaves(child), 0);
  return Number(node?.type === 'leaf');
}

test('scattered writes count towards the flush threshold by the memory they hold, however often a leaf changes', () => {
  const storage = new UnflushedStorage();
  const machine = reopened(40, storage);
  let number = 10_000;
  for (let flushes = 0; flushes < 3; flushes += 1) {
    storage.unflushed.clear();
    let [counted, held] = [0, 0];
    for (let puts = 1; puts <= 1_000; puts += 1, number += 1) {
      execute(machine, put(scatteredKey(number), NO_BYTES));
      counted += machine.takeWrittenBytes();
      if (puts % 100 !== 0) continue;
      held = storage.heldBytes();
      assert.ok(held <= counted + 2 * POOL_BYTES, `${held} bytes are held, but only ${counted} were counted`);
    }
    assert.ok(held > 8 * POOL_BYTES, `only ${held} bytes were written through`);
    assert.ok(counted < 1.5 * held, `${counted} bytes were counted for ${held}`);

    storage.unflushed.clear();
    while (!machine.save());
    const nodes = storage.unflushed.keys().filter((key) => key > INDEX && key < afterPrefix(INDEX));
    assert.ok(nodes.toArray().length <= 40, 'the nodes that were not counted fit into the cache');
  }
});

test('scattered writes count towards the flush threshold after an index rebuild that was flushed but not saved', () => {
  const storage = new UnflushedStorage();
  const machine = reopened(40, storage);
  storage.delete(INDEX);
  while (!machine.reload());
  storage.unflushed.clear();
  for (const number of numbersBelow(1_000)) execute(machine, put(scatteredKey(10_000 + number), NO_BYTES));
  const [counted, held] = [machine.takeWrittenBytes(), storage.heldBytes()];
  assert.ok(held > 8 * POOL_BYTES, `only ${held} bytes were written through`);
  assert.ok(held <= counted + 2 * POOL_BYTES, `${held} bytes are held, but only ${counted} were counted`);
});

test('a scattered write or delete decodes no index leaf, but a range or consecutive writes do', () => {
  const machine = reopened(8_192);
  const { root } = machine.versions.index.nodes;
  for (const number of numbersBelow(25)) execute(machine, put(scatteredKey(10_000 + number), NO_BYTES));
  for (const number of numbersBelow(25)) execute(machine, remove(scatteredKey(number)));
  const split = decodedLeaves(root);
  assert.ok(split <= 6, `${split} leaves were decoded`);
  for (let puts = 0; puts < 5; puts += 1) execute(machine, put(scatteredKey(100), NO_BYTES));
  assert.ok(decodedLeaves(root) > split);
  read(machine, range(EVERYTHING.key, EVERYTHING));
  assert.ok(decodedLeaves(root) > 150);
});

test('after a flush, leaves used by ranges stay decoded, but few leaves from a bulk load do', () => {
  const [unread, scanned] = [false, true].map((isScanned) => {
    const limits = { indexNodeEntriesMax: 8, indexCacheNodes: 1_024 };
    const machine = new StoreMachine(new MemoryStorage(), { limits });
    for (const number of numbersBelow(2_100)) execute(machine, put(fromByteString(`${10_000 + number}`), NO_BYTES));
    if (isScanned) read(machine, range(EVERYTHING.key, EVERYTHING));
    while (!machine.save());
    return decodedLeaves(machine.versions.index.nodes.root);
  });
  assert.equal(scanned, 300);
  assert.ok(unread <= 32, `${unread} leaves are decoded`);
});
