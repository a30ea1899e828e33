// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaveFinishedQueues } from '../../../../test/support/finished-queues.ts';
import { connect, op, type Store } from '../../../exports/coterie.ts';
import { realEnvironment } from '../real-environment.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember } from '../served.fixture.ts';
import { QueueCollector } from './queue-collector.ts';
import { queueMetrics } from './queue-metrics.ts';
import { Sampler } from './sampler.ts';

/** Returns a function that makes a new collection each time, and waits for it. */
function collecting({ member }: Served, collector = new QueueCollector(), namespaces: string[] = []) {
  let [nowMs, reads] = [0, 0];
  const sampler = new Sampler(
    collector,
    {
      hasLeader: false,
      isSharded: false,
      catchUp: assert.fail,
      environment: { ...realEnvironment, realNow: () => nowMs, setTimer: () => () => {} },
      call(request) {
        reads += 1;
        return member.call(request, LONG_TIMEOUT);
      },
    },
    namespaces,
  );
  return async () => {
    [nowMs, reads] = [nowMs + 60_000, 0];
    const sample = await sampler.sample();
    const { queues, totals, isComplete } = sample;
    const names = queues.map(({ namespace, name }) => namespace + name).sort();
    return { sample, names, queues, totals: totals.length, isComplete, reads };
  };
}

async function failJob(store: Pick<Store, 'queue'>, name: string): Promise<void> {
  const queue = store.queue(name, { attempts: 1 });
  await using _worker = queue.work(assert.fail, { onError() {} });
  await assert.rejects(queue.result(await queue.add(0)), { code: 'jobFailed' });
}

test('4,100 finished queues do not crowd a queue with jobs out of the metrics, even in a namespace', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  await leaveFinishedQueues(store, 4_100);
  await failJob(store, 'mail');
  await failJob(store.namespace('t1/'), 'mail');
  await store.queue('paused').pause();
  const collect = collecting(served, new QueueCollector(), ['t1/']);
  const { names, queues, totals, isComplete, reads } = await collect();
  assert.deepEqual(names, ['mail', 'paused', 't1/mail']);
  assert.equal(queues.filter(({ counts }) => counts.failed === 1).length, 2);
  assert.deepEqual([totals, isComplete], [4_002, false]);
  assert.ok(reads < 450, `${reads} reads`);

  await store.delete({ prefix: 'queue/finished' });
  const after = await collect();
  assert.deepEqual([after.names, after.totals, after.isComplete], [names, 2, true]);
});

test('with 4,000 finished queues the metrics are complete, and the unlabelled totals include them', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  await leaveFinishedQueues(store, 3_990);
  await leaveFinishedQueues(store.namespace('t1/'), 10);
  await failJob(store, 'mail');
  const { sample, isComplete } = await collecting(served, new QueueCollector(), ['t1/'])();
  assert.equal(isComplete, true);
  const [completed, failed] = queueMetrics(sample, false).map(([, , series]) => series);
  assert.deepEqual([completed, failed], [[[{}, 4_000]], [[{}, 1]]]);
  assert.equal(sample.totals.filter(({ namespace }) => namespace === 't1/').length, 10);
});

test('queues with jobs are reported before queues that are paused or have only results', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  for (let first = 0; first < 1_020; first += 30) {
    const keys = Array.from({ length: 30 }, (_, at) => [
      `queue/a${first + at}/control/paused`,
      `queue/b${first + at}/body/chosen`,
      `queue/b${first + at}/completed/chosen`,
    ]);
    await store.commit({ success: keys.flat().map((key) => op.put(key, '')) });
  }
  await store.queue('mail').add(0);
  const { names, isComplete } = await collecting(served)();
  assert.deepEqual([names.includes('mail'), names.length, isComplete], [true, 1_000, false]);
});

for (const partitions of [0, 3]) {
  test(`a scan too long for one collection resumes in the next, with ${partitions} partitions`, async () => {
    await using served = await serveMember();
    if (partitions > 0) await enableSharding([served], partitions);
    await using store = connect(served.address, LONG_TIMEOUT);
    // Each of these queues has more keys than fit in a page, and the keys that indicate its jobs come last.
    for (const name of ['a', 'b', 'c', 'd', 'e']) {
      await store.queue(name).addMany(Array.from({ length: 150 }, () => ({ value: 0, group: 'g' })));
    }
    await store.namespace('t1/').queue('mail').add(0);
    const collect = collecting(served, new QueueCollector(3), ['t1/']);
    const samples = [];
    for (let count = 0; count < 4; count += 1) samples.push(await collect());
    assert.deepEqual(
      samples.map(({ names }) => names.join()),
      ['a,t1/mail', 'a,b,c,t1/mail', 'a,b,c,d,e,t1/mail', 'a,b,c,d,e,t1/mail'],
    );
    assert.ok(samples.every(({ isComplete }) => !isComplete));
  });
}
