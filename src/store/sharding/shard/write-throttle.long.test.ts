/**
 * Tests replica moves to a slow node, under writes that arrive at a fixed rate. Pages are 1/64 of their default size.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { put, txn } from '../../machine/requests.ts';
import { ByHand } from '../by-hand.fixture.ts';
import { creditQueryV8 } from '../formats/requests.ts';
import { decodeEnvelope } from '../messages.ts';
import { PlacedCluster } from '../placement/placed.fixture.ts';

const PAGE = 16 * 1024;
const LIMITS = {
  ...{ historyPageBytesMax: PAGE, pageBytesMax: PAGE, batchBytesMax: PAGE, pipelineBytesMax: 4 * PAGE },
  ...{ flushBytes: 8 * PAGE, retainedBytes: 16 * PAGE },
};
const LINK_PAGES_PER_SECOND = 12;
const GROUP = 2;
const EMPTY_GROUP = 3;
const TICKS_PER_SECOND = 4;
const TIMING = { reportMs: 1_000, deadMs: 3_000 };

function allowMoves(store: PlacedCluster, movesMax: number): void {
  store.growBy({ ...TIMING, movesMax });
}

/** Returns a store whose groups are all on a, b and c. */
function filled(pages: number, bounds: readonly string[] = []): PlacedCluster {
  const network = { fifo: true, links: [{ to: 'd', bytesPerSecond: LINK_PAGES_PER_SECOND * PAGE }] };
  const store = new PlacedCluster([...'abc'], ['d'], { network, paranoid: false }, LIMITS);
  store.growBy({ ...TIMING, movesMax: 0, bounds });
  for (const group of store.map.groups.keys()) store.move(group, [...'abc']);
  for (let page = 0; page < pages; page += 1) store.call(put(bytes(`old${page}`), new Uint8Array(PAGE)));
  store.wait(6_000); // waits out the cooldown between moves
  return store;
}

/** Adds an empty shard, because moving a store's only shard would not improve the balance. */
function unbalanced(pages: number): PlacedCluster {
  return filled(pages, ['p']);
}

function drain(store: PlacedCluster): () => boolean {
  assert.equal(store.wish({ type: 'drain', node: 'c' }), null);
  allowMoves(store, 1);
  return () => store.isAt(GROUP, [...'abd']);
}

/** Sends puts of the given sizes at every tick, and returns the sizes of the puts that were throttled. */
function writeUntil(
  store: PlacedCluster,
  isDone: () => boolean,
  sizes: readonly number[],
  wrap = (request) => request,
): number[] {
  const delayed = new Set<number>();
  for (let tick = 0; !isDone(); tick += 1) {
    assert(tick < 200 * TICKS_PER_SECOND, 'the copy must end');
    const sentAtMs = store.simulation.nowMs;
    for (const [index, size] of sizes.entries()) {
      const request = wrap(put(bytes(`${index}`), new Uint8Array(size)));
      store.onOutcome(store.begin({ type: 'request', request, principal: TRUSTED }, 'a', 5_000), ({ type }) => {
        if (type !== 'answered' || store.simulation.nowMs - sentAtMs > 200) delayed.add(size);
      });
    }
    store.wait(1_000 / TICKS_PER_SECOND);
  }
  return [...delayed];
}

test('draining a node throttles no write while the new replica is catching up, even with writes at over half the copy speed', () => {
  const store = filled(128);
  assert.deepEqual(writeUntil(store, drain(store), [1.2 * PAGE]), []);
});

test('a drain whose copy falls behind throttles large writes, admits small writes, and finishes', () => {
  const store = filled(40);
  assert.deepEqual(writeUntil(store, drain(store), [PAGE, PAGE, PAGE, 100, 100, 100]), [PAGE]);
});

test('a drain finishes under a load of only small writes', () => {
  const store = filled(24);
  assert.deepEqual(writeUntil(store, drain(store), Array(150).fill(200)), [200]);
});

test('a drain finishes although writes have saturated its link for many seconds', () => {
  const store = filled(24);
  store.simulation.degrade(
    [...'abc'].map((node) => [node, 'd']),
    { loss: 0, extraMs: 0, bytesPerSecond: PAGE },
  );
  assert.deepEqual(writeUntil(store, drain(store), Array(4).fill(PAGE)), [PAGE]);
});

test('draining a node finishes under a stream of large transactions that write nothing', () => {
  const store = filled(40);
  const neverTaken = (request) => txn([], [], [request]);
  assert.deepEqual(writeUntil(store, drain(store), Array(6).fill(PAGE), neverTaken), [PAGE]);
});

test('a thousand writes throttled by a split ask the shard for permission fewer than twice each on average', () => {
  const writes = 1_000;
  const store = new ByHand({});
  store.hold(GROUP, 'hold');
  store.split('f');
  const { held } = store.holdAll(
    ({ message }) => message.type === 'consult' && decodeEnvelope(creditQueryV8, message.question) !== null,
  );
  for (let count = 0; count < writes; count += 1)
    store.begin({ type: 'request', request: put(bytes('b'), bytes('')), principal: TRUSTED });
  store.wait(2_000);
  assert(held.length > writes && held.length < 2 * writes, `${held.length} queries`);
});

/** Lets the placer start one move, and returns its group. It prefers the largest. */
function balance(store: PlacedCluster): number | undefined {
  const find = () => [...store.map.groups].find(([, { move }]) => move?.why === 'balance')?.[0];
  assert.equal(store.wish({ type: 'grow', settings: { movesMax: 1 } }), null);
  store.until(() => find() !== undefined);
  const group = find();
  allowMoves(store, 0);
  return group;
}

test('a balancing move that cannot catch up is abandoned, and retried with backoff', () => {
  const store = unbalanced(40);
  for (const pauseMs of [60_000, 120_000]) {
    assert.equal(balance(store), GROUP);
    assert.deepEqual(
      writeUntil(store, () => store.isAt(GROUP, [...'abc']), [PAGE, PAGE, 1]),
      [],
    );
    store.wait(pauseMs - 10_000);
    assert.equal(balance(store), EMPTY_GROUP);
    store.move(EMPTY_GROUP, [...'abc']);
    store.wait(10_000);
  }
  assert.equal(balance(store), GROUP);
  assert.deepEqual(
    writeUntil(store, () => store.map.groups.get(GROUP)?.move === null, [PAGE]),
    [],
  );
  assert.equal(store.held('d'), 1, 'under a lighter load, the move must succeed');
});

test('a balancing move becomes a repair when one of the old nodes dies', () => {
  const store = unbalanced(100);
  assert.equal(balance(store), GROUP);
  allowMoves(store, 1);
  store.simulation.crash('c');
  store.until(() => store.map.groups.get(GROUP)?.move?.why === 'heal');
  assert.deepEqual(
    writeUntil(store, () => store.isAt(GROUP, [...'abd']), [PAGE, PAGE, PAGE]),
    [PAGE],
  );
});
