/** Runs `coterie etcd` in this process. test/etcd-users/ runs it with etcd's own tools. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { connect } from 'node:http2';
import { request } from 'node:https';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { fromPem } from '../../../src/runtimes/host/tls/der.ts';
import { CLOCK_ID, deadlineIdAfter, ttlId } from '../../../src/store/api/deadline.ts';
import { fixture } from '../../etcd-snapshots/snapshots.ts';
import { unpack } from '../../releases/archives.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { Program } from '../../support/program.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithout, tool } from '../../support/tools.ts';
import { until } from '../../support/until.ts';
import { at, call, clusterOf, launch, start, wordsOf } from './etcd-command.ts';

const root = temporaryDirectory();

const refusal = (flags) => runRecorded(['etcd', ...wordsOf(flags)]);

/** Returns the flags of a member with its own directory and ports. */
async function flagsOf(name, { clientScheme = 'http', peerScheme = 'http' } = {}) {
  const [client, peer] = await freePorts(2);
  return {
    name,
    'data-dir': join(root, String(client)),
    'listen-client-urls': at(client, clientScheme),
    'advertise-client-urls': at(client, clientScheme),
    'listen-peer-urls': at(peer, peerScheme),
    'initial-advertise-peer-urls': at(peer, peerScheme),
  };
}

describe('coterie etcd', () => {
  it("coterie etcd prints a version line in etcd's format", async () => {
    assert.match((await runRecorded(['etcd', '-version'])).stdout, /^etcd Version: 3\.7\.\d+\n/);
  });

  it("the deploy/etcd wrapper accepts a program name before the flags, as etcd's image does", () => {
    const bin = join(root, 'bin');
    mkdirSync(bin);
    for (const name of ['coterie', 'etcdctl'])
      writeFileSync(join(bin, name), `#!/bin/sh\necho ${name} "$@"\n`, { mode: 0o755 });
    const script = join(import.meta.dirname, '../../../deploy/etcd');
    const run = (...words) => spawnSync('/bin/sh', [script, ...words], { env: { PATH: bin }, encoding: 'utf8' }).stdout;
    assert.equal(run(), 'coterie etcd\n');
    for (const program of [[], ['etcd'], ['/usr/local/bin/etcd']])
      assert.equal(run(...program, '--name', 'etcd'), 'coterie etcd --name etcd\n');
    assert.equal(run('etcdctl', 'version'), 'etcdctl version\n');
  });

  it('a cluster grows from one member, lists names and URLs as given, and rejects a member that lost its data', async (t) => {
    const [first, second] = [await flagsOf('infra 1'), await flagsOf('infra2')];
    const url = first['listen-client-urls'];
    const [extraClient, extraPeer] = await freePorts(2);
    for (const flag of ['listen-client-urls', 'advertise-client-urls']) second[flag] += `,${at(extraClient)}`;
    for (const flag of ['listen-peer-urls', 'initial-advertise-peer-urls']) second[flag] += `,${at(extraPeer)}`;
    const { log } = await start(t, { ...first, 'snapshot-count': 1, 'pre-vote': true });
    assert.equal(log.filter((line) => /ignoring .*--snapshot-count, --pre-vote$/.test(line)).length, 1);
    await call(url, 'kv/put', { key: 'aw==', value: 'dg==' });

    const joining = { ...second, 'initial-cluster': clusterOf(first, second), 'initial-cluster-state': 'existing' };
    const peerURLs = second['initial-advertise-peer-urls'].split(',');
    const { member } = await call(url, 'cluster/member/add', { peerURLs });
    assert.deepEqual([member.name, member.peerURLs], [undefined, peerURLs]);
    const joined = await start(t, joining);
    const listed = await until(
      async () => (await call(url, 'cluster/member/list')).members.find(({ ID, name }) => ID === member.ID && name),
      () => 'the new member was not promoted',
    );
    assert.deepEqual(
      [listed.name, listed.peerURLs, listed.clientURLs],
      ['infra2', peerURLs, second['advertise-client-urls'].split(',')],
    );
    assert.equal((await call(at(extraClient), 'kv/range', { key: 'aw==' })).kvs[0].value, 'dg==');
    assert.equal((await call(url, 'cluster/member/list')).members[0].name, 'infra 1');

    assert.equal((await joined.stop()).code, 0);
    const { stderr } = await refusal({ ...joining, 'data-dir': join(root, 'empty') });
    assert.match(stderr, new RegExp(`has run before.*etcdctl member remove ${BigInt(member.ID).toString(16)}`));
    assert.match((await refusal({ ...joining, 'force-new-cluster': true })).stderr, /member force-new-cluster/);
    await start(t, { ...joining, 'initial-cluster': 'ignored' });
  });

  it("Coterie's commands find a member by its etcd name or its internal name, unless that is ambiguous", async (t) => {
    const [first, second] = [await flagsOf('first'), await flagsOf('b')];
    const url = first['listen-client-urls'];
    const add = (peer) => call(url, 'cluster/member/add', { peerURLs: [peer], isLearner: true });
    const member = (...words) => runRecorded(['member', ...words, '--endpoints', url]);
    await start(t, first);
    await add(second['listen-peer-urls']);
    const { member: unstarted } = await add(at((await freePorts(1))[0]));
    await start(t, { ...second, 'initial-cluster': clusterOf(first, second), 'initial-cluster-state': 'existing' });
    assert.match((await member('list')).stdout, / a \(b\) /);
    assert.match((await member('remove', 'b')).stderr, /'b' is a name of two members/);
    await call(url, 'cluster/member/remove', { ID: unstarted.ID });
    assert.equal((await member('remove', 'b')).stdout, 'a: removed\n');
  });

  it('a member is not ready until it has a quorum, and can be stopped meanwhile', async (t) => {
    const flags = await flagsOf('a');
    const { log, stop } = launch(t, { ...flags, 'initial-cluster': clusterOf(flags, await flagsOf('b')) });
    const probe = async (path) => (await fetch(flags['listen-client-urls'] + path).catch(() => null))?.status;
    await until(
      () => probe('/livez'),
      () => 'the member is not listening',
    );
    assert.equal(await probe('/readyz'), 503);
    assert.equal((await stop()).code, 0);
    assert.doesNotMatch(log.join('\n'), /ready to serve/);
  });

  it('an --initial-cluster that does not match this member is refused', async () => {
    const flags = await flagsOf('a');
    for (const [more, message] of [
      [{ 'initial-cluster': `b=${at(1)}` }, /must include this member, 'a'/],
      [{ 'initial-cluster': `a=${at(1)}` }, /but --initial-advertise-peer-urls is/],
      [{ 'initial-cluster': `${clusterOf(flags)},b=${at(1, 'https')}` }, /same scheme/],
      [{ 'initial-cluster': `${clusterOf(flags)},b=${at(0)}` }, /only a cluster of one may have port 0/],
      [{ 'initial-cluster-state': 'existing' }, /requires the other members/],
      [{ 'discovery-srv': 'example.invalid' }, /list the members in --initial-cluster/],
    ])
      assert.match((await refusal({ ...flags, ...more })).stderr, message);
  });

  it('the flags for request limits, the quota and the host whitelist are applied', async (t) => {
    const flags = await flagsOf('a');
    const url = flags['listen-client-urls'];
    const limits = { 'max-request-bytes': 3_000_000, 'max-txn-ops': 200, 'quota-backend-bytes': 4_000_000 };
    await start(t, { ...flags, ...limits, 'host-whitelist': 'db.example' });
    const txn = (length) =>
      call(url, 'kv/txn', { success: Array.from({ length }, () => ({ requestRange: { key: 'AA==' } })) });
    assert.equal((await txn(200)).succeeded, true);
    assert.match((await txn(201)).message, /too many operations/);
    const put = (bytes) => call(url, 'kv/put', { key: 'aw==', value: Buffer.alloc(bytes).toString('base64') });
    assert.match((await put(3_000_001)).message, /request is too large/);
    assert.equal((await put(2_900_000)).header.revision, '2');
    await put(2_900_000);
    assert.match((await put(2_900_000)).message, /database space exceeded/);
    const statusFor = (host) =>
      new Promise((resolve) => get(url, { headers: { host } }, (response) => resolve(response.resume().statusCode)));
    assert.deepEqual([await statusFor('db.example'), await statusFor('other.example')], [200, 403]);
  });

  it('a member warns if its data is from a single-member cluster, but its flags list several members', async (t) => {
    const flags = await flagsOf('a');
    await (await start(t, flags)).stop();
    const { log } = await start(t, { ...flags, 'initial-cluster': clusterOf(flags, await flagsOf('b')) });
    assert.match(
      log.join('\n'),
      /lists 2 members, but the data in .* belongs to a cluster of one.* with --initial-cluster,/,
    );
  });

  it("a member advertises its name once an earlier release's data has been upgraded", async (t) => {
    const flags = await flagsOf('renamed');
    const data = await unpack(t, 'd408555', 'one-member');
    const { stop } = await start(t, { ...flags, 'data-dir': join(data, 'a') });
    const nameOf = async () => (await call(flags['listen-client-urls'], 'cluster/member/list')).members[0].name;
    await until(
      async () => (await nameOf()) === 'renamed' || undefined,
      () => 'the name was not advertised',
    );
    assert.equal((await stop()).code, 0);
  });

  it('the JSON gateway can be turned off', async (t) => {
    const flags = await flagsOf('a');
    await start(t, { ...flags, 'enable-grpc-gateway': false });
    const response = await fetch(`${flags['listen-client-urls']}/v3/kv/range`, {
      method: 'POST',
      body: '{"key":"AA=="}',
    });
    assert.equal(response.ok, false);
  });

  it('coterie etcd and serve refuse an etcd data directory without changing it', async () => {
    const flags = await flagsOf('a');
    const [data, wal] = [flags['data-dir'], join(root, 'wal')];
    mkdirSync(wal);
    writeFileSync(join(wal, '0000000000000000-0000000000000000.wal'), '');
    assert.match((await refusal({ ...flags, 'wal-dir': wal })).stderr, /wal" holds etcd's data/);
    mkdirSync(join(data, 'member', 'snap'), { recursive: true });
    writeFileSync(join(data, 'member', 'snap', 'db'), '');
    const serve = ['serve', '--data', data, '--client', flags['listen-client-urls']];
    for (const { code, stderr } of [await refusal(flags), await runRecorded(serve)]) {
      assert.equal(code, 1);
      assert.match(stderr, /etcdctl --endpoints \S+ snapshot save .* restore .*holds etcd's data/s);
    }
    assert.deepEqual(readdirSync(data, { recursive: true }).sort(), ['member', 'member/snap', 'member/snap/db']);
  });

  it('real etcd refuses a Coterie data directory instead of starting empty', {
    skip: skipWithout('etcd'),
  }, async (t) => {
    const flags = await flagsOf('a');
    await (await start(t, flags)).stop();
    assert.match(readFileSync(join(flags['data-dir'], 'member'), 'utf8'), /snapshot save/);
    const words = wordsOf({ ...flags, 'initial-cluster': clusterOf(flags) });
    assert.match(spawnSync(tool('etcd'), words, { encoding: 'utf8', timeout: 60_000 }).stderr, /not a directory/);
    await start(t, flags);
  });

  it('lease ids reserved for key deadlines can be granted, even after other commands have opened the directory', async (t) => {
    const flags = await flagsOf('a');
    const [url, directory] = [flags['listen-client-urls'], flags['data-dir']];
    const commands = [
      ['backup', `${directory}.backup`, '--from', directory],
      ['put', 'key', 'value', '--ttl', '1h', '--data', directory],
    ];
    await (await start(t, flags)).stop();
    for (const words of commands) {
      const { code, stderr } = await runRecorded(words);
      assert.equal(code, 0, stderr);
      const member = await start(t, flags);
      for (const id of [CLOCK_ID, ttlId(5), deadlineIdAfter(0)].map(String)) {
        assert.equal((await call(url, 'lease/grant', { ID: id, TTL: 100 })).ID, id, words[0]);
        await call(url, 'lease/revoke', { ID: id });
      }
      await member.stop();
    }
  });

  it('a joining member that first tried to bootstrap a cluster is told to use an empty directory', async (t) => {
    const [first, second] = [await flagsOf('first'), await flagsOf('second')];
    await start(t, first);
    await call(first['listen-client-urls'], 'cluster/member/add', { peerURLs: [second['listen-peer-urls']] });
    const founding = { ...second, 'initial-cluster': clusterOf(first, second) };
    assert.match((await refusal(founding)).stderr, /belongs to another cluster/);
    const joining = { ...founding, 'initial-cluster-state': 'existing' };
    assert.match((await refusal(joining)).stderr, /Joining a cluster needs an empty data directory/);
  });

  it('migration advice names the variable or config file that set the data directory', async () => {
    const { 'data-dir': data, ...flags } = await flagsOf('a');
    mkdirSync(join(data, 'member', 'wal'), { recursive: true });
    const byVariable = await runRecorded(['etcd', ...wordsOf(flags)], { env: { ETCD_DATA_DIR: data } });
    assert(byVariable.stderr.includes(`3. Set $ETCD_DATA_DIR to ${data}.coterie,`), byVariable.stderr);
    const file = `${data}.yml`;
    writeFileSync(file, JSON.stringify({ ...flags, 'data-dir': data }));
    const byFile = await refusal({ 'config-file': file });
    assert(byFile.stderr.includes(`3. Set data-dir in "${file}" to ${data}.coterie,`), byFile.stderr);
  });

  it('a member does not start empty in the parent of a restored data directory', async (t) => {
    const flags = await flagsOf('a');
    const parent = flags['data-dir'];
    await (await start(t, { ...flags, 'data-dir': join(parent, 'a') })).stop();
    const { stderr } = await runRecorded(['etcd', ...wordsOf(flags)], { interrupted: async () => {} });
    assert.match(stderr, /holds no data of its own, but ".*a" holds that of member "a": use that as --data-dir/);
    assert.deepEqual(readdirSync(parent), ['a']);
  });

  it('a restored member is told to keep its data if its peers have started empty', async (t) => {
    const [restored, ...empty] = [await flagsOf('a'), await flagsOf('b'), await flagsOf('c')];
    const initial = { 'initial-cluster': clusterOf(restored, ...empty) };
    const snapshot = join(root, 'etcd.db');
    writeFileSync(snapshot, fixture('3.4.db'));
    const target = { ...initial, name: 'a', 'data-dir': restored['data-dir'], 'bump-revision': 1000 };
    assert.equal((await runRecorded(['restore', snapshot, ...wordsOf(target)])).code, 0);
    await Promise.all(empty.map((flags) => start(t, { ...flags, ...initial })));
    const { stderr } = await refusal({ ...restored, ...initial });
    assert.match(stderr, /another cluster\. If ".*" was restored, keep it: .*same file/);
  });

  it('readiness is reported to systemd from the main process', { skip: skipWithout('python3') }, async (t) => {
    t.after(() => Program.killAll());
    // Like systemd, this starts the service and reads the sender's process id from the datagram's credentials.
    const manager = `
import os, socket, struct, subprocess, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.setsockopt(socket.SOL_SOCKET, socket.SO_PASSCRED, 1)
listener.bind(sys.argv[1])
service = subprocess.Popen(sys.argv[2:], env={**os.environ, 'NOTIFY_SOCKET': sys.argv[1]})
message, ancillary, _, _ = listener.recvmsg(4096, 4096)
service.terminate()
print(message.decode(), struct.unpack('3i', ancillary[0][2])[0] == service.pid, service.wait())`;
    const service = [process.execPath, MAIN, 'etcd', ...wordsOf(await flagsOf('a'))];
    const program = new Program(tool('python3'), ['-c', manager, join(root, 'notify'), ...service]);
    assert.equal(await program.line(/./), 'READY=1 True 0');
  });
});

describe('coterie etcd with TLS', () => {
  const [clients, peers] = [join(root, 'clients'), join(root, 'peers')];
  const serverFlags = {
    'cert-file': join(clients, 's.pem'),
    'key-file': join(clients, 's.key'),
    'trusted-ca-file': join(clients, 'ca.pem'),
  };
  const peerFlags = (name) => ({
    'peer-cert-file': join(peers, `${name}.pem`),
    'peer-key-file': join(peers, `${name}.key`),
    'peer-trusted-ca-file': join(peers, 'ca.pem'),
  });

  before(async () => {
    await runRecorded(['certs', 's', 'app=app.example', 'old=app.example', '--clients', 'root', '--out', clients]);
    await runRecorded(['certs', '--revoke', join(clients, 'old.pem'), '--out', clients]);
    await runRecorded(['certs', 'a', 'b', 'c', '--out', peers]);
  });

  /** Resolves with the cipher suite of a successful request, or with null. */
  function handshake(url, name, options = {}, directory = clients) {
    const identity = name && {
      cert: readFileSync(join(directory, `${name}.pem`)),
      key: readFileSync(join(directory, `${name}.key`)),
    };
    return new Promise((resolve) => {
      const all = { agent: false, ca: readFileSync(join(directory, 'ca.pem')), ...identity, ...options };
      request(`${url}/livez`, all, (response) => resolve(response.resume().socket.getCipher().standardName))
        .on('error', () => resolve(null))
        .end();
    });
  }

  it('TLS enforces the CA, revocations, host names, versions and cipher suites', async (t) => {
    const flags = await flagsOf('a', { clientScheme: 'https' });
    const url = flags['listen-client-urls'];
    const suite = 'TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256';
    writeFileSync(join(root, 'crl.der'), fromPem(readFileSync(join(clients, 'crl.pem'), 'utf8')));
    await start(t, {
      ...flags,
      ...serverFlags,
      'client-crl-file': join(root, 'crl.der'),
      'client-cert-allowed-hostname': 'other.example,app.example',
      'tls-max-version': 'TLS1.2',
      'cipher-suites': suite,
    });
    assert.equal(await handshake(url, 'app'), suite);
    for (const name of [null, 'old', 's', 'root']) assert.equal(await handshake(url, name), null, `${name}`);
    assert.equal(await handshake(url, 'app', { minVersion: 'TLSv1.3' }), null);
    assert.equal(await handshake(url, 'app', { ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256' }), null);
  });

  it('metrics are served over TLS to a client that negotiates HTTP/2', async (t) => {
    const url = at((await freePorts(1))[0], 'https');
    const { 'trusted-ca-file': ca, ...identity } = serverFlags;
    await start(t, { ...(await flagsOf('a')), ...identity, 'listen-metrics-urls': url });
    const session = connect(url, { ca: readFileSync(ca) });
    const statusOf = async (path) =>
      (await once(session.request({ ':path': path }).resume(), 'response'))[0][':status'];
    const paths = ['/metrics', '/health', '/livez', '/readyz', '/version', '/'];
    assert.deepEqual(await Promise.all(paths.map(statusOf)), [200, 200, 200, 200, 404, 404]);
    session.close();
  });

  it('a client certificate identifies the user only with --client-cert-auth', async (t) => {
    const flags = { ...(await flagsOf('a', { clientScheme: 'https' })), ...serverFlags };
    const secure = flags['listen-client-urls'];
    const plain = at((await freePorts(1))[0]);
    flags['listen-client-urls'] += `,${plain}`;
    const first = await start(t, flags);
    await call(plain, 'auth/user/add', { name: 'root', password: 'secret' });
    await call(plain, 'auth/user/grant', { user: 'root', role: 'root' });
    await call(plain, 'auth/enable');
    const tls = wordsOf({
      ca: join(clients, 'ca.pem'),
      cert: join(clients, 'root.pem'),
      key: join(clients, 'root.key'),
    });
    const put = () => runRecorded(['put', 'k', 'v', '--endpoints', secure, ...tls]);
    assert.match((await put()).stderr, /user name is empty/);
    await first.stop();
    await start(t, { ...flags, 'client-cert-auth': true });
    assert.equal((await put()).stderr, '');
  });

  it('peers connect with their own CA and allowed names, while a client listener has no TLS', async (t) => {
    const [a, b] = [await flagsOf('a', { peerScheme: 'https' }), await flagsOf('b', { peerScheme: 'https' })];
    const common = { 'initial-cluster': clusterOf(a, b), 'peer-cert-allowed-cn': 'a,b' };
    const plain = at((await freePorts(1))[0]);
    const members = [
      launch(t, { ...a, ...common, ...peerFlags('a'), 'listen-peer-urls': `${plain},${a['listen-peer-urls']}` }),
      launch(t, { ...b, ...common, ...peerFlags('b') }),
    ];
    for (const member of members) await member.ready();
    assert.equal((await (await fetch(`${plain}/members`)).json()).members.length, 2);
    assert.notEqual(await handshake(a['listen-peer-urls'], 'b', {}, peers), null);
    for (const name of [null, 'c']) assert.equal(await handshake(a['listen-peer-urls'], name, {}, peers), null);
    const [unused] = await freePorts(1);
    const { member } = await call(a['listen-client-urls'], 'cluster/member/add', {
      peerURLs: [at(unused, 'https')],
      isLearner: true,
    });
    assert.deepEqual(member.peerURLs, [at(unused, 'https')]);
  });
});
