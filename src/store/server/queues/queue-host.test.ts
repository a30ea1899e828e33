// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually } from '../../../../test/support/until.ts';
import { open } from '../../../exports/coterie.ts';
import { UnknownOutcomeError } from '../../api/calls/errors.ts';
import { QueueStreams } from '../../client/backends/queue-streams.ts';
import { ThreadQueues } from '../../embedded/member/thread-queues.ts';
import { requestLimitsOf } from '../../machine/validate.ts';
import { replicaName, shardsForSpan } from '../../sharding/map.ts';
import { enableSharding, serveMember, serveMembers } from '../served.fixture.ts';
import { connectTo, recordSteps, runJob } from './queue-host.fixture.ts';
import { QueueHost } from './queue-host.ts';

const echo = ({ value }) => value;

async function startCluster(t) {
  const cluster = await serveMembers(['a', 'b', 'c']);
  t.after(() => Promise.all(cluster.map((served) => served[Symbol.asyncDispose]())));
  const leader = await eventually(() => cluster.find(({ member }) => member.status().leader === member.name));
  const followers = cluster.filter((served) => served !== leader);
  return { cluster, leader, followers, steps: recordSteps(cluster) };
}

/** Runs jobs until ten in a row were dispatched entirely by the given member. */
function runJobsUntilAt(store, steps, member) {
  return eventually(async () => {
    steps.length = 0;
    for (let count = 0; count < 10; count += 1) await runJob(store);
    return steps.length > 0 && steps.every((name) => name === member());
  }, 'the dispatcher to move');
}

test("the workers of many clients share the leader's dispatcher, which has one set of watches", async (t) => {
  const { cluster, leader, steps } = await startCluster(t);
  const watches = t.mock.method(leader.member.watches, 'openWatch').mock;
  const ran = new Set();
  for (let index = 0; index < 9; index += 1)
    connectTo(t, cluster[index % 3])
      .queue('mail')
      .work((job) => ran.add(index) && job.value);
  const producer = connectTo(t, leader);
  await eventually(() => runJob(producer).then(() => ran.size === 9));
  await runJobsUntilAt(producer, steps, () => leader.member.name);
  const isOfWorkers = ({ arguments: [{ key }] }) => Buffer.from(key).includes('workers/');
  assert.equal(watches.calls.filter(isOfWorkers).length, 1);
});

test('the dispatcher moves with the leadership, unless the client is pinned to one member', async (t) => {
  const { leader, followers, steps } = await startCluster(t);
  const store = connectTo(t, leader);
  const worker = store.queue('mail').work(echo);
  await runJobsUntilAt(store, steps, () => leader.member.name);
  await leader.member.transferLeadership(followers[0].member.name);
  await runJobsUntilAt(store, steps, () => followers[0].member.name);
  await worker.close();
  const pinned = connectTo(t, followers[1], { discover: false });
  pinned.queue('mail').work(echo);
  await runJobsUntilAt(pinned, steps, () => followers[1].member.name);
});

test("in a sharded store the dispatcher follows the leader of the queue's shard", async (t) => {
  const { cluster, leader, steps } = await startCluster(t);
  await enableSharding(cluster, ['m']);
  const store = connectTo(t, leader);
  store.queue('mail').work(echo);
  const [{ group }] = shardsForSpan(leader.member.core.machine.state.map, { single: true, from: 'queue/' });
  const shardLeader = () => leader.member.node.inspect(replicaName(group)).election.leader;
  for (let moves = 0; moves < 2; moves += 1) {
    const heir = cluster.find(({ member }) => member !== leader.member && member.name !== shardLeader()).member.name;
    await eventually(() => {
      for (const { member } of cluster) member.node.deliver(replicaName(group), { type: 'abdicate', heir });
      return shardLeader() === heir;
    });
    await runJobsUntilAt(store, steps, () => heir);
  }
});

test('each job runs once if the member with the dispatcher stops', async (t) => {
  const { leader, followers, steps } = await startCluster(t);
  const queue = connectTo(t, followers[0]).queue('mail');
  const values = Array.from({ length: 600 }, (_, value) => value);
  await queue.addMany(values.map((value) => ({ value, ...(value % 3 === 0 && { group: `${value % 7}` }) })));
  const ran = [];
  const handle = ({ value }) => {
    if (ran.push(value) === 200) void leader[Symbol.asyncDispose]();
  };
  const workers = followers.map((served) =>
    connectTo(t, served).queue('mail').work(handle, { concurrency: 5, ttlSeconds: 60 }),
  );
  await eventually(async () => Object.values(await queue.counts()).every((count) => count === 0));
  assert.deepEqual(
    ran.sort((a, b) => a - b),
    values,
  );
  assert(workers.every(({ signal }) => !signal.aborted) && steps.at(-1) !== leader.member.name);
});

test("a worker moves away from a leader whose dispatcher's requests all fail", async (t) => {
  const { leader, steps } = await startCluster(t);
  const store = connectTo(t, leader);
  store.queue('mail').work(echo, { onError: () => {} });
  await runJobsUntilAt(store, steps, () => leader.member.name);
  const { call } = leader.member;
  leader.member.call = (request, options) =>
    options?.client?.startsWith('queues') ? Promise.reject(new UnknownOutcomeError()) : call(request, options);
  await runJob(store);
});

test('each namespace has its own dispatchers, and its own leases for the TTLs of job results', async (t) => {
  const served = await serveMember();
  t.after(served[Symbol.asyncDispose]);
  await enableSharding([served], ['m']);
  const steps = recordSteps([served]);
  const store = connectTo(t, served);
  const prefixes = ['', 't1/', 't1/inner/', 't2/'];
  const views = [store, store.namespace('t1/'), store.namespace('t1/').namespace('inner/'), store.namespace('t2/')];
  for (const [index, view] of views.entries()) view.queue('mail').work(() => index);
  const leases = new Set();
  for (const [index, view] of views.entries()) {
    const id = await view.queue('mail').add('value');
    assert.equal(await view.queue('mail').result(id), index);
    leases.add((await store.get(`${prefixes[index]}queue/mail/completed/${id}`)).lease);
  }
  assert.deepEqual([leases.size, steps.length > 0], [views.length, true]);
});

test('jobs and results of the maximum size are delivered, even if they exceed one frame', async (t) => {
  const served = await serveMember({ requestLimits: requestLimitsOf(16 * 2 ** 20) });
  t.after(served[Symbol.asyncDispose]);
  const queue = connectTo(t, served).queue('mail', { attempts: 1 });
  const result = 'r'.repeat(2 ** 20 - 2);
  const lengths = [1.4, 1.4, 1.6, 15.9, 0.1].map((mib) => Math.round(mib * 2 ** 20));
  const ids = [];
  for (const length of lengths) ids.push(await queue.add('x'.repeat(length)));
  const ran = [];
  queue.work((job) => ran.push(job.value.length) && result, { concurrency: 3 });
  for (const id of ids) assert((await queue.result(id)) === result);
  assert.deepEqual(ran.sort(), lengths.sort());
});

test('a worker that closes on a full store ends in time, and leaves no stream behind', async (t) => {
  const served = await serveMember({ quotaBytes: 100_000 });
  t.after(served[Symbol.asyncDispose]);
  const store = connectTo(t, served);
  const attached = t.mock.method(QueueHost.prototype, 'attach').mock;
  const [isRunning, isFull] = [Promise.withResolvers(), Promise.withResolvers()];
  const errors = [];
  const handle = () => {
    isRunning.resolve();
    return isFull.promise;
  };
  const worker = store.queue('mail').work(handle, { onError: ({ code }) => errors.push(code) });
  await store.queue('mail').add('value');
  await isRunning.promise;
  const detached = t.mock.method(attached.calls.at(-1).result, 'close').mock;
  await eventually(
    async () => (await store.put('filler', 'x'.repeat(50_000)).catch((error) => error)).code === 'noSpace',
  );
  isFull.resolve();
  await eventually(() => errors.includes('noSpace'));
  await worker.close({ timeoutMs: 0 });
  await eventually(() => detached.callCount() === 1);
});

test("an instance's workers use a dispatcher in its member's thread", async (t) => {
  const received = t.mock.method(ThreadQueues.prototype, 'receive').mock;
  const [port] = await freePorts(1);
  await using store = await open(temporaryDirectory(t), { name: 'a', cluster: { a: `127.0.0.1:${port}` } });
  const tenant = store.namespace('t1/');
  const worker = tenant.queue('mail').work(echo);
  await runJob(tenant);
  await worker.close();
  assert(received.callCount() > 0);
});

test("a shared directory's workers use the dispatcher of its owner", async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  const received = t.mock.method(QueueStreams.prototype, 'receive').mock;
  await using owner = await open(directory, { shared: true });
  await using other = await open(directory, { shared: true });
  other.queue('mail').work(echo);
  await runJob(owner);
  assert(received.callCount() > 0);
  await owner.close();
  await runJob(other);
});
