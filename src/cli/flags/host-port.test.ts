import assert from 'node:assert/strict';
import { test } from 'node:test';
import { credentialsFor, toEndpoint, toEndpoints } from '../../store/client/connection.ts';
import { runRecorded } from '../recorded-terminal.fixture.ts';
import { parseCluster, parseHostPort } from './host-port.ts';

const A = { host: 'localhost', port: 1 };
const B = { host: '::1', port: 2 };

test('an address may have a scheme, a trailing slash or comma, and spaces', () => {
  for (const text of ['http://localhost:1', 'HTTPS://localhost:1/', ' localhost:1,\r']) {
    assert.deepEqual([parseHostPort(text, '--client'), toEndpoint(text)], [A, A]);
  }
  assert.throws(() => parseHostPort('localhost:1,[::1]:2', '--client'), /--client takes one address: got 2/);
});

test('commas and spaces separate the addresses of a list', () => {
  for (const list of ['localhost:1, http://[::1]:2/,', 'localhost:1 [::1]:2', ['localhost:1,[::1]:2', '']]) {
    assert.deepEqual(toEndpoints(list), [A, B]);
  }
  assert.throws(() => toEndpoints(' , '), { code: 'invalidArgument' });
  assert.deepEqual(Object.fromEntries(parseCluster('a = http://localhost:1 , b=[::1]:2,')), { a: A, b: B });
  assert.throws(() => parseCluster(','), /--cluster must be name=host:port/);
});

test('the scheme decides about TLS however the list is written', () => {
  assert.throws(() => credentialsFor('HTTP://localhost:1, ', { tls: true }), { code: 'invalidArgument' });
  assert.notEqual(credentialsFor('localhost:1 HTTPS://localhost:2', {}), null);
});

test('https:// is refused where nothing would be encrypted', async () => {
  for (const typed of [
    'serve --client https://localhost:1',
    'serve --peer https://localhost:1',
    'serve --cluster a=https://localhost:1',
    'serve --metrics https://localhost:1',
    'member add https://localhost:1',
    'call ping --server https://localhost:1',
  ]) {
    const { code, stderr } = await runRecorded(typed.split(' '));
    assert.match(stderr, /has https:\/\/, but TLS is off/, typed);
    assert.equal(code, 2);
  }
});
