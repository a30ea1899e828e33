import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { rm } from 'node:fs/promises';
import { describe, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { temporaryDirectory } from '../../test/support/temporary-directory.ts';
import { PATIENCE_MS } from '../../test/support/until.ts';
import { DEFAULT_LIMITS } from '../exports/protocols.ts';
import { DEFAULT_AGREEMENT } from '../protocols/request-reply/protocol.ts';
import type { ServiceDefinition } from './call.ts';
import { RpcClient } from './client.ts';
import {
  CancelledError,
  DeadlineError,
  OverloadedError,
  RejectedError,
  ServerFailureError,
  SessionLostError,
  UnknownOutcomeError,
  UnreachableError,
} from './errors.ts';
import { RpcServer } from './server.ts';
import { SESSION_IDLE_MS_MAX, sessionService } from './sessions.ts';
import { LOCAL, openClient, openPair } from './sockets.fixture.ts';

/** Retries within a tenth of a second: between two sockets of one machine that wait for each other nothing is lost. */
const HASTY = { retry: { ...DEFAULT_AGREEMENT.retry, tries: 3, firstTimeoutMs: 10, timeoutMsMax: 30 } };
/** For a burst of calls, which a busy machine delays for seconds, or drops from a full socket buffer. */
const PATIENT = { retry: { ...DEFAULT_AGREEMENT.retry, tries: 60 }, propagationMsMax: PATIENCE_MS };
const RULES = { idempotent: false, replyBytesMax: 200_000 };
const NOTHING = new Uint8Array(0);
const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const bytes = (value: string): Uint8Array => new TextEncoder().encode(value);

const throwing = (error: Error): ServiceDefinition[string] => ({ rules: RULES, execute: () => Promise.reject(error) });
const ECHO: ServiceDefinition = {
  echo: { rules: RULES, execute: async ({ body }) => body },
  reject: throwing(new RejectedError('not on a Sunday')),
  fail: throwing(new TypeError('x is not a function')),
};

/** Makes a method that waits until the test lets it go on, or nobody waits for it. */
function gate() {
  const started = Promise.withResolvers<void>();
  const opened = Promise.withResolvers<void>();
  const aborted = Promise.withResolvers<unknown>();
  const execute: ServiceDefinition[string]['execute'] = async ({ signal }) => {
    started.resolve();
    signal.addEventListener('abort', () => aborted.resolve(signal.reason));
    await opened.promise;
    return NOTHING;
  };
  const service: ServiceDefinition = { wait: { rules: RULES, execute } };
  return { service, started: started.promise, open: opened.resolve, aborted: aborted.promise };
}

for (const [name, at, key] of [
  ['IPv4', LOCAL, undefined],
  ['IPv6', { host: '::1', port: 0 }, undefined],
  ['authenticated', LOCAL, new Uint8Array(32).fill(1)],
] as const) {
  test(`over UDP, ${name}: every semantics, and a body of a hundred datagrams`, async (t) => {
    const { server, client } = await openPair(t, { at, services: [ECHO], ...(key && { key }) });
    for (const semantics of ['maybe', 'atLeastOnce', 'atMostOnce'] as const) {
      assert.equal(text(await client.call('echo', bytes(semantics), { semantics })), semantics);
    }
    const large = new Uint8Array(100_000).map((_, index) => index % 251);
    assert.deepEqual(await client.call('echo', large), large);
    const { received, corrupted } = server.status.network;
    assert.ok(received >= 80 && corrupted === 0);
    assert.equal(server.status.cache.calls, 1, 'each call acknowledges the one before');
  });
}

describe('each outcome of a call has its own error:', () => {
  test('the service refuses it, fails, has no such method; the call, or its answer, is too large', async (t) => {
    const { client } = await openPair(t, {
      services: [{ ...ECHO, grow: { rules: RULES, execute: async () => new Uint8Array(150_000) } }],
    });
    await assert.rejects(client.call('reject', NOTHING), { name: 'RejectedError', message: 'not on a Sunday' });
    await assert.rejects(client.call('fail', NOTHING), ServerFailureError);
    await assert.rejects(client.call('nothing', NOTHING), /has no method nothing/);
    await assert.rejects(
      client.call('echo', new Uint8Array(200_000)),
      /^RejectedError: not sent: the request has 201024 bytes/,
    );
    await assert.rejects(client.call('grow', NOTHING), /the reply has 150\d\d\d bytes, .* request less data/);
  });

  test('no server is there, or one with another key, which says nothing', async (t) => {
    const { server, client } = await openPair(t, {
      services: [ECHO],
      key: new Uint8Array(32),
      client: { agreement: HASTY },
    });
    const stranger = await openClient(t, server, { agreement: HASTY, key: new Uint8Array(32).fill(2) });
    await assert.rejects(stranger.call('echo', NOTHING), UnreachableError);
    while (server.status.network.corrupted === 0) await setImmediate(); // the client may give up before the server looks
    await server.close();
    await assert.rejects(client.call('echo', NOTHING), { code: 'unreachable', mayHaveBeenExecuted: false });
    const nowhere = { host: 'nowhere.invalid', port: 1 };
    await assert.rejects(RpcClient.open({ server: nowhere }), UnreachableError);
  });

  test('the caller gives up: a deadline, a signal, all tries used', async (t) => {
    const { service, started, aborted, open } = gate();
    const { client } = await openPair(t, { services: [ECHO, service], client: { agreement: HASTY } });
    // A busy machine may take longer to answer than this client tries.
    while ((await client.call('echo', NOTHING, { semantics: 'atLeastOnce' }).catch(() => null)) === null);
    await assert.rejects(client.call('wait', NOTHING, { timeoutMs: 5 }), DeadlineError);
    await assert.rejects(client.call('wait', NOTHING), { code: 'unknownOutcome', mayHaveBeenExecuted: true });
    const controller = new AbortController();
    const call = client.call('wait', NOTHING, { signal: controller.signal });
    await started;
    const reason = new Error('enough');
    controller.abort(reason);
    await assert.rejects(call, (error) => error instanceof CancelledError && error.cause === reason);
    assert.match(String(await aborted), /the caller stopped waiting/);
    await assert.rejects(client.call('wait', NOTHING, { signal: controller.signal }), { mayHaveBeenExecuted: false });
    open();
  });

  test('the server is overloaded, and says when to come again', async (t) => {
    const { service, started, open } = gate();
    const { client } = await openPair(t, { services: [service], cacheBytesMax: 201_000 });
    const first = client.call('wait', NOTHING);
    await started;
    await assert.rejects(
      client.call('wait', NOTHING),
      (error) => error instanceof OverloadedError && error.retryAfterMs > 0,
    );
    open();
    await first;
  });

  test('what an untyped caller gets wrong costs that call only', async (t) => {
    const { client } = await openPair(t, { services: [ECHO] });
    for (const timeoutMs of [-5, 0]) {
      await assert.rejects(client.call('echo', NOTHING, { timeoutMs }), {
        code: 'deadline',
        mayHaveBeenExecuted: false,
      });
    }
    const wrong: object = { semantics: 'once' };
    for (const options of [{ timeoutMs: Number.NaN }, wrong]) {
      await assert.rejects(client.call('echo', NOTHING, options), RangeError);
    }
    assert.equal(text(await client.call('echo', bytes('good'), { timeoutMs: 2 ** 40 })), 'good');
  });

  test('a rejection that a handler gets for a call of its own is not its own rejection', async (t) => {
    const inner = await openPair(t, { services: [ECHO] });
    const execute = () => inner.client.call('reject', NOTHING);
    const { client } = await openPair(t, { services: [{ relay: { rules: RULES, execute } }] });
    await assert.rejects(client.call('relay', NOTHING), { code: 'serverError', mayHaveBeenExecuted: true });
  });
});

test('a server that restarts over a call does not execute it again', async (t) => {
  const { service, started } = gate();
  const directory = temporaryDirectory(t);
  const agreement = { retry: { ...HASTY.retry, tries: 500 } }; // they outlast any restart
  const first = await RpcServer.open({ listen: { udp: LOCAL }, directory, services: [ECHO, service], agreement });
  const client = await openClient(t, first, { agreement });
  await client.call('echo', NOTHING);
  const failed = assert.rejects(client.call('wait', NOTHING), (error) => {
    return error instanceof UnknownOutcomeError && /the server restarted/.test(error.message);
  });
  await started;
  const udp = first.endpoint('udp');
  await first.close();
  const services = [{ wait: throwing(new Error('executed again')) }, ECHO];
  const second = await RpcServer.open({ listen: { udp }, directory, services, agreement });
  t.after(() => second.close());
  await failed;
  assert.equal(text(await client.call('echo', bytes('new'))), 'new');
});

describe('a client with an identity', () => {
  test('that starts again has what it asked for before ended', async (t) => {
    const { service, started, aborted } = gate();
    const { server } = await openPair(t, { services: [service, ECHO] });
    const directory = temporaryDirectory(t);
    const script = `
      const [{ RpcClient }, options] = [await import(process.argv[1]), JSON.parse(process.argv[2])];
      await (await RpcClient.open(options)).call('wait', new Uint8Array(0));`;
    const options = { server: server.endpoint('udp'), identity: { name: 'worker', directory } };
    const given = [new URL('../exports/rpc.ts', import.meta.url).href, JSON.stringify(options)];
    const worker = spawn(process.execPath, ['--input-type=module', '--eval', script, ...given], { stdio: 'inherit' });
    await started;
    worker.kill('SIGKILL');
    await new Promise((resolve) => worker.once('exit', resolve));
    const again = await openClient(t, server, { identity: { name: 'worker', directory } });
    assert.match(String(await aborted), /exterminated/);
    assert.equal(text(await again.call('echo', bytes('again'))), 'again');
  });

  test('whose directory was lost has another name: its calls are not taken for earlier ones', async (t) => {
    const { server } = await openPair(t, { services: [ECHO] });
    const directory = temporaryDirectory(t);
    for (const body of ['before', 'after']) {
      const client = await openClient(t, server, { identity: { name: 'worker', directory } });
      assert.equal(text(await client.call('echo', bytes(body))), body);
      await client.close();
      await rm(directory, { recursive: true });
    }
  });
});

test('an unfinished call does not keep others waiting, and a client that is closed ends it', async (t) => {
  const { service, started, aborted } = gate();
  const { client } = await openPair(t, {
    services: [ECHO, service],
    agreement: PATIENT,
    client: { agreement: PATIENT },
  });
  const slow = assert.rejects(client.call('wait', NOTHING), CancelledError);
  await started;
  const numbers = Array.from({ length: 500 }, (_, index) => `${index}`);
  const answers = await Promise.all(numbers.map((number) => client.call('echo', bytes(number))));
  assert.deepEqual(answers.map(text), numbers);
  await client.close();
  await slow;
  assert.match(String(await aborted), /abandoned/);
  await assert.rejects(client.call('echo', NOTHING), { code: 'cancelled', mayHaveBeenExecuted: false });
});

describe('exactly once', () => {
  test('needs a service with sessions', async (t) => {
    const { client } = await openPair(t, { services: [ECHO] });
    await assert.rejects(client.call('echo', NOTHING, { semantics: 'exactlyOnce' }), {
      code: 'rejected',
      message: /^echo was not executed: this server has no sessions/,
      mayHaveBeenExecuted: false,
    });
  });

  test('is called in one session, and in another when the service has lost that', async (t) => {
    let [opened, isLost] = [0, false];
    const execute: ServiceDefinition[string]['execute'] = async ({ session }) => {
      if (isLost && session?.session === 1) throw new SessionLostError('it was silent too long');
      return bytes(`${session?.session}`);
    };
    const { client } = await openPair(t, {
      services: [{ which: { rules: RULES, execute } }, sessionService(async () => ++opened)],
    });
    const call = async () => text(await client.call('which', NOTHING, { semantics: 'exactlyOnce' }));
    assert.deepEqual([await call(), await call()], ['1', '1']);
    isLost = true;
    await assert.rejects(call(), { code: 'unknownOutcome', message: /the session of which expired/ });
    assert.equal(await call(), '2');
  });

  test('lets a session be idle for half as long as the store keeps it', () => {
    assert.equal(DEFAULT_LIMITS.sessionTtlMs, 2 * SESSION_IDLE_MS_MAX);
  });
});

test('what a client or a server cannot be opened with is said by option', async () => {
  const server = { listen: { udp: LOCAL }, directory: null, services: [ECHO] };
  const { retry } = DEFAULT_AGREEMENT;
  for (const [opening, code, message] of [
    [
      RpcServer.open({ ...server, cacheBytesMax: 1_000 }),
      'cacheTooSmall',
      /^a call of echo needs 200400 bytes .* is 1000: /,
    ],
    [RpcServer.open({ ...server, key: new Uint8Array(15) }), 'outOfRange', /at least 16 bytes: got 15/],
    [
      RpcServer.open({ ...server, agreement: { propagationMsMax: Number.NaN } }),
      'badAgreement',
      /^agreement must have .*"propagationMsMax":null/,
    ],
    [RpcClient.open({ server: LOCAL, agreement: { retry: { ...retry, tries: 0 } } }), 'badAgreement', /"tries":0/],
    [
      RpcClient.open({ server: LOCAL, identity: { name: 'x'.repeat(300), directory: 'never-created' } }),
      'outOfRange',
      /identity\.name is too long/,
    ],
  ] as const) {
    await assert.rejects(opening, { name: 'OptionError', code, message });
  }
});
