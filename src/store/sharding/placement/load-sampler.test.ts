import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Random } from '../../../exports/kernel.ts';
import { fromByteString } from '../../api/byte-string.ts';
import { StoreRequest } from '../../api/command_pb.ts';
import { ALL_KEYS } from '../../api/shard.ts';
import { spanOf } from '../../api/span.ts';
import { put, range, txn } from '../../machine/requests.ts';
import { isReadOnly } from '../../machine/validate.ts';
import { describeBusyShards } from '../../server/describe-shards.ts';
import { LoadSampler } from './load-sampler.ts';
import { PlacedCluster } from './placed.fixture.ts';
import { DEFAULT_SETTINGS } from './settings.ts';

const SHARD = { group: 2, epoch: 1, from: ALL_KEYS.from, to: ALL_KEYS.to, partition: null };
const SETTINGS = { ...DEFAULT_SETTINGS, splitLoad: 1_000 };
const VALUE = new Uint8Array(1_000);

const putAll = (...keys) =>
  txn(
    [],
    keys.map((key) => put(fromByteString(key), VALUE)),
  );
const read = (key) => range(fromByteString(key));
const numbered = (number) => String(number).padStart(5, '0');
const checkout = (prefix, id) =>
  putAll(`${prefix}orders/${id}`, `${prefix}_coterie/index/${id}`, `${prefix}queue/${id}`, `${prefix}stock/${id}`);

/**
 * Runs ten periods of 1,200 requests each, and returns the distinct decisions: a split key, or the reason for not
 * splitting.
 */
function decisionsUnder(draw, { shard = SHARD, sampler = new LoadSampler(), periods = 10 } = {}) {
  const random = new Random(1);
  const machine = { shard, splitState: { phase: 'settled' }, versions: { bytes: 0 } };
  const decisions = new Set();
  for (let count = 1; count <= 1_200 * periods; count += 1) {
    const request = draw(random, count);
    if (request.type === 'range') sampler.countQuery({ type: 'keys', span: spanOf(request), writes: 0 }, shard);
    else if (isReadOnly(request)) sampler.countQuery({ type: 'read', body: StoreRequest.encode(request) }, shard);
    else sampler.countWrite(StoreRequest.encode(request), shard);
    if (count % 1_200 !== 0) continue;
    sampler.measure(machine, SETTINGS, sampler.sinceMs + SETTINGS.reportMs);
    decisions.add(sampler.splitPoint?.at ?? sampler.whyNotSplit);
  }
  decisions.delete(undefined);
  return [...decisions];
}

function assertAllMatch(decisions, pattern) {
  assert.notEqual(decisions.length, 0);
  for (const decision of decisions) assert.match(decision, pattern);
}

describe('a load-based split', () => {
  test('a load-based split divides independent keys near their median', () => {
    assertAllMatch(
      decisionsUnder((random) => putAll(`users/${numbered(random.integer(1_000))}`)),
      /^users\/00[3-6]\d\d$/,
    );
  });

  test('a multi-range read that is sent as one query is counted and sampled once per range', () => {
    const sampler = new LoadSampler();
    const getMany = (random) =>
      txn(
        [],
        [0, 250, 500, 750].map((first) => read(numbered(first + random.integer(250)))),
      );
    assertAllMatch(decisionsUnder(getMany, { sampler }), /^00[3-6]\d\d$/);
    assert.equal(sampler.load, 4 * 1_200);
  });

  test('a split key is rejected if a quarter of the writes straddle it, and accepted if fewer do', () => {
    const withShare = (percent) =>
      decisionsUnder((random) => {
        const key = numbered(random.integer(1_000));
        return random.integer(100) < percent ? putAll(key, ' first', 'last') : putAll(key);
      });
    assert.deepEqual(withShare(35), ['transactions']);
    assertAllMatch(withShare(15), /^\d+$/);
  });

  test('transfers between random accounts do not cause splits near the ends of the shard', () => {
    const account = (random) => `accounts/${numbered(random.integer(1_000))}/balance`;
    assert.deepEqual(
      decisionsUnder((random) => putAll(account(random), account(random))),
      ['transactions'],
    );
  });

  test('the ranges that a write reads count when choosing a split key', () => {
    const scan = range(fromByteString('0'), { end: fromByteString('1') });
    assert.deepEqual(
      decisionsUnder((random) => txn([], [put(fromByteString(numbered(random.integer(1_000))), VALUE), scan])),
      ['transactions'],
    );
  });

  test('keys in other shards are ignored when choosing a split key', () => {
    const draw = (random) => putAll('a', `m${numbered(random.integer(1_000))}`, 'z');
    assertAllMatch(decisionsUnder(draw, { shard: { ...SHARD, from: 'm', to: 'n' } }), /^m\d+$/);
  });

  test('a read-heavy shard is not split if that would make its rare writes cross-shard', () => {
    const draw = (random, count) =>
      count % 2_000 === 0 ? checkout('', count) : read(`orders/${numbered(random.integer(1_000))}`);
    assert.deepEqual(decisionsUnder(draw), ['transactions']);
  });

  test('a load-based split happens once the transactions that prevented it have stopped', () => {
    const sampler = new LoadSampler();
    decisionsUnder((random) => checkout('', random.integer(1_000)), { sampler });
    const reads = (random) => read(`orders/${numbered(random.integer(1_000))}`);
    assert.match(decisionsUnder(reads, { sampler, periods: 32 }).at(-1), /^orders\/\d+$/);
  });

  test('writes to keys that an earlier split has moved away are not counted', () => {
    const sampler = new LoadSampler();
    decisionsUnder((random) => putAll(`t08/${random.integer(1_000)}`), { sampler });
    const draw = (random, count) =>
      count % 100 === 0 ? checkout('t07/', count) : read(`t07/orders/${numbered(random.integer(1_000))}`);
    const shard = { ...SHARD, epoch: 2, to: 't08/' };
    assert.deepEqual(decisionsUnder(draw, { sampler, shard }), ['movingLoad', 'transactions']);
  });

  for (const parent of ['', 'tenants/'])
    for (const [name, tenantAt] of [
      ['64 tenants', (percent) => Math.floor(0.64 * percent)],
      ['three tenants', (percent) => percent % 3],
      ['a busy first tenant and a second', (percent) => (percent < 65 ? 7 : 8)],
      ['a first tenant and a busy second', (percent) => (percent < 35 ? 7 : 8)],
    ])
      test(`the split key falls between ${name} under "${parent}"`, () => {
        const draw = (random) => checkout(`${parent}t${numbered(tenantAt(random.integer(100)))}/`, random.integer(999));
        assertAllMatch(decisionsUnder(draw), new RegExp(`^${parent}t\\d+/$`));
      });

  test("a load-based split does not divide a single tenant's keys", () => {
    assert.deepEqual(
      decisionsUnder((random) => checkout('t07/', random.integer(1_000))),
      ['transactions'],
    );
  });

  test('a shard is not split for one hot key, nor for ascending keys or prefixes', () => {
    assert.deepEqual(
      decisionsUnder((random) => putAll(random.integer(20) === 0 ? 'a/cold' : 'b/hot')),
      ['hotKey'],
    );
    for (const keyAt of [numbered, (count) => `log/${numbered(Math.floor(count / 700))}/${numbered(count)}`])
      assert.deepEqual(
        decisionsUnder((_, count) => putAll(keyAt(count))),
        ['movingLoad'],
      );
  });
});

describe('load sampling in a simulated cluster', () => {
  const boundsOf = (cluster) => cluster.map.shards.slice(1).map(({ from }) => from);

  /** Sends `together` requests at once, every 20 ms. */
  function runLoad(cluster, requestAt, { rounds = 60, together = 1 } = {}) {
    for (let round = 0; round < rounds; round += 1) {
      const calls = Array.from({ length: together }, () =>
        cluster.begin({ type: 'request', request: requestAt(round), principal: '' }),
      );
      for (const call of calls) cluster.reply(call);
      cluster.wait(20 - (cluster.simulation.nowMs % 20));
    }
  }

  test("a cross-shard transaction counts once in each shard's load, however often it is retried", () => {
    const cluster = new PlacedCluster(['a']).growBy({ bounds: ['m'] });
    const startMs = cluster.simulation.nowMs;
    runLoad(cluster, () => putAll('a', 'z'), { rounds: 30, together: 4 });
    const rate = (1_000 * 120) / (cluster.simulation.nowMs - startMs);
    for (const { shard, load } of cluster.overview().groups)
      if (shard !== null) assert(Math.abs(load / rate - 1) < 0.3, `the load is ${load} at ${rate} requests a second`);
  });

  test('the overview reports why a busy shard is not split, until its load ends', () => {
    const cluster = new PlacedCluster(['a']).growBy({ splitLoad: 30 });
    runLoad(cluster, (round) => putAll(`k${round % 4}`, 'a', 'z'));
    assert.deepEqual(boundsOf(cluster), []);
    assert.match(describeBusyShards(cluster.overview()).join(), /^group 2 is busy but is not split.* cross-shard/);
    cluster.wait(1_000);
    assert.deepEqual(describeBusyShards(cluster.overview()), []);
  });

  for (const [reason, settings] of [
    ['automaticSplitsOff', { movesMax: 0 }],
    ['groupLimit', { bounds: [...'abcdef'] }],
  ])
    test(`the overview reports the placer's reason "${reason}" for not splitting a busy shard`, () => {
      const cluster = new PlacedCluster(['a']).growBy({ splitLoad: 30, ...settings });
      runLoad(cluster, (round) => putAll(`k${round % 4}`));
      assert.deepEqual(
        cluster.overview().groups.flatMap(({ whyNotSplit }) => whyNotSplit ?? []),
        [reason],
      );
    });

  test('a size-based split happens even if it makes transactions cross-shard', () => {
    const cluster = new PlacedCluster(['a']).growBy({ splitLoad: 30, splitBytes: 150_000 });
    runLoad(cluster, (round) => checkout('t07/', round));
    assertAllMatch(boundsOf(cluster), /^t07\/\w+\/$/);
  });

  test('initial ranges and size-based splits put their boundaries between tenants', () => {
    const cluster = new PlacedCluster(['a']);
    const fill = (from, to) => {
      for (let id = from; id < to; id += 1)
        for (let tenant = 0; tenant < 7; tenant += 1) cluster.call(checkout(`tenants/${tenant}/`, id));
    };
    fill(0, 2);
    cluster.growBy({ splitBytes: 45_000 });
    assert.equal(boundsOf(cluster).length, 2);
    fill(2, 5);
    cluster.until(() => boundsOf(cluster).length > 2);
    assertAllMatch(boundsOf(cluster), /^tenants\/\d\/$/);
  });
});
