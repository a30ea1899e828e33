// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { eventually } from '../../../../../test/support/until.ts';
import { QUEUE_STREAMS_MAX } from '../../../api/calls/native-messages.ts';
import { COMPLETION, HELLO, MAIL, PONG } from '../../../api/calls/queue-wire.fixture.ts';
import { encodeHello, encodeToDispatcher } from '../../../api/calls/queue-wire.ts';
import { AuthRequest } from '../../../api/command_pb.ts';
import { prefixEnd, toKey } from '../../../client/kv/bytes.ts';
import { createMemberServer } from '../../etcd.ts';
import { connectTo, recordSteps, runJob } from '../../queues/queue-host.fixture.ts';
import { QueueHost } from '../../queues/queue-host.ts';
import { serveMember } from '../../served.fixture.ts';
import { RawClient } from '../../transport/native/raw-client.fixture.ts';
import { hashPassword } from '../auth/passwords.ts';

const ANN = { user: 'ann', password: 'secret' };
const ROOT = { user: 'root', password: 'secret' };
const HASH = await hashPassword('secret', '', 'scrypt');
const STEP = { type: 'step', completed: 0, jobs: [], token: 2, sentAtMs: 0 };
const echo = ({ value }) => value;

async function start(t) {
  const served = await serveMember();
  t.after(served[Symbol.asyncDispose]);
  const change = async (action, fields = {}) =>
    assert.equal((await served.member.call(AuthRequest.of({ action, ...fields }))).type, 'auth');
  const permit = (prefix, type = 'readWrite', action = 'grantPermission') =>
    change(action, { role: 'ann', permission: { type, key: toKey(prefix), end: prefixEnd(toKey(prefix)) } });
  await change('addRole', { role: 'ann' });
  for (const user of ['root', 'ann']) {
    await change('addUser', { user, hash: HASH });
    await change('grantRole', { user, role: user });
  }
  return { served, change, permit, revoke: (prefix) => permit(prefix, 'readWrite', 'revokePermission') };
}

/** Opens a stream as a fake worker of the queue `mail`, and collects the dispatcher's messages. */
async function openStream(store, registrar = store, name = 'w') {
  const lease = await registrar.lease(600);
  const { revision } = await registrar.put(`queue/mail/workers/${name}`, '', { lease });
  await store.get('any').catch(() => {}); // establishes the connection
  const heard = [];
  const stream = store.openQueue(MAIL.prefix, { ...HELLO, name, revision }, (message) => {
    heard.push(message);
    if (message.type === 'ping') stream.send(PONG);
  });
  return { stream, heard, end: () => eventually(() => heard.find(({ type }) => type === 'end')) };
}

test("a worker needs only read and write on its queue's prefix", async (t) => {
  const { served, change, permit } = await start(t);
  await permit('t1/queue/mail/');
  await change('enable');
  const steps = recordSteps([served]);
  const store = connectTo(t, served, ANN).namespace('t1/');
  store.queue('mail').work(echo);
  await runJob(store);
  assert(steps.length > 0);
});

for (const [what, permissions] of [
  ['only read', [['t1/queue/mail/', 'read']]],
  ['only write', [['t1/queue/mail/', 'write']]],
  ['a part of the queue', [['t1/queue/mail/workers/']]],
  ['the queue of that name in other namespaces', [['queue/mail/'], ['t2/']]],
]) {
  test(`a user with access to ${what} gets no stream`, async (t) => {
    const { served, change, permit } = await start(t);
    for (const permission of permissions) await permit(...permission);
    await change('enable');
    const attaches = t.mock.method(QueueHost.prototype, 'attach').mock;
    const [ann, root] = [ANN, ROOT].map((user) => connectTo(t, served, user).namespace('t1/'));
    const { end } = await openStream(ann, root);
    assert.deepEqual([(await end()).error.code, attaches.callCount()], ['permissionDenied', 0]);
  });
}

test('no job is claimed for a user who has just lost the permission, and other streams go on', async (t) => {
  const { served, change, permit, revoke } = await start(t);
  await permit('queue/mail/');
  await change('enable');
  const root = connectTo(t, served, ROOT);
  const { heard, end } = await openStream(connectTo(t, served, ANN));
  await root.queue('mail').add('first');
  await eventually(() => heard.some(({ jobs }) => jobs?.length === 1));
  await revoke('queue/mail/');
  const id = await root.queue('mail').add('second');
  assert.equal((await end()).error.code, 'permissionDenied');
  root.queue('mail').work(echo);
  assert.equal(await root.queue('mail').result(id), 'second');
  assert.equal(heard.flatMap(({ jobs = [] }) => jobs).length, 1);
});

test('an idle stream ends once its user has lost the permission, and only that worker stops', async (t) => {
  const { served, change, permit, revoke } = await start(t);
  for (const prefix of ['t1/', 't2/']) await permit(prefix);
  await change('enable');
  const store = connectTo(t, served, ANN);
  const [t1, t2] = [store.namespace('t1/'), store.namespace('t2/')];
  const [stopping, working] = [t1, t2].map((view) => view.queue('mail').work(echo, { onError: () => {} }));
  for (const view of [t1, t2]) await runJob(view);
  const { end } = await openStream(t1);
  const stopped = once(stopping.signal, 'abort');
  await revoke('t1/');
  await stopped;
  await runJob(t2);
  assert.deepEqual(
    [(await end()).error.code, stopping.signal.reason.code, working.signal.aborted],
    ['permissionDenied', 'permissionDenied', false],
  );
});

test('a permission error that the leader has not confirmed does not stop a worker', async (t) => {
  const { served, change } = await start(t);
  await change('enable');
  const [ann, root] = [ANN, ROOT].map((user) => connectTo(t, served, user));
  await Promise.allSettled([ann.get('any'), root.get('any')]);
  t.mock.method(served.member, 'catchUp', async () => false);
  const { end } = await openStream(ann, root);
  assert.equal((await end()).error.code, 'unavailable');
});

test('a worker logs in again when authentication is enabled, and when its token is outdated', async (t) => {
  const { served, change, permit } = await start(t);
  await permit('queue/mail/');
  const worker = connectTo(t, served, ANN).queue('mail').work(echo);
  const root = connectTo(t, served, ROOT);
  await runJob(root);
  await change('enable');
  await runJob(root);
  await change('setPassword', { user: 'ann', hash: HASH });
  await runJob(root);
  assert(!worker.signal.aborted);
});

test("a stream cannot complete another worker's job", async (t) => {
  const { served } = await start(t);
  const store = connectTo(t, served);
  const owner = await openStream(store, store, 'owner');
  const id = await store.queue('mail').add('value');
  const { token } = await eventually(() => owner.heard.find(({ jobs }) => jobs?.length === 1));
  const other = await openStream(store, store, 'other');
  other.stream.send({ ...PONG, completions: [{ ...COMPLETION, id, token }] });
  owner.stream.send({ ...PONG, completions: [{ ...COMPLETION, id, token, outcome: null }] });
  await other.end();
  await eventually(() => owner.heard.some(({ completed }) => completed === 1));
  assert.equal(await store.get(`queue/mail/completed/${id}`), null);
  assert(!owner.heard.some(({ type }) => type === 'end'));
});

/** Connects a raw client to a member whose dispatchers do nothing. The test can send through their `links`. */
async function startWithoutDispatchers(t) {
  const started = await start(t);
  const listener = createMemberServer(started.served.member);
  t.after(() => listener.close());
  const links = new Set();
  t.mock.method(QueueHost.prototype, 'attach', (_queue, _hello, link) => {
    links.add(link);
    return { send: () => {}, close: () => assert(links.delete(link)) };
  });
  return { ...started, listener, links };
}

test("a revoked permission is visible to the dispatcher at once, and ends the worker's stream even if the dispatcher is idle", async (t) => {
  const { served, change, permit, revoke, links } = await startWithoutDispatchers(t);
  await permit('queue/mail/');
  await change('enable');
  const { end } = await openStream(connectTo(t, served, ANN));
  const link = await eventually(() => [...links][0]);
  assert.equal(link.refusal(), null);
  await revoke('queue/mail/');
  assert.equal(link.refusal()?.code, 'permissionDenied');
  assert.deepEqual([(await end()).error.code, links.size], ['permissionDenied', 0]);
});

test('jobs claimed after a permission is revoked are not sent to that user', async (t) => {
  const { served, change, permit, revoke, links } = await startWithoutDispatchers(t);
  await permit('queue/mail/');
  await change('enable');
  const { heard, end } = await openStream(connectTo(t, served, ANN));
  const link = await eventually(() => [...links][0]);
  await revoke('queue/mail/');
  link.send({ ...STEP, jobs: [{ id: 'a', progress: '{}', body: '"secret"' }] });
  assert.deepEqual(heard, [await end()]);
});

test("a connection's memory for worker hellos and unacknowledged completions is bounded", async (t) => {
  const { listener, links } = await startWithoutDispatchers(t);
  const client = new RawClient(listener.accept);
  const large = 'x'.repeat(2 ** 20);
  const completion = encodeToDispatcher({ ...PONG, completions: [{ ...COMPLETION, outcome: large }] });
  await client.sendMessages(['openQueue', 0, encodeHello(MAIL, HELLO)]);
  for (let count = 0; count < 40; count += 1) {
    await client.sendMessages(['toDispatcher', 0, completion]);
    [...links][0].send({ ...STEP, completed: 1 });
  }
  for (let count = 0; count < 40; count += 1) await client.sendMessages(['toDispatcher', 0, completion]);
  assert.equal(links.size, 0);
  const hello = encodeHello(MAIL, { ...HELLO, running: [{ id: large, aloneMs: 0 }] });
  for (let id = 1; id <= 40; id += 1) await client.sendMessages(['openQueue', id, hello]);
  assert.deepEqual([links.size, client.socket.destroyed], [31, false]);
});

test('a malformed message closes its connection, which detaches its workers and no others', async (t) => {
  const { listener, links: attached } = await startWithoutDispatchers(t);
  const hello = encodeHello(MAIL, HELLO);
  const bystander = new RawClient(listener.accept);
  await bystander.sendMessages(['openQueue', 1, hello], ['toDispatcher', 2, hello], ['closeQueue', 2]);
  for (const messages of [
    [['openQueue', 1, hello]],
    [['openQueue', 2, encodeHello({ ...MAIL, prefix: 'queue/' }, HELLO)]],
    [['openQueue', 2, hello.subarray(1)]],
    [['toDispatcher', 1, encodeToDispatcher({ ...PONG, freed: [null] })]],
    [['toDispatcher', 1, 'text']],
    [['closeQueue', -1]],
    Array.from({ length: QUEUE_STREAMS_MAX }, (_, index) => ['openQueue', 2 + index, hello]),
  ]) {
    const client = new RawClient(listener.accept);
    await client.sendMessages(['openQueue', 1, hello]);
    await eventually(() => attached.size === 2);
    for (let at = 0; at < messages.length; at += 100) await client.sendMessages(...messages.slice(at, at + 100));
    await eventually(() => client.socket.destroyed);
    assert.deepEqual([attached.size, bystander.socket.destroyed], [1, false]);
  }
  await listener.close();
  assert.equal(attached.size, 0);
});
