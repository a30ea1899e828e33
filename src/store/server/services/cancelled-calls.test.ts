// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { mkdtempDisposable } from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { eventually, until } from '../../../../test/support/until.ts';
import { connect, open } from '../../../exports/coterie.ts';
import { authService } from '../../api/auth_pb.ts';
import { Links } from '../../client/backends/links.ts';
import { CallSignal } from '../call-signal.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { TestClient } from '../transport/grpc/test-client.fixture.ts';
import { MemoryClient } from '../transport/memory.fixture.ts';
import { verifyPassword } from './auth/passwords.ts';
import { enableAuth, methodsOf } from './services.fixture.ts';

const WRONG = { name: 'root', password: 'wrong' };

const LOGINS: Record<string, (address: string, signal: AbortSignal) => Promise<unknown>> = {
  gRPC: async (address, signal) => {
    using client = new TestClient(address);
    const { path, request } = authService.authenticate;
    await new Promise((resolve) => {
      const call = client.grpc.makeUnaryRequest(path, Buffer.from, Buffer.from, request.encode(WRONG), resolve);
      signal.addEventListener('abort', () => call.cancel());
    });
  },
  'the gateway': (address, signal) =>
    fetch(`http://${address}/v3/auth/authenticate`, { method: 'POST', body: JSON.stringify(WRONG), signal }),
  'a web page': (address, signal) =>
    fetch(`http://${address}/`, { headers: { authorization: `Basic ${btoa('root:wrong')}` }, signal }),
};

for (const [transport, logIn] of Object.entries(LOGINS))
  test(`a queued login through ${transport} is not hashed after its caller cancels`, async (t) => {
    await using served = await serveMember();
    await enableAuth(new MemoryClient(methodsOf(t, served.member)));
    const unblocked = Promise.withResolvers<void>();
    const scrypt = t.mock.method(crypto, 'scrypt', (...args) =>
      unblocked.promise.then(() => args.at(-1)(null, Buffer.alloc(32))),
    );
    syncBuiltinESMExports();
    t.after(() => {
      unblocked.resolve();
      scrypt.mock.restore();
      syncBuiltinESMExports();
    });
    void verifyPassword('running', '', '');
    const checks = [CallSignal, AbortSignal].map(({ prototype }) => t.mock.method(prototype, 'throwIfAborted').mock);
    const queued = () =>
      checks.flatMap(({ calls }) => calls).filter(({ stack }) => stack.stack?.includes('passwords.ts'));
    const caller = new AbortController();
    logIn(served.address, caller.signal).catch(() => {});
    await eventually(() => queued().length > 0);
    caller.abort();
    await eventually(() => queued().some(({ error }) => error !== undefined));
    unblocked.resolve();
    await verifyPassword('next', '', '127.0.0.1');
    assert.deepEqual(
      scrypt.mock.calls.map((call) => call.arguments[0]),
      ['running', 'next'],
    );
  });

for (const ending of ['is aborted', 'times out', 'loses its connection'])
  test(`a routed native call is cancelled when it ${ending}`, async (t) => {
    await using served = await serveMember();
    await enableSharding([served], ['m']);
    await using store = connect(served.address, LONG_TIMEOUT);
    await store.put('first', '');
    const { node } = served.member;
    const deliver = node.deliverCall.bind(node);
    const waiting = new Map<number, () => void>();
    t.mock.method(node, 'deliverCall', (to, message, ...rest) => {
      if (message.job?.requestId !== undefined) waiting.set(message.id, () => deliver(to, message, ...rest));
      else if (message.type !== 'cancel' || !waiting.delete(message.id)) deliver(to, message, ...rest);
    });
    const caller = new AbortController();
    const options = { signal: caller.signal };
    const write = store.put('k', '', options);
    void Promise.allSettled([store.get('k', options), write]);
    await eventually(() => waiting.size === 2);
    if (ending === 'is aborted') {
      const other = store.put('other', '');
      await eventually(() => waiting.size === 3);
      caller.abort();
      await eventually(() => waiting.size === 1);
      for (const resume of waiting.values()) resume();
      return void (await other);
    }
    if (ending === 'times out') {
      const now = store.clock.now.bind(store.clock);
      t.mock.method(store.clock, 'now', () => now() + LONG_TIMEOUT.timeoutMs);
      await assert.rejects(write, { name: 'UnknownOutcomeError' });
    } else {
      t.mock.method(Links.prototype, 'send', () => {});
      caller.abort();
      await store.close();
    }
    await eventually(() => waiting.size === 0);
  });

test('an embedded member drops a cancelled write that was waiting for a quorum', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-cancel-'));
  const [first, second] = await freePorts(2);
  const cluster = { a: `127.0.0.1:${first}`, b: `127.0.0.1:${second}` };
  const start = (name: string) => open(join(directory.path, name), { name, cluster });
  const [started, peer] = await Promise.all([start('a'), start('b')]);
  await using store = started;
  await peer.close();
  await until(
    async () => (await store.status()).leader === null || undefined,
    () => 'the leader to be lost',
  );
  const caller = new AbortController();
  const cancelled = store.put('cancelled', '', { signal: caller.signal });
  await store.status();
  caller.abort();
  await assert.rejects(cancelled, { name: 'AbortError' });
  await using _restarted = await start('b');
  await until(
    () => store.put('later', '').catch(() => undefined),
    () => 'a write to succeed',
  );
  assert.equal(await store.get('cancelled'), null);
});
