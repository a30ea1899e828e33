/** A client that `openByName` has opened for a service with several addresses. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { DEFAULT_AGREEMENT } from '../protocols/request-reply/agreement.ts';
import { formatEndpoint } from '../runtimes/host/net/endpoint.ts';
import { openUdpLink } from '../runtimes/host/net/udp-link.ts';
import { RpcClient } from './client.ts';
import { NotExecutedError, UnknownOutcomeError, UnreachableError } from './errors.ts';
import { NameTable, namingService, openByName } from './naming.ts';
import { RpcServer } from './server.ts';
import { LOCAL } from './sockets.fixture.ts';
import { Naming } from './stubs/naming_pb.ts';

const agreement = { retry: { ...DEFAULT_AGREEMENT.retry, firstTimeoutMs: 100 } };

async function serve(t: TestContext, services): Promise<RpcServer> {
  const server = await RpcServer.open({ listen: { udp: LOCAL }, directory: null, services, agreement });
  t.after(() => server.close());
  return server;
}

/** Starts a server whose method `work` runs `execute`. */
function serveWork(t: TestContext, execute: () => Promise<Uint8Array>): Promise<RpcServer> {
  return serve(t, [{ work: { rules: { idempotent: false, replyBytesMax: 100 }, execute } }]);
}

const replying = (t: TestContext, text: string) => t.mock.fn(async () => Buffer.from(text));

/** Registers the addresses under one name, and returns a function that calls `work` through a client for that name. */
async function callerOf(t: TestContext, ...endpoints): Promise<() => Promise<string>> {
  const table = new NameTable();
  for (const at of endpoints) table.keep(Naming.typeName, formatEndpoint(at));
  const names = await serve(t, [namingService(table)]);
  const client = await openByName(Naming, { naming: names.endpoint('udp'), agreement });
  t.after(() => client.close());
  return async () => Buffer.from(await client.call('work', new Uint8Array())).toString();
}

test('calls go to the first server while it answers', async (t) => {
  const [first, second] = [await serveWork(t, replying(t, 'first')), await serveWork(t, replying(t, 'second'))];
  const call = await callerOf(t, first.endpoint('udp'), second.endpoint('udp'));
  assert.deepEqual([await call(), await call()], ['first', 'first']);
});

test('a call skips a server that never answers', async (t) => {
  const silent = await openUdpLink(LOCAL, () => undefined);
  t.after(() => silent.close());
  const second = await serveWork(t, replying(t, 'second'));
  const call = await callerOf(t, silent.endpoint, second.endpoint('udp'));
  assert.equal(await call(), 'second');
});

test('after a server has said that it is unavailable, calls go to the next', async (t) => {
  const first = await serveWork(t, () => Promise.reject(new NotExecutedError('no quorum')));
  const second = await serveWork(t, replying(t, 'second'));
  const call = await callerOf(t, first.endpoint('udp'), second.endpoint('udp'));
  await assert.rejects(call(), UnreachableError);
  assert.equal(await call(), 'second');
});

test('a call that one server may have executed is not sent to another, but the next call is', async (t) => {
  const first = await serveWork(t, async () => {
    await first.close();
    return new Uint8Array();
  });
  const execute = replying(t, 'second');
  const second = await serveWork(t, execute);
  const call = await callerOf(t, first.endpoint('udp'), second.endpoint('udp'));
  await assert.rejects(call(), UnknownOutcomeError);
  assert.equal(execute.mock.callCount(), 0);
  assert.equal(await call(), 'second');
});

test('an empty list of servers is refused', async () => {
  await assert.rejects(RpcClient.open({ server: [] }), { name: 'OptionError', code: 'outOfRange' });
});
