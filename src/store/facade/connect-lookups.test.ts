// Needs its own process: it replaces `dns.lookup` and the timers.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import dns from 'node:dns';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { promisify } from 'node:util';
import { PATIENCE_MS } from '../../../test/support/until.ts';
import { lookUp } from '../../runtimes/host/net/lookup.ts';
import { Credentials } from '../../runtimes/host/tls/credentials.ts';
import { socketTransport } from '../client/connection.ts';
import { LONG_TIMEOUT, serveMember } from '../server/served.fixture.ts';
import { connect } from './connect.ts';

test('the TLS handshake timeout does not include the DNS lookup', async (t) => {
  const lookup = t.mock.method(dns, 'lookup', () => {});
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const closed = Promise.withResolvers<void>();
  const onClosed = t.mock.fn(closed.resolve);
  socketTransport(new Credentials({})).dial('slow.test:1', { onClosed, onTlsFailure() {} });
  t.mock.timers.tick(60_000);
  for (let turns = 0; turns < 10; turns += 1) await setImmediate();
  assert.equal(onClosed.mock.callCount(), 0);
  lookup.mock.calls[0].arguments.at(-1)(new Error('no such name'));
  await closed.promise;
});

test('a DNS lookup may fail, throw or return a single address, and its result is not cached', async (t) => {
  const lookup = t.mock.method(dns, 'lookup', (_name, _options, callback) => callback(new Error('not found')));
  await assert.rejects(lookUp('member.test'), /not found/);
  lookup.mock.mockImplementation(() => assert.fail('thrown'));
  await assert.rejects(lookUp('member.test'), /thrown/);
  lookup.mock.mockImplementation((_name, _options, callback) => callback(null, '::1', 6));
  assert.deepEqual(await lookUp('member.test'), [{ address: '::1', family: 6 }]);
});

test('`localhost` leads to 127.0.0.1 also on a machine whose network has only IPv6', async (t) => {
  await using served = await serveMember();
  const found = [
    { address: '::1', family: 6 },
    { address: '127.0.0.1', family: 4 },
  ];
  t.mock.method(dns, 'lookup', (_name, { hints }, callback) =>
    callback(null, hints & dns.ADDRCONFIG ? found.slice(0, 1) : found),
  );
  await using store = connect(`localhost:${served.port}`, { ...LONG_TIMEOUT, discover: false });
  assert.equal((await store.status()).name, 'a');
  assert.equal(await store.get('key'), null);
});

test('a program exits by itself although the first address of a name refuses connections', async () => {
  await using served = await serveMember();
  const program = `
    import dns from 'node:dns';
    const { connect } = await import(process.argv[1]);
    const found = [{ address: '::1', family: 6 }, { address: '127.0.0.1', family: 4 }];
    dns.lookup = (_name, _options, callback) => callback(null, found);
    await connect('localhost:${served.port}', { discover: false, timeoutMs: ${PATIENCE_MS} }).get('key');`;
  const words = ['--conditions=coterie-source', '--input-type=module', '--eval', program];
  await promisify(execFile)(process.execPath, [...words, import.meta.resolve('./connect.ts')], {
    timeout: PATIENCE_MS,
  });
});
