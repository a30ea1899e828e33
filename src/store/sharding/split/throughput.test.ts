// Slow: the quick run omits this file.
/**
 * Splits, merges and moves must end while writers saturate the disks and links. All sizes are 1/64 of their defaults,
 * so the links stand for 64 MB/s and the values for 128 kB.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { put, range } from '../../machine/requests.ts';
import { PlacedCluster } from '../placement/placed.fixture.ts';

const KIB = 1024;
const LIMITS = {
  ...{ historyPageBytesMax: 16 * KIB, pageBytesMax: 16 * KIB, batchBytesMax: 16 * KIB, pipelineBytesMax: 64 * KIB },
  ...{ flushBytes: 128 * KIB, retainedBytes: 256 * KIB },
};
const VALUE = new Uint8Array(2 * KIB);
const GROUP = 2;

/** Writers that each send their next put as soon as the last one has ended. */
class Load {
  readonly store: PlacedCluster;
  readonly outcomes = new Map<string, number>();
  lastWriteAtMs = 0;
  pauseMs = 0;
  sent = 0;
  running = 0;
  isStopped = false;

  constructor(bounds: string[], slowNode = '', seed = 1) {
    const links = [{ to: slowNode, bytesPerSecond: 400 * KIB }];
    const network = { fifo: true, bytesPerSecond: 1024 * KIB, links: slowNode === '' ? [] : links };
    const options = { network, disk: { bytesPerSecond: 2048 * KIB }, paranoid: false, seed };
    this.store = new PlacedCluster(['a', 'b', 'c'], ['d'], options, LIMITS);
    this.store.growBy({ bounds, movesMax: 0 });
    for (const group of this.store.map.groups.keys()) this.store.move(group, ['a', 'b', 'c']);
  }

  start(writers: number, timeoutMs = 5_000): void {
    this.lastWriteAtMs = this.store.simulation.nowMs;
    this.running += writers;
    for (let writer = 0; writer < writers; writer += 1) this.write('ab'.charAt(writer % 2), timeoutMs);
  }

  private write(node: string, timeoutMs: number): void {
    const { store } = this;
    this.sent += 1;
    const request = put(bytes(`${'gt'.charAt(this.sent % 2)}${this.sent}`), VALUE);
    store.onOutcome(store.begin({ type: 'request', request, principal: TRUSTED }, node, timeoutMs), (outcome) => {
      const name = 'reason' in outcome ? outcome.reason : outcome.type;
      this.outcomes.set(name, (this.outcomes.get(name) ?? 0) + 1);
      if (name === 'answered') {
        this.pauseMs = Math.max(this.pauseMs, store.simulation.nowMs - this.lastWriteAtMs);
        this.lastWriteAtMs = store.simulation.nowMs;
      }
      if (this.isStopped) this.running -= 1;
      else this.write(node, timeoutMs);
    });
  }

  endsWithin(ms: number, isDone: () => boolean): boolean {
    const { simulation } = this.store;
    return simulation.run({ until: isDone, untilMs: simulation.nowMs + ms }) === 'condition';
  }

  /** Stops the writers, and checks that the store has exactly the writes that it has acknowledged. */
  finish(): string[] {
    this.store.wait(200);
    this.isStopped = true;
    this.store.until(() => this.running === 0);
    const response = this.store.call(range(bytes('a'), { end: bytes('z'), countOnly: true }));
    assert.partialDeepStrictEqual(response, { count: this.outcomes.get('answered') }, `${[...this.outcomes]}`);
    return [...this.outcomes.keys()].sort();
  }
}

const CHANGES = {
  split: { bounds: [], request: { type: 'split', at: 'm' }, shards: 2 },
  merge: { bounds: ['m'], request: { type: 'merge', at: 'm' }, shards: 1 },
} as const;

for (const [name, { bounds, request, shards }] of Object.entries(CHANGES)) {
  test(`a ${name} finishes under a saturating load, pauses writes for less than a second, and fails no write`, () => {
    const load = new Load([...bounds]);
    load.start(48);
    load.store.wait(500);
    assert.equal(load.store.wish(request), null);
    assert(load.endsWithin(10_000, () => load.store.map.shards.length === shards));
    assert.deepEqual(load.finish(), ['answered']);
    assert(load.pauseMs < 1_000, `writes paused for ${load.pauseMs} ms`);
  });
}

test('the purge after a split finishes under a saturating load, so that the range can split again', () => {
  const load = new Load([]);
  load.start(48);
  assert.equal(load.store.wish({ type: 'split', at: 'x' }), null);
  load.store.until(() => load.store.map.shards.length === 2);
  assert(load.endsWithin(10_000, () => load.store.replica('a', GROUP)?.machine.splitState.phase === 'settled'));
});

test('under overload, the writes that a split cannot admit in time are refused and not executed', () => {
  const load = new Load([]);
  load.start(8);
  load.store.wait(5_000);
  assert.equal(load.store.wish({ type: 'split', at: 'm' }), null);
  load.store.until(() => load.store.replica('a', GROUP)?.machine.splitState.phase === 'held');
  load.store.wait(50);
  load.start(300, 1_000);
  load.store.wait(1_000);
  assert.deepEqual(load.finish(), ['answered', 'overloaded']);
  assert.equal(load.store.map.shards.length, 1, 'the split must outlast the load');
});

test('under overload, the writes that still wait when a split ends are executed or refused', () => {
  // In most seeds, some of the released writes time out with an unknown outcome.
  const load = new Load([], '', 5);
  load.start(8);
  load.store.wait(300);
  assert.equal(load.store.wish({ type: 'split', at: 'x' }), null);
  load.store.until(() => load.store.replica('a', GROUP)?.machine.splitState.phase === 'held');
  load.start(200, 1_000);
  load.store.until(() => load.store.map.shards.length === 2);
  load.store.wait(1_000);
  assert.deepEqual(load.finish(), ['answered', 'overloaded']);
});

const MOVES = {
  move: [{ type: 'move', group: GROUP, to: ['a', 'b', 'd'] }],
  drain: [
    { type: 'drain', node: 'c' },
    { type: 'grow', settings: { movesMax: 1 } },
  ],
} as const;

for (const [name, requests] of Object.entries(MOVES)) {
  test(`in a ${name}, the new replica catches up although its link is slower than the writers`, () => {
    const load = new Load([], 'd');
    load.start(48);
    load.store.wait(1_000);
    for (const request of requests) assert.equal(load.store.wish(request), null);
    assert(load.endsWithin(20_000, () => load.store.isAt(GROUP, ['a', 'b', 'd'])));
    assert.deepEqual(load.finish(), ['answered']);
    assert(load.pauseMs < 1_000, `writes paused for ${load.pauseMs} ms`);
  });
}
