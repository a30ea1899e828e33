import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkLab } from '../check-lab.ts';
import { lab as consensus } from '../labs/consensus/index.ts';
import { lab as primaryBackup } from '../labs/primary-backup/index.ts';
import { driveRun } from './driver.ts';
import { performanceOf } from './performance.ts';
import { judgeRun } from './verdict.ts';

const PATIENCE_MS = 240_000;

/** Stands in for the processes of lab 3 with one map. */
class FakeNodes {
  readonly up = new Set<string>();
  readonly values = new Map<string, string>();
  starts = 0;
  listener;

  async start(nodes) {
    this.starts += 1;
    for (const node of nodes) this.up.add(node);
  }

  async kill(nodes) {
    for (const node of nodes) this.up.delete(node);
  }

  deliver(node, request) {
    if (!this.answers()) return;
    const reply = this.execute(request);
    this.listener.onSample('s2', 1, 10);
    setImmediate(() => this.listener.onDeparture(node, 'app', reply));
  }

  answers() {
    return true;
  }

  execute({ type, key, value }) {
    if (type !== 'get') this.values.set(key, type === 'put' ? value : (this.values.get(key) ?? '') + value);
    return { type: `${type}_ok`, value: this.values.get(key) ?? null };
  }
}

async function run(changes = {}, options = {}, plan = consensus.realRun) {
  const nodes = Object.assign(new FakeNodes(), changes);
  const defaults = {
    ...{ durationMs: 3, kills: 2, replyTimeoutMs: PATIENCE_MS, interrupted: new Promise(() => {}), onEvent() {} },
    createNodes: (listener) => Object.assign(nodes, { listener }),
  };
  const record = await driveRun(consensus, plan, Object.setPrototypeOf(options, defaults));
  assert.deepEqual([...nodes.up], []);
  return { record, ...judgeRun(consensus, record) };
}

test('a correct store passes, and every kill and restart is followed by replies', async () => {
  const { result, record } = await run();
  assert.equal(result, 'passed');
  assert.deepEqual(
    record.events.map(({ text }) => text),
    [
      'started s1, s2, s3, c1, c2, c3, c4',
      'all clients reply',
      'killed s2, the busiest server',
      'all clients reply without s2',
      'restarted s2',
      'all clients reply',
      'killed s1, s2, s3, all servers',
      'restarted s1, s2, s3',
      'all clients reply',
    ],
  );
  assert(record.operations.every(({ completeAt }) => completeAt !== null));
});

test('a store that forgets its data in a restart is not linearizable', async () => {
  const requests = function* (client) {
    for (let count = 0; ; count += 1) yield { type: 'append', key: 'x', value: `${client}.${count};` };
  };
  const forgetful = {
    start(nodes) {
      this.values.clear();
      return FakeNodes.prototype.start.call(this, nodes);
    },
  };
  const { result, failures } = await run(forgetful, {}, { ...consensus.realRun, requests });
  assert.deepEqual([result, failures.map(({ property }) => property)], ['failed', ['linearizability']]);
  assert.match(failures[0].message, /not linearizable as a key-value store at key 'x'/);
});

/** Each stops answering at another phase of the run. */
const STALLS = {
  'never answers': [() => false, /within 0\.001 seconds$/],
  'needs the killed server': [({ up }) => up.has('s2'), /after the run had killed s2, the busiest server$/],
  'does not recover from the last restart': [({ starts }) => starts < 3, /after the run had restarted s1, s2, s3$/],
};

for (const [what, [answers, expected]] of Object.entries(STALLS)) {
  test(`a store that ${what} fails`, async () => {
    let hasStalled = false;
    const stalling = {
      answers() {
        hasStalled ||= !answers(this);
        return !hasStalled;
      },
    };
    // A short timeout from the start would depend on the machine's speed.
    const timeout = {
      get replyTimeoutMs() {
        return hasStalled ? 1 : PATIENCE_MS;
      },
    };
    const { result, failures } = await run(stalling, timeout);
    assert.deepEqual([result, failures.map(({ property }) => property)], ['failed', ['progress']]);
    assert.match(failures[0].message, expected);
  });
}

test('a malformed reply, or a message to a node that is unknown or forbidden, fails', async () => {
  for (const [to, expected] of [
    ['app', /its type must be "get_ok"/],
    ['s9', /'s9', which does not exist/],
    ['c2', /must not send/],
  ]) {
    const deliver = function () {
      setImmediate(() => this.listener.onDeparture('c1', to, { type: 'hello' }));
    };
    const { failures } = await run({ deliver });
    assert.equal(failures[0].property, 'interface');
    assert.match(failures[0].message, expected);
  }
});

test('an interrupted run does not pass, and restarts no node afterwards', async () => {
  const { promise: interrupted, resolve } = Promise.withResolvers();
  const onEvent = ({ text }) => text.endsWith('all servers') && resolve();
  const kill = async function (nodes) {
    await FakeNodes.prototype.kill.call(this, nodes);
    await new Promise(setImmediate);
  };
  assert.equal((await run({ kill }, { interrupted, onEvent })).result, 'interrupted');
});

test("a mistake in a teacher's real run is named", async () => {
  const { realRun } = consensus;
  const check = (changes) => () => checkLab({ ...consensus, realRun: { ...realRun, ...changes } }, 'lab.ts');
  assert.throws(check({ clients: ['c9'] }), /'realRun' in lab\.ts: 'clients' must be/);
  assert.throws(check({ reads: [] }), /'reads' must be a list of at least one request/);
  const killing = (nodes) => ({ ...realRun, nextKill: () => ({ nodes, description: '', staysAvailable: true }) });
  await assert.rejects(run({}, {}, killing(['c1'])), /must not kill the client c1/);
  await assert.rejects(run({}, {}, killing(['s9'])), /unknown node 's9'/);
  await assert.rejects(run({}, {}, killing([])), /'nextKill' must return/);
  await assert.rejects(run({}, {}, { ...realRun, requests: () => [].values() }), /must yield without end/);
  await assert.rejects(run({}, {}, { ...realRun, requests: () => [] }), /must be a generator/);
});

test('lab 2 kills a server only after a view with a backup has lasted for the settling time', async () => {
  const killAfter = async (index, viewAt) => {
    let nowMs = 0;
    const cluster = {
      query: async () => viewAt(nowMs),
      async sleep(ms) {
        nowMs += ms;
      },
      fail: (property) => assert.fail(property),
    };
    const { nodes } = await primaryBackup.realRun.nextKill(cluster, index);
    return `${nodes} at ${nowMs}`;
  };
  const changing = (atMs) =>
    atMs < 1_000 ? { number: 1, primary: 's1', backup: 's2' } : { number: 2, primary: 's2', backup: 's3' };
  assert.equal(await killAfter(0, changing), 's2 at 8000');
  assert.equal(await killAfter(2, changing), 's3 at 8000');
  const withoutBackup = () => ({ number: 1, primary: 's1', backup: null });
  await assert.rejects(killAfter(0, withoutBackup), /progress/);
});

test('throughput and latency count the operations that were sent under load', () => {
  const operation = (invokeAt, completeAt) => ({ invokeAt, completeAt });
  const loaded = { fromMs: 1_000, untilMs: 2_000 };
  const measured = [operation(1_000, 1_010), operation(1_010, 1_030), operation(1_030, 3_000)];
  const operations = [operation(0, 999), ...measured, operation(1_500, null), operation(3_000, 3_001)];
  assert.deepEqual(performanceOf({ operations, loaded }), {
    operations: 3,
    seconds: 2,
    operationsPerSecond: 1.5,
    latencyMs: { median: 20, p99: 1_970, max: 1_970 },
  });
  assert.equal(performanceOf({ operations: [], loaded }), null);
});
