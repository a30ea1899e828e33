/** A group that is down must not stop the healthy groups that split or merge. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { processOf } from '../../../kernel/index.ts';
import { membershipOf } from '../../../protocols/index.ts';
import { fromByteString as bytes } from '../../api/byte-string.ts';
import type { GroupId } from '../../api/shard.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { put, range, txn } from '../../machine/requests.ts';
import { ByHand } from '../by-hand.fixture.ts';
import { NODES } from '../cluster.fixture.ts';
import { CANCEL_FORMAT, replicaName } from '../map.ts';
import { GroupReplica } from '../shard/replica.ts';

const [LOW, MIDDLE, HIGH] = [2, 3, 4];
const set = (key: string) => put(bytes(key), bytes(''));
const REQUESTS = { split: { type: 'split', at: 'd' }, merge: { type: 'merge', at: 'h' } } as const;
const RANGES = { before: ',h,p', split: ',d,h,p', merge: ',p' };

/** Three shards, of which the first splits or merges with the second. */
class Store extends ByHand {
  constructor(format: number = CANCEL_FORMAT) {
    super({ initial: { ...membershipOf(NODES), format } }, { isGrown: false });
    this.grow(['h', 'p']);
    this.settle();
    for (const node of NODES) this.call(range(bytes('a'), { end: bytes('zz') }), node);
  }

  get ranges(): string {
    return this.map.shards.map(({ from }) => from).join();
  }

  wish(wish: object): string | null {
    return this.reply(this.begin({ type: 'wish', wish }));
  }

  phaseOf(group: GroupId): string | undefined {
    const replicas = this.simulation.all(GroupReplica).map(([, { machine }]) => machine);
    return replicas.find(({ shard }) => shard.group === group)?.splitState.phase;
  }

  stop(group: GroupId): () => void {
    const hold = this.holdAll(({ from, to }) => [from, to].some((at) => processOf(at) === replicaName(group)));
    return () => hold.lose();
  }

  /** The last shard fails just before the prepare of a transaction with the first one arrives. */
  leaveInDoubt(): () => void {
    const prepares = this.hold(HIGH, 'prepare');
    const request = txn([], [set('a'), set('y')]);
    this.begin({ type: 'request', request, principal: TRUSTED }, 'c', 1_000);
    this.until(() => prepares.held.length > 0);
    const restart = this.stop(HIGH);
    prepares.lose();
    this.wait(20);
    return restart;
  }

  assertServes(keys: string): void {
    for (const key of keys) {
      const id = this.begin({ type: 'request', request: set(key), principal: TRUSTED }, 'b', 1_000);
      assert.equal(this.outcome(id).type, 'answered', `a put of ${key} fails`);
    }
  }
}

for (const type of ['split', 'merge'] as const) {
  for (const format of [CANCEL_FORMAT - 1, CANCEL_FORMAT]) {
    test(`in format ${format}, a ${type} waits for a transaction in doubt without stopping keys or compaction`, () => {
      const store = new Store(format);
      const restart = store.leaveInDoubt();
      assert.equal(store.wish(REQUESTS[type]), null);
      store.wait(3_000);
      store.assertServes('bej');
      assert.equal(store.call(txn([], [set('c'), set('k')])).type, 'txn');
      assert.deepEqual(
        [store.ranges, store.phaseOf(LOW), store.phaseOf(MIDDLE)],
        [RANGES.before, 'settled', 'settled'],
      );
      restart();
      store.settle();
      assert.deepEqual([store.ranges, store.keys()], [RANGES[type], 'bcejk']);
    });
  }

  test(`a ${type} is not starved by transactions that keep overlapping`, () => {
    const store = new Store();
    const transact = (key: string) => {
      const job = { type: 'request', request: txn([], [set(`e${key}`), set(`x${key}`)]), principal: TRUSTED } as const;
      store.onOutcome(store.begin(job), () => transact(key));
    };
    for (const key of 'abcdef') transact(key);
    assert.equal(store.wish(REQUESTS[type]), null);
    store.until(() => store.ranges === RANGES[type]);
  });
}
