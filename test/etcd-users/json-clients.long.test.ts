/** curl and Python's etcd3gw against the JSON gateway. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { loadSecurity } from '../../src/store/server/security.ts';
import { serveMember } from '../../src/store/server/served.fixture.ts';
import { execute } from '../support/command.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { skipWithout } from '../support/tools.ts';

const PYTHON = '/usr/bin/python3';
const hasEtcd3gw = spawnSync(PYTHON, ['-c', 'import importlib.util as u; assert u.find_spec("etcd3gw")']).status === 0;
const ETCD3GW_SCRIPT = `
import queue, sys
from etcd3gw.client import Etcd3Client
from etcd3gw.watch import Watcher
client = Etcd3Client('127.0.0.1', int(sys.argv[1]), api_path='/v3/')
client.session.trust_env = False
events = queue.Queue()
watcher = Watcher(client, 'key', events.put)
lease = client.lease(600)
client.put('key', 'x' * 500000, lease=lease)
print(len(events.get()['kv']['value']), lease.refresh(), lease.keys())
print(client.create('other', '1'), client.create('other', '2'), client.replace('other', '1', '3'), client.get('other'))
lease.revoke()
print(events.get()['type'], len(client.members()))
with client.lock('door', ttl=600) as lock:
    print(lock.is_acquired(), client.lock('door').acquire())
watcher.stop()
`;

async function curl(url: string, body: object, ...flags: string[]) {
  const common = ['-sS', '--noproxy', '*', '-w', '\n%{http_version} %{http_code}', '-d', '@-'];
  const { stdout, stderr } = await execute('curl', [...common, ...flags, url], { input: JSON.stringify(body) });
  assert.equal(stderr, '');
  const [json, status] = stdout.split('\n');
  return { status, body: JSON.parse(json) };
}

test('etcd3gw writes, watches, renews a lease and takes a lock', {
  skip: !hasEtcd3gw && skipWithout('python3-etcd3gw'),
}, async () => {
  await using served = await serveMember();
  const { stdout, stderr } = await execute(PYTHON, ['-c', ETCD3GW_SCRIPT, String(served.port)]);
  assert.equal(stdout, "500000 600 [b'key']\nTrue False True [b'3']\nDELETE 1\nTrue False\n", stderr);
});

test('curl gets responses and early errors, however it sends its request', {
  skip: skipWithout('curl'),
}, async () => {
  await using served = await serveMember();
  const kv = { key: 'YQ==', value: 'A'.repeat(200_000) };
  for (const flags of [['--http2'], ['--http1.0'], ['-H', 'Expect: 100-continue'], ['--http2-prior-knowledge']]) {
    const { status, body } = await curl(`http://${served.address}/v3/kv/put`, { ...kv, prev_kv: true }, ...flags);
    assert.match(status, / 200$/, `${flags}`);
    assert.equal(body.prev_kv?.value ?? kv.value, kv.value);
    const tooLarge = await curl(`http://${served.address}/v3/kv/put`, { value: 'A'.repeat(9_000_000) }, ...flags);
    assert.match(tooLarge.status, / 429$/, `${flags}`);
  }
});

test('over TLS the gateway serves any host name, and a client certificate does not identify a user', {
  skip: skipWithout('curl'),
}, async (t) => {
  const directory = temporaryDirectory(t);
  assert.equal((await runRecorded(['certs', '--out', directory])).stderr, '');
  const [ca, cert, key, clientCert, clientKey] = ['ca.pem', 'a.pem', 'a.key', 'client.pem', 'client.key'].map((name) =>
    join(directory, name),
  );
  await using served = await serveMember({ tls: loadSecurity({ ca, cert, key, clientCertAuth: true }).tls });
  const call = (route: string, body: object, ...flags: string[]) =>
    curl(
      `https://${served.address}/v3/${route}`,
      body,
      '--cacert',
      ca,
      '--cert',
      clientCert,
      '--key',
      clientKey,
      ...flags,
    );

  await call('auth/role/add', { name: 'root' });
  for (const name of ['root', 'client']) {
    await call('auth/user/add', { name, password: 'secret' });
    await call('auth/user/grant', { user: name, role: 'root' });
  }
  await call('auth/enable', {});
  const { token } = (await call('auth/authenticate', { name: 'root', password: 'secret' })).body;
  const kv = { key: 'YQ==', value: 'A'.repeat(200_000) };
  for (const version of ['1.1', '2']) {
    const put = (...headers: string[]) =>
      call('kv/put', kv, `--http${version}`, ...headers.flatMap((line) => ['-H', line]));
    assert.equal((await put()).body.message, 'etcdserver: user name is empty');
    assert.equal((await put(`Authorization: ${token}`, 'Host: db.test')).status, `${version} 200`);
    assert.equal(
      (await put(`Authorization: ${token}`, 'Host: db.test', 'Origin: http://db.test')).status,
      `${version} 403`,
    );
  }
});
