// Needs its own process: it sets `TestNode.servesCalls`.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import type { TlsOptions } from '../../../src/runtimes/host/tls/certificates.ts';
import { Credentials } from '../../../src/runtimes/host/tls/credentials.ts';
import { impersonate } from '../../../src/store/server/unauthenticated.fixture.ts';
import { execute } from '../../support/command.ts';
import { freePorts } from '../../support/ports.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { Etcd, isEtcdMissing } from '../../support/servers/etcd.ts';
import { PATIENCE_MS } from '../../support/until.ts';

TestNode.servesCalls = true;

const directory = await mkdtemp(join(tmpdir(), 'coterie-tls-'));
const path = (name: string): string => join(directory, name);
const ca = path('trusted.pem');
const filesOf = (name: string) => ({ ca, cert: path(`${name}.pem`), key: path(`${name}.key`) });
const flagsOf = (files: TlsOptions, authority = 'ca'): string[] =>
  Object.entries(files).flatMap(([flag, file]) => [`--${flag === 'ca' ? authority : flag}`, file]);
const client = filesOf('live/client');
const [peer = 0, ...ports] = await freePorts(9);
const a = node('a', peer, []);
const nodes = [a, ...['b', 'c'].map((name) => node(name, ports.pop(), ['--join', `https://${a.client}`]))];
const skip = isEtcdMissing;

function node(name: string, port: number | undefined, more: readonly string[]): TestNode {
  const secured = [...flagsOf(filesOf(`live/${name}`)), '--client-cert-auth', '--request-reply-key', path('secret')];
  const listeners = { name, client: `127.0.0.1:${ports.pop()}`, calls: ports.pop() ?? 0 };
  return new TestNode(listeners, path(name), [...secured, '--peer', `127.0.0.1:${port}`, ...more]);
}

const etcdctl = (files: TlsOptions, ...typed: string[]) =>
  execute('etcdctl', ['--endpoints', `https://${a.client}`, ...flagsOf(files, 'cacert'), ...typed]);
const curl = (files: TlsOptions) =>
  execute('curl', ['-fsS', '--noproxy', '*', ...flagsOf(files, 'cacert'), `https://${a.client}/version`]);

before(async () => {
  for (const out of ['live', 'next']) assert.equal((await runRecorded(['certs', '--out', path(out)])).stderr, '');
  await cp(path('live/ca.pem'), ca);
  await writeFile(path('secret'), randomBytes(32));
  for (const each of nodes) await each.start();
  await a.complaint(/voters: a, [bc], [bc]/);
});
after(async () => {
  await Promise.all(nodes.map((each) => each.kill()));
  await rm(directory, { recursive: true });
});

test("with a client certificate, Coterie's commands, etcdctl and curl are served", { skip }, async () => {
  for (const typed of ['put key value', 'member list', 'lease list', `backup ${path('backup')}`]) {
    const { code, stderr } = await runRecorded([
      ...typed.split(' '),
      '--endpoints',
      `https://${a.client}`,
      ...flagsOf(client),
    ]);
    assert.equal(code, 0, stderr);
  }
  const call = ['call', 'get', 'key', '--semantics', 'exactly-once', '--server', `127.0.0.1:${a.calls.port}`];
  const called = await runRecorded([...call, ...flagsOf({ ...client, key: path('secret') }), '--cert-key', client.key]);
  assert.equal(called.stdout, 'value\n', called.stderr);
  assert.match((await runRecorded([...call, '--key', path('secret')])).stderr, /not executed.*if it uses TLS/);
  assert.match(
    (await etcdctl(client, 'member', 'list')).stdout,
    new RegExp(`a, https://127.0.0.1:${peer}, https://${a.client}`),
  );
  assert.match((await curl(client)).stdout, /etcdserver/);
});

test('without a certificate, or with a wrong one, every listener refuses the connection', { skip }, async () => {
  for (const files of [{}, { ca }, filesOf('next/b')]) {
    await using store = connect(a.client, files);
    await assert.rejects(store.get('key'), { code: 'unavailable' }); // tries the native protocol, and then gRPC
    assert.equal((await curl(files)).stdout, '');
    assert.doesNotMatch(await impersonate(peer, {}, 'ca' in files ? new Credentials(files) : null), /hello|refused/);
  }
  assert.match(await impersonate(peer, { cluster: 'a' }, new Credentials(client)), /is not a member certificate/);
  for (const listener of ['clients', 'members'])
    for (const why of ['it does not speak TLS', 'it presented no certificate', 'its certificate is not signed by'])
      await a.complaint(new RegExp(`for ${listener}: ${why}`));
});

test('all certificates and their authority are replaced while a client writes, and no write fails', async () => {
  const old = { ca, cert: await readFile(client.cert), key: await readFile(client.key) };
  await using store = connect(a.client, { ...client, timeoutMs: PATIENCE_MS });
  const allSay = async (pattern: RegExp): Promise<void> => {
    do await store.put('key', 'rotating');
    while (await setTimeout(10, !nodes.every(({ complaints }) => pattern.test(complaints))));
  };
  await writeFile(ca, await readFile(path('next/ca.pem')), { flag: 'a' });
  await allSay(/new authorities/);
  await cp(path('next'), path('live'), { recursive: true });
  await allSay(/new certificate/);
  await writeFile(ca, await readFile(path('next/ca.pem')));
  await allSay(/new certificate.*new authorities/s);
  await store.put('key', 'rotated');
  for (const each of nodes) {
    await using renewed = connect(each.client, { ...filesOf('next/client'), discover: false, timeoutMs: PATIENCE_MS });
    assert.equal((await renewed.get('key'))?.valueText, 'rotated');
    await using outdated = connect(each.client, old);
    await assert.rejects(outdated.get('key'), { code: 'unavailable' });
  }
});

test("a certificate's name identifies the user, role changes apply at once, and a password takes precedence", {
  skip,
}, async () => {
  const asRoot = async (...lines: string[]): Promise<void> => {
    for (const line of lines) {
      const typed = [...line.split(' '), '--endpoints', a.client, '--user', 'root:secret', ...flagsOf(client)];
      assert.equal((await runRecorded(typed, { input: async () => 'secret' })).stderr, '');
    }
  };
  await asRoot('user add root', 'user grant root root', 'role add r', 'role grant r write key', 'auth enable');
  await using store = connect(a.client, { ...client, timeoutMs: PATIENCE_MS });
  await assert.rejects(store.put('key', 'of no user'), { code: 'permissionDenied' });
  await asRoot('user add client --no-password', 'user grant client r', 'get key');
  await store.put('key', 'allowed');
  assert.equal((await etcdctl(client, 'put', 'key', 'allowed')).stdout, 'OK\n');
  await asRoot('user revoke client r');
  await assert.rejects(store.put('key', 'denied'), { code: 'permissionDenied' });
  assert.match((await etcdctl(client, 'put', 'key', 'denied')).stderr, /permission denied/);
});

test('connect() speaks mutual TLS with a real etcd', { skip }, async (t) => {
  const etcd = await Etcd.start(filesOf('live/a'));
  t.after(() => etcd.stop());
  await using store = connect(`https://${etcd.address}`, client);
  await store.put('key', 'value');
  assert.equal((await store.get('key'))?.valueText, 'value');
  await using nameless = connect(etcd.address, { ca });
  await assert.rejects(nameless.get('key'), /it requires a client certificate/);
});
