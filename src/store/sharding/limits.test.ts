/** A client must not be able to make a message, the map or one execution step arbitrarily large. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encode } from '../../exports/kernel.ts';
import { fromByteString } from '../api/byte-string.ts';
import { DEDUPLICATION_TTL_MS } from '../api/deduplication-ttl.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { Versions } from '../machine/mvcc/versions.ts';
import { put, range, txn } from '../machine/requests.ts';
import { ByHand } from './by-hand.fixture.ts';
import { SimulatedCluster } from './cluster.fixture.ts';
import { DEFAULT_SHARDING_LIMITS as LIMITS } from './limits.ts';
import { chooseBounds } from './placement/split-points.ts';
import type { RouterReply } from './router/read.ts';
import { CLIENTS_MAX, DeduplicationTable } from './txn/deduplication.ts';
import { singleKeySpan } from './txn/read-write-set.ts';
import { type Cover, covers, extendCover } from './watch/cover.ts';

const LONG_KEYS = [...'abc\xff'].map((letter) => letter.repeat(100_000));

test('a client that never acknowledges evicts only its own oldest deduplication records, also after a split', () => {
  const ticket = (client: string, sequence: number) => ({ client, sequence, acknowledged: 0 });
  const long = Array(1_000).fill(1);
  const [source, heir] = [new DeduplicationTable(), new DeduplicationTable()];
  source.add(ticket('modest', 1), [7], 7, 0, LIMITS);
  for (let sequence = 1; sequence <= 1_500; sequence += 1) source.add(ticket('greedy', sequence), long, 7, 0, LIMITS);
  heir.inherit({ receipts: source.clients, through: 0, compacted: -1, reprieves: [], leases: [] }, 0);
  assert.equal(heir.find(ticket('greedy', 1)), long);
  for (let sequence = 1_501; sequence <= 3_000; sequence += 1) heir.add(ticket('greedy', sequence), long, 7, 0, LIMITS);
  assert(heir.find(ticket('greedy', 1)) === 'acknowledged');
  assert.equal(heir.find(ticket('greedy', 3_000)), long);
  assert.deepEqual(heir.find(ticket('modest', 1)), [7]);
});

test('a watch poll message stays small however long the watched keys are', () => {
  const cover = LONG_KEYS.map(singleKeySpan).reduce<Cover>(extendCover, []);
  assert(encode(cover).length < 20_000);
  assert.deepEqual(
    [...LONG_KEYS, 'b'].map((key) => covers(cover, key)),
    [true, true, true, true, false],
  );
});

test('a shard with long keys splits at a short boundary key', () => {
  const bounds = chooseBounds(
    LONG_KEYS.map((key) => [key, 1]),
    2,
  );
  assert.deepEqual(
    bounds.map((bound) => [bound[0], bound.length]),
    [['c', 1_024]],
  );
});

test('many concurrent large reads are deferred until there is memory, and no values are sent before then', () => {
  const store = new ByHand({ defersLongResponses: true });
  const key = fromByteString('k');
  store.call(put(key, new Uint8Array(1_000_000)));
  const values = store.holdAll(({ message }) => message.type === 'readReply' && encode(message).length > 1_000_000);
  const job = { type: 'request', request: range(key), principal: TRUSTED } as const;
  const reads = Array.from({ length: 100 }, () => store.begin(job));
  store.wait(100);
  assert.equal(values.held.length, 0);
  assert(reads.every((read) => store.reply<RouterReply>(read).type === 'unfinished'));
  values.lose();
  assert.equal(store.call(range(key)).type, 'range');
});

test('a shard reads no values for a range that its index shows to exceed the response limit', (t) => {
  const store = new ByHand({ defersLongResponses: true });
  for (const key of 'bcd') store.call(put(fromByteString(key), new Uint8Array(100_000)));
  const { mock } = t.mock.method(Versions.prototype, 'read');
  const all = range(fromByteString('a'), { end: fromByteString('z') });
  const read = store.begin({ type: 'request', request: txn([], Array(100).fill(all)), principal: TRUSTED });
  assert.equal(store.reply<RouterReply>(read).type, 'unfinished');
  assert.equal(mock.callCount(), 0);
});

test('a group never evicts a deduplication record early, however many other clients there are', () => {
  const receipts = new DeduplicationTable();
  const ticketOf = (client: number | string) => ({ client: String(client), sequence: 1, acknowledged: 0 });
  for (let client = 0; client <= CLIENTS_MAX; client += 1) receipts.add(ticketOf(client), [7], 7, 0, LIMITS);
  receipts.expire(DEDUPLICATION_TTL_MS - 1, LIMITS);
  assert.deepEqual(receipts.find(ticketOf(0)), [7]);
  assert.deepEqual(
    [0, 'a/router', 'new'].map((client) => receipts.hasCapacityFor(ticketOf(client))),
    [true, true, false],
  );
  receipts.expire(DEDUPLICATION_TTL_MS, LIMITS);
  assert(receipts.hasCapacityFor(ticketOf('new')));
});

test('a reply that is not a list of instructions does not crash a replica manager', () => {
  const cluster = new SimulatedCluster();
  cluster.grow([]);
  for (const reply of [null, [7]]) cluster.simulation.deliver('a', 'steward', { type: 'readReply', id: 0, reply });
  assert.doesNotThrow(() => cluster.wait(10));
});
