import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../kernel/random.ts';
import { deliver } from '../adversary.ts';
import { gradeTest } from '../grade.ts';
import { KEY_VALUE_VARIATION, keyValueModel, kv } from '../key-value.ts';
import { selectPairs } from './selection.ts';

/** Each server pings the other every 10 ms. The fifth ping has new content. The client replies at once. */
const PINGS = {
  call(line) {
    const { event, node, state = { count: 0 }, message } = JSON.parse(line);
    if (node === 'c1' || event === 'message') {
      const send = message?.src === 'app' ? [{ dest: 'app', body: { type: 'put_ok' } }] : [];
      return JSON.stringify({ state, send });
    }
    const count = state.count + 1;
    const send = [{ dest: node === 's1' ? 's2' : 's1', body: { type: 'ping', phase: count < 5 ? 'early' : 'late' } }];
    return JSON.stringify({ state: { count }, send, timers: [{ name: 'tick', ms: 10 }] });
  },
};

function grade(run, gradingSeed?: number) {
  const start = (cluster) => {
    cluster.runFor(25);
    cluster.submit('c1', [kv.put('x', 'a')]);
  };
  const labTest = {
    name: 'pings',
    description: '',
    points: 1,
    nodes: { s1: { role: 'server' }, s2: { role: 'server' }, c1: { role: 'client' } },
    run() {},
    faultPoints: {
      scenarios: [{ event: 'a request', start }],
      faults: [{ description: 'the receiver crashes', weight: 1, run }],
      withinMs: 100,
      runsMax: 10,
    },
  };
  const lab = { name: 'pings', summary: '', handout: '', model: keyValueModel, variation: KEY_VALUE_VARIATION };
  return gradeTest({ ...lab, tests: [labTest] }, labTest, PINGS, { gradingSeed });
}

test('a message with new content is a point on each link, and its repetitions are not', () => {
  const points: string[] = [];
  const { seeds } = grade((_, { message }) => points.push(`${message.to} ${message.json}`));
  assert.deepEqual(points.toSorted(), ['s1 {"type":"ping","phase":"late"}', 's2 {"type":"ping","phase":"late"}']);
  assert.equal(seeds, 4);
});

test('a failure names the message, the fault and the old messages that shrinking has kept', () => {
  const crashAndReplay = (cluster, { message, beforeEvent }) => {
    cluster.crash(message.to);
    deliver(cluster, beforeEvent);
    cluster.fail('progress', `${message.to} is down`);
  };
  for (const gradingSeed of [undefined, 1, 2, 3]) {
    const { failure } = grade(crashAndReplay, gradingSeed);
    assert.match(
      failure?.message ?? '',
      /^(s\d) is down\nFault point: at 4\d\.\d ms, after a request, \1 has just received 'ping' from s\d\.\nThen the receiver crashes\.$/,
    );
    assert.equal(failure?.run, 3);
    assert.match(failure?.excerpt ?? '', /fault point: s\d has just received 'ping'/);
    assert.deepEqual(grade(crashAndReplay, gradingSeed).failure, failure);
  }
});

test('a limited number of runs is shared by weight, and reaches a rare category with every fault', () => {
  const scenario = {};
  const points = Array.from({ length: 50 }, (_, index) => ({ scenario, category: index === 7 ? 'rare' : 'common' }));
  const faults = [{ weight: 3 }, { weight: 1 }];
  const pairs = selectPairs(points, faults, 8, new Random(1));
  const runsOf = (fault) => pairs.filter((pair) => pair.fault === fault).length;
  assert.deepEqual(faults.map(runsOf), [6, 2]);
  assert.equal(pairs.filter(({ point }) => point.category === 'rare').length, 2);
  assert.equal(selectPairs(points, faults, 1_000, new Random(1)).length, 100);
});
