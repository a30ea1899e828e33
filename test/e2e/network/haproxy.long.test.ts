/** Members behind HAProxy in HTTP mode. */
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect } from '../../../src/exports/coterie.ts';
import { execute } from '../../support/command.ts';
import { freePorts } from '../../support/ports.ts';
import { TestCluster, TestNode } from '../../support/servers/cluster.ts';
import { startHaproxy } from '../../support/servers/haproxy.ts';
import type { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithout } from '../../support/tools.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { assertCountsThroughKills } from './counters.fixture.ts';

// When HAProxy loses a member, it sends REFUSED_STREAM for the requests that it has forwarded there.
it('no increment runs twice while members are killed', { skip: skipWithout('haproxy') }, async (t) => {
  const cluster = await TestCluster.start();
  t.after(() => cluster.close());
  const address = `127.0.0.1:${await freePorts(1)}`;
  const servers = cluster.nodes.map(({ name, client }) => `server ${name} ${client} proto h2 check inter 200ms`);
  await using _ = await startHaproxy(
    temporaryDirectory(t),
    [`bind ${address} proto h2`, 'option redispatch 1', ...servers].join('\n'),
  );
  await using store = connect(address, { discover: false });
  await assertCountsThroughKills(t, cluster, store);
});

// HAProxy offers the member both h2 and HTTP/1.1, and can forward gRPC only over h2.
describe('a member with TLS', { skip: skipWithout('haproxy', 'etcdctl', 'curl') }, () => {
  let directory: string;
  let ca: string;
  let member: TestNode;
  let haproxy: Subprocess;
  /** HAProxy's two frontends, for HTTP/2 and HTTP/1.1 without TLS. */
  let proxy: { h2: string; http1: string };
  const curl = (...typed: string[]) => execute('curl', ['-fsS', '--noproxy', '*', '--cacert', ca, ...typed]);

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'coterie-haproxy-'));
    const path = (name: string): string => join(directory, name);
    assert.equal((await runRecorded(['certs', '--out', directory])).stderr, '');
    ca = path('ca.pem');
    const [client, h2, http1] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    proxy = { h2, http1 };
    const security = ['--ca', ca, '--cert', path('a.pem'), '--key', path('a.key')];
    member = new TestNode({ name: 'a', client, calls: 0 }, path('data'), security);
    await member.start();
    const pair = await Promise.all(['client.pem', 'client.key'].map((name) => readFile(path(name), 'utf8')));
    await writeFile(path('proxy.pem'), pair.join('\n'));
    const server = `server a ${client} ssl verify required ca-file ${ca} crt ${path('proxy.pem')} alpn h2,http/1.1`;
    haproxy = await startHaproxy(directory, [`bind ${h2} proto h2`, `bind ${http1}`, server].join('\n'));
    await until(
      async () => (await curl(`http://${http1}/readyz`)).code === 0 || undefined,
      () => 'HAProxy to reach the member',
    );
  });
  after(async () => {
    await haproxy?.kill();
    await member?.kill();
    await rm(directory, { recursive: true });
  });

  it('etcdctl works through HAProxy', async () => {
    const flags = ['--endpoints', proxy.h2, '--dial-timeout=60s', '--command-timeout=60s'];
    const etcdctl = (typed: string[], input = '') => execute('etcdctl', [...flags, ...typed], { input });
    const value = 'v'.repeat(500_000);
    assert.deepEqual(await etcdctl(['put', 'large'], value), { code: 0, stdout: 'OK\n', stderr: '' });
    assert.equal((await etcdctl(['get', 'large', '--print-value-only'])).stdout, `${value}\n`);
    assert.match((await etcdctl(['get', 'large', '--rev=99'])).stderr, /required revision is a future revision/);
  });

  it("the Coterie client's calls and watches work through HAProxy", async () => {
    await using store = connect(proxy.h2, { discover: false, timeoutMs: PATIENCE_MS });
    const { revision } = await store.put('key', 'first');
    const changes = store.watch('key', { revision })[Symbol.asyncIterator]();
    assert.equal((await changes.next()).value?.revision, revision);
    const second = await store.put('key', 'second');
    assert.equal((await changes.next()).value?.revision, second.revision);
  });

  it('an HTTP/1.1 client reaches the probes and the JSON gateway through HAProxy', async () => {
    assert.match((await curl(`http://${proxy.http1}/health`)).stdout, /"health":"true"/);
    const put = JSON.stringify({ key: btoa('json'), value: btoa('value') });
    assert.match((await curl('-d', put, `http://${proxy.http1}/v3/kv/put`)).stdout, /"revision":"\d+"/);
  });

  it('a member chooses h2 if a client offers both protocols, and still serves HTTP/1.1', async () => {
    const versionWith = async (...flags: string[]) =>
      (await curl(...flags, '-w', ' %{http_version}', `https://${member.client}/livez`)).stdout;
    assert.deepEqual(
      [await versionWith('--http2'), await versionWith('--http1.1'), await versionWith('--no-alpn')],
      ['ok\n 2', 'ok\n 1.1', 'ok\n 1.1'],
    );
  });
});
