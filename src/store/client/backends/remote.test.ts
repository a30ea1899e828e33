// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import dns from 'node:dns/promises';
import { createServer as createHttp2Server, constants as http2 } from 'node:http2';
import { createServer, connect as dial, type Server } from 'node:net';
import { afterEach, beforeEach, describe, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { PATIENCE_MS } from '../../../../test/support/until.ts';
import { connect, op, type Store } from '../../../exports/coterie.ts';
import { UnavailableError, UnknownOutcomeError } from '../../api/calls/errors.ts';
import { WatchCreate } from '../../api/watch_pb.ts';
import { storeSuite } from '../../facade/store.suite.ts';
import { type EtcdServer, serveEtcd } from '../../server/etcd.ts';
import { FakeMember } from '../../server/member/fake-member.fixture.ts';
import { toEndpoints } from '../connection.ts';
import { localClock } from '../kv/clock.ts';
import { GrpcEndpoint } from './grpc-endpoint.ts';

storeSuite('the remote store', async () => {
  // Without the native protocol, a watch's progress comes only from the periodic notifications.
  const member = Object.assign(new FakeMember(), { watchProgressIntervalMs: 100 });
  const server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  const store = connect(server.address);
  return {
    store,
    tearDown: async () => {
      await store.close();
      await server.close();
    },
  };
});

describe('the remote store, when members fail', () => {
  let members: readonly [FakeMember, FakeMember];
  let servers: EtcdServer[];
  let store: Store;

  beforeEach(async () => {
    members = [new FakeMember(), new FakeMember()];
    servers = await Promise.all(members.map((member) => serveEtcd({ member, host: '127.0.0.1', port: 0 })));
    store = connect(servers.map(({ address }) => address));
  });

  it('tries a member that has cut itself off from its peers eight times, but only once if another member fails too', async () => {
    let refusals = 0;
    Object.defineProperty(members[0], 'cutOffMs', { get: () => (refusals++ < 100 ? 60_000 : 0) });
    await using pinned = connect(servers[0].address, { timeoutMs: PATIENCE_MS });
    await assert.rejects(pinned.put('key', 'value'), {
      code: 'unavailable',
      message: /^[^;]* has cut itself off from its peers$/,
    });
    assert.equal(refusals, 8);
    members[1].instead = () => Promise.reject(new UnavailableError('a shard is down'));
    await assert.rejects(store.put('key', 'value'), { code: 'unavailable' });
    assert.deepEqual([refusals, members[1].calls.length], [9, 1]);
    refusals = 97;
    await pinned.put('key', 'value');
    assert.equal(members[0].calls.length, 1);
  });

  afterEach(async () => {
    await store.close();
    await Promise.all(servers.map((server) => server.close()));
  });

  it('skips an unreachable member', async () => {
    await servers[0]?.close();
    await store.put('k', 'v');
    assert.equal(members[0].calls.length, 0);
    assert.equal((await store.get('k'))?.valueText, 'v');
  });

  it('fails over to the next member if a write was not executed', async () => {
    members[0].instead = async () => {
      throw new UnavailableError('overloaded');
    };
    await store.put('k', 'v');
    assert.equal(members[0].calls.length, 1);
    assert.equal(members[1].calls.length, 1);
  });

  it('does not send a write to the next member after its stream was refused, as a proxy may have forwarded it', async () => {
    const leaving = createHttp2Server();
    leaving.on('stream', (stream) => stream.on('error', () => {}).close(http2.NGHTTP2_REFUSED_STREAM));
    await new Promise<void>((resolve) => leaving.listen(0, '127.0.0.1', resolve));
    const address = leaving.address();
    assert.ok(typeof address === 'object' && address !== null);
    try {
      await using careful = connect([`127.0.0.1:${address.port}`, servers[1]?.address ?? '']);
      await assert.rejects(careful.put('a', '1'), { code: 'unknownOutcome' });
      assert.equal((await careful.put('a', '1')).revision, 2);
    } finally {
      leaving.close();
    }
  });

  it('never retries a write whose outcome is unknown', async () => {
    members[0].instead = async () => {
      throw new UnknownOutcomeError('the leader died');
    };
    await assert.rejects(store.put('k', 'v'), {
      code: 'unknownOutcome',
      message:
        `the outcome is unknown: ${servers[0]?.address}: the leader died; the write may have been executed, or may still ` +
        'be, so repeat it only if it is conditional or idempotent',
    });
    assert.equal(members[1].calls.filter(({ request }) => request.type === 'put').length, 0);
  });

  it('sends new writes to the next member while one leaves a write unanswered', async (t) => {
    const [asked, thawed] = [Promise.withResolvers<void>(), Promise.withResolvers<never>()];
    members[0].instead = () => {
      asked.resolve();
      return thawed.promise;
    };
    const unanswered = assert.rejects(store.put('first', 'v'), { code: 'unknownOutcome' });
    await Promise.race([asked.promise, unanswered]);
    t.mock.method(localClock, 'now', () => performance.now() + 2_000);
    await store.put('second', 'v').finally(() => thawed.reject(new UnknownOutcomeError('it was frozen')));
    await unanswered;
    assert.deepEqual([members[0].calls.length, members[1].calls.length], [1, 1]);
  });

  it('retries a read even if its outcome is unknown', async () => {
    members[0].instead = async () => {
      throw new UnknownOutcomeError('the leader died');
    };
    assert.equal(await store.get('k'), null);
    assert.equal(members[1].calls.length, 1);
  });

  it('reports an unknown outcome for a write that timed out', async () => {
    await using hasty = connect(servers[0]?.address ?? '', { timeoutMs: 500 });
    // On a busy machine, connecting may take longer than this client's timeout.
    while ((await hasty.get('k').catch(() => undefined)) === undefined);
    members[0].instead = () => new Promise(() => {});
    await assert.rejects(hasty.put('k', 'v'), { code: 'unknownOutcome', message: /no response within \d+ ms/ });
  });

  it('cancels the call on the server when the caller gives up', async () => {
    const reason = new Error('enough');
    const controller = new AbortController();
    const cancelled = Promise.withResolvers<void>();
    members[0].instead = (_, { signal }) => {
      signal?.addEventListener('abort', () => cancelled.resolve());
      controller.abort(reason);
      return new Promise(() => {});
    };
    await assert.rejects(store.put('k', 'v', { signal: controller.signal }), reason);
    await cancelled.promise;
  });

  it('retries a failed page of a range with smaller pages', async () => {
    const [member] = members;
    for (let n = 0; n < 300; n += 1) await store.put(`k${n}`, 'v');
    const withoutLongPages: typeof member.instead = async (request, options) => {
      if (request.type === 'range' && request.limit > 16) throw new UnavailableError('no response within 2000 ms');
      member.instead = null;
      const response = await member.call(request, options);
      member.instead = withoutLongPages;
      return response;
    };
    member.instead = withoutLongPages;
    await using alone = connect(servers[0]?.address ?? '');
    assert.equal(await countOf(alone.range({ prefix: 'k' })), 300);
    member.instead = async () => {
      throw new UnavailableError('no leader');
    };
    const called = member.calls.length;
    await assert.rejects(countOf(alone.range({ prefix: 'k' })), { code: 'unavailable' });
    assert.equal(member.calls.length, called + 1);
  });

  it('reports an unknown outcome for a write in flight when it is closed', async () => {
    for (const member of members) member.instead = () => new Promise(() => {});
    const writes = [store.put('k', 'v'), store.delete('k'), store.txn().then(op.put('k', 'v')).commit()];
    const reads = [store.get('k'), store.txn().then(op.get('k')).commit(), store.status()];
    const outcomes = Promise.allSettled([...writes, ...reads]);
    await store.close();
    const codes = (await outcomes).map((outcome) => outcome.status === 'rejected' && outcome.reason.code);
    assert.deepEqual(codes, ['unknownOutcome', 'unknownOutcome', 'unknownOutcome', 'closed', 'closed', 'closed']);
  });
});

describe('the remote store, without a server', () => {
  it('reports immediately that the request was not executed', async () => {
    await using store = connect('127.0.0.1:1');
    await assert.rejects(store.put('k', 'v'), {
      code: 'unavailable',
      message: 'not executed, no member could take the request: 127.0.0.1:1: cannot connect',
    });
  });

  it('connects to a member that starts while the caller retries in a loop', async () => {
    const server = await serveEtcd({ member: new FakeMember(), host: '127.0.0.1', port: 0 });
    await server.close();
    await using store = connect(server.address);
    let again: Promise<EtcdServer> | null = null;
    for (const deadline = Date.now() + PATIENCE_MS; ;) {
      try {
        await store.put('k', 'v');
        break;
      } catch (error) {
        assert(error instanceof UnavailableError && Date.now() < deadline, error);
        // The member is started by a timer, which would never fire if the failing calls starved the event loop.
        again ??= setTimeout(1).then(() =>
          serveEtcd({ member: new FakeMember(), host: '127.0.0.1', port: server.port }),
        );
      }
    }
    await (await again)?.close();
  });

  it('reports an unknown outcome for a write whose connection broke', async () => {
    await using relay = await Relay.listen();
    await using store = connect(`127.0.0.1:${relay.port}`);
    await assert.rejects(store.put('k', 'v'), { code: 'unknownOutcome' });
  });

  it('rejects invalid endpoints', () => {
    assert.deepEqual(toEndpoints('https://a:1, http://b:2/, [::1]:3'), [
      { host: 'a', port: 1 },
      { host: 'b', port: 2 },
      { host: '::1', port: 3 },
    ]);
    for (const wrong of ['localhost', 'a:0', 'a:65536', 'ftp://a:1', 'a:1,b']) {
      assert.throws(() => toEndpoints(wrong), {
        code: 'invalidArgument',
        message: /an endpoint must (be host:port|not contain credentials)/,
      });
    }
    for (const empty of ['', []]) {
      assert.throws(() => toEndpoints(empty), {
        code: 'invalidArgument',
        message: /endpoints must contain at least one host:port/,
      });
    }
  });
});

async function countOf(items: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of items) count += 1;
  return count;
}

/** Relays bytes to a member that never answers, and breaks the connection when a call has reached it. */
class Relay {
  readonly port: number;
  readonly #front: Server;
  readonly #back: EtcdServer;

  private constructor(front: Server, port: number, back: EtcdServer) {
    this.#front = front;
    this.port = port;
    this.#back = back;
  }

  static async listen(): Promise<Relay> {
    const member = new FakeMember();
    const back = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
    const front = createServer((client) => {
      const upstream = dial(back.port, '127.0.0.1');
      client.pipe(upstream).pipe(client);
      client.on('error', () => upstream.destroy());
      upstream.on('error', () => client.destroy());
      member.instead = () => {
        client.destroy();
        upstream.destroy();
        return new Promise(() => {});
      };
    });
    await new Promise<void>((resolve) => front.listen(0, '127.0.0.1', resolve));
    const address = front.address();
    if (address === null || typeof address === 'string') throw new Error('a TCP server has a port');
    return new Relay(front, address.port, back);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#front.close();
    await this.#back.close();
  }
}

it('a watch that is aborted while connecting never starts, and so does not keep the process alive', async (t) => {
  const server = await serveEtcd({ member: new FakeMember(), host: '127.0.0.1', port: 0 });
  const endpoint = new GrpcEndpoint(server.address, null);
  t.after(() => Promise.all([endpoint.close(), server.close()]));
  await endpoint.connected(60_000);
  const responses = endpoint.watch(WatchCreate.of({ key: Buffer.from('k') }), AbortSignal.abort(), '');
  await assert.rejects(responses.next(), { name: 'AbortError' });
});

it('looks up no TXT record, which would keep the process running while a name server is silent', async (t) => {
  const resolveTxt = t.mock.method(dns, 'resolveTxt', async () => []);
  t.mock.method(dns, 'lookup', async () => [{ address: '127.0.0.1', family: 4 }]);
  const server = await serveEtcd({ member: new FakeMember(), host: '127.0.0.1', port: 0 });
  const endpoint = new GrpcEndpoint(`localhost:${server.port}`, null);
  t.after(() => Promise.all([endpoint.close(), server.close()]));
  assert.ok(await endpoint.connected(PATIENCE_MS));
  assert.equal(resolveTxt.mock.callCount(), 0);
});
