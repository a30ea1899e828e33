import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { Server, ServerCredentials, status } from '@grpc/grpc-js';
import { connect, op } from '../../../src/exports/coterie.ts';
import { authService } from '../../../src/store/api/auth_pb.ts';
import { kvService } from '../../../src/store/api/kv_pb.ts';
import { watchService } from '../../../src/store/api/watch_pb.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';

const OLD_REVISION = 'etcdserver: revision of auth store is old';

/** Starts a mock etcd that returns errors as versions newer than Debian's 3.4 do. */
async function mockEtcd(t: TestContext, ...handlers): Promise<string> {
  const server = new Server();
  for (const [{ path, request, response, streams }, handler] of handlers) {
    const encode = (fields) => Buffer.from(response.encode(response.of(fields)));
    server.register(path, handler, encode, request.decode, streams === 'none' ? 'unary' : 'bidi');
  }
  t.after(() => server.forceShutdown());
  return `127.0.0.1:${await promisify(server.bindAsync).call(server, '127.0.0.1:0', ServerCredentials.createInsecure())}`;
}

test("a write above etcd's limit, or above gRPC's, is refused, also in job.done()", {
  skip: isEtcdMissing,
}, async (t) => {
  const etcd = await Etcd.start();
  t.after(() => etcd.stop());
  await using store = connect(etcd.address, { timeoutMs: 60_000 });
  const values = [1_600_000, 3_000_000, 12_000_000].map((bytes) => Buffer.alloc(bytes));
  const tooLarge = { code: 'requestTooLarge', message: /1\.5 MiB.*--max-request-bytes/ };
  for (const value of values) await assert.rejects(store.put('key', value), tooLarge);
  const queue = store.queue('jobs');
  await queue.add(1);
  const codes = Promise.withResolvers();
  await using _worker = await queue.work(async (job) => {
    const attempts = values.map((value) => job.done(op.put('result', value)).catch(({ code }) => code));
    codes.resolve(await Promise.all(attempts));
  });
  assert.deepEqual(await codes.promise, ['requestTooLarge', 'requestTooLarge', 'requestTooLarge']);
});

test('a write that one member did not execute is retried at another, even with a short timeout', async (t) => {
  let error = {};
  const first = await mockEtcd(t, [kvService.put, (_, reply) => reply(error)]);
  const voter = await mockEtcd(t, [kvService.put, (_, reply) => reply(null, { revision: 7 })]);
  for (error of [
    { code: status.UNAVAILABLE, details: 'etcdserver: rpc not supported for learner' },
    { code: status.FAILED_PRECONDITION, details: 'etcdserver: rpc not supported for learner' },
    { code: status.FAILED_PRECONDITION, details: 'etcdserver: not capable' },
    { code: status.DATA_LOSS, details: 'etcdserver: corrupt cluster' },
    { code: status.UNKNOWN, details: 'raft proposal dropped' },
    { code: status.INVALID_ARGUMENT, details: OLD_REVISION },
  ]) {
    await using store = connect([first, voter], { timeoutMs: 2_400 });
    t.mock.method(store.clock, 'now', () => 0);
    assert.equal((await store.put('key', 'value')).revision, 7, error.details);
    t.mock.restoreAll();
  }
  error = { code: status.UNAVAILABLE, details: 'etcdserver: request timed out' };
  await using store = connect([first, voter]);
  await assert.rejects(store.put('key', 'value'), { code: 'unknownOutcome' });
});

for (const [who, options] of [
  ['with a password', { user: 'ann', password: 'secret' }],
  ['without a password', {}],
]) {
  test(`a watch ${who} survives reaching a learner, and a change of users`, async (t) => {
    const refusal = { code: status.FAILED_PRECONDITION, details: 'etcdserver: rpc not supported for learner' };
    const learner = await mockEtcd(
      t,
      ...[authService.authenticate, kvService.range].map((method) => [method, (_, reply) => reply(refusal)]),
      [watchService.watch, (call) => call.emit('error', refusal)],
    );
    const tokens = [];
    let logins = 0;
    const watch = (call): void => {
      tokens.push(call.metadata.get('token')[0]);
      const cancelReason = `rpc error: code = InvalidArgument desc = ${OLD_REVISION}`;
      const kv = {
        key: Buffer.from('k'),
        value: Buffer.from('v'),
        createRevision: 5,
        modRevision: 5,
        version: 1,
        lease: 0n,
      };
      if (tokens.length === 1) call.write({ created: true, canceled: true, cancelReason });
      else call.write({ events: [{ type: 'put', kv, previous: null }] });
    };
    const voter = await mockEtcd(
      t,
      [authService.authenticate, (_, reply) => reply(null, { token: `token ${++logins}` })],
      [kvService.range, (_, reply) => reply(null, { revision: 4 })],
      [watchService.watch, watch],
    );
    await using store = connect([learner, voter], options);
    const { value: change } = await store.watch('k', { revision: 5 })[Symbol.asyncIterator]().next();
    assert.equal(change.kv.valueText, 'v');
    assert.deepEqual(tokens, options.user ? ['token 1', 'token 2'] : [undefined, undefined]);
  });
}
