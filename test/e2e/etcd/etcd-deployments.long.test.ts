/** Settings of common etcd deployments under `coterie etcd`, and revocation lists that have expired. */
import 'reflect-metadata';
import assert from 'node:assert/strict';
import { createPrivateKey, subtle, X509Certificate } from 'node:crypto';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { Server } from 'node:net';
import { networkInterfaces } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import * as x509 from '@peculiar/x509';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { CertificateAuthority, createSelfSigned } from '../../../src/store/admin/certificate-authority.ts';
import { serveMetrics } from '../../../src/store/server/etcd.ts';
import { loadSecurity } from '../../../src/store/server/security.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/until.ts';
import { at, call, clusterOf, launch, start } from './etcd-command.ts';

const root = temporaryDirectory();

function flagsOf(name, client = at(0), peer = at(0)) {
  return {
    name,
    'data-dir': mkdtempSync(join(root, 'data-')),
    'listen-client-urls': client,
    'advertise-client-urls': client,
    'listen-peer-urls': peer,
    'initial-advertise-peer-urls': peer,
  };
}

const urlOf = ({ log }) => /ready to serve client requests at (\S+);/.exec(log.join('\n'))[1];

/** Resolves with the HTTP status of `/version`, or with null if the connection fails. */
function statusOverTls(url, files) {
  const options = Object.fromEntries(Object.entries(files).map(([name, file]) => [name, readFileSync(file)]));
  return new Promise((resolve) => {
    get(`${url}/version`, { ...options, agent: false }, (response) => resolve(response.resume().statusCode)).on(
      'error',
      () => resolve(null),
    );
  });
}

describe('coterie etcd', () => {
  it('a member on port 0 advertises its assigned port, and logs once that it issues no JWTs', async (t) => {
    const flags = { ...flagsOf('a'), 'listen-metrics-urls': at(0), 'auth-token': 'jwt,ttl=10m', 'log-level': 'INFO' };
    for (const revision of ['2', '3']) {
      const member = await start(t, flags);
      const url = urlOf(member);
      assert.equal((await call(url, 'kv/put', { key: 'aw==' })).header.revision, revision);
      assert.deepEqual((await call(url, 'cluster/member/list')).members[0].clientURLs, [url]);
      const [, metrics] = /serving metrics at (\S+)/.exec(member.log.join('\n'));
      assert.equal((await fetch(`${metrics}/livez`)).status, 200);
      assert.equal(member.log.filter((line) => /JWT/.test(line)).length, 1);
      await member.stop();
    }
  });

  it("a lease's TTL is raised to 1.5 election timeouts, so that it survives a tolerated stall", async (t) => {
    const url = urlOf(await start(t, { ...flagsOf('a'), 'election-timeout': 5_000 }));
    const granted = await Promise.all([0, 3, 9].map((TTL) => call(url, 'lease/grant', { TTL })));
    assert.deepEqual(
      granted.map(({ TTL }) => TTL),
      ['8', '8', '9'],
    );
  });

  const hasIpv6 = Object.values(networkInterfaces()).some((all) => all.some(({ address }) => address === '::1'));
  for (const isAvailable of [true, false]) {
    const title = `listens at 0.0.0.0 on a machine ${isAvailable ? 'with' : 'without'} IPv6`;
    it(title, { skip: isAvailable && !hasIpv6 && 'this machine has no IPv6' }, async (t) => {
      // Tests listen only on loopback, so this records the address that was asked for, and binds loopback instead.
      const { listen } = Server.prototype;
      const hosts = [];
      t.mock.method(Server.prototype, 'listen', function (options, ...rest) {
        const host = { '0.0.0.0': '127.0.0.1', '::': '::1' }[options.host];
        if (host === undefined) return listen.call(this, options, ...rest);
        hosts.push(options.host);
        if (isAvailable || options.host !== '::') return listen.call(this, { ...options, host }, ...rest);
        process.nextTick(() => this.emit('error', new Error('listen EAFNOSUPPORT')));
        return this;
      });
      const all = 'http://0.0.0.0:0';
      const member = await start(t, { ...flagsOf('a', all, all), 'listen-metrics-urls': all });
      assert.deepEqual(hosts.slice(-3), Array(3).fill(isAvailable ? '::' : '0.0.0.0'));
      const url = urlOf(member).replace('0.0.0.0', isAvailable ? '[::1]' : '127.0.0.1');
      assert.equal((await fetch(`${url}/livez`)).status, 200);
    });
  }

  it('the --auto-tls certificate is reused until it expires', async (t) => {
    const flags = { ...flagsOf('a', at(0, 'https')), 'auto-tls': true, 'self-signed-cert-validity': 2 };
    const [cert, key] = ['cert.pem', 'key.pem'].map((name) => join(flags['data-dir'], 'fixtures', 'client', name));
    const serve = async () => {
      const member = await start(t, flags);
      assert.equal(await statusOverTls(urlOf(member), { ca: cert }), 200);
      await member.stop();
      return readFileSync(cert, 'utf8');
    };
    const first = await serve();
    const { validFromDate, validToDate } = new X509Certificate(first);
    assert.equal(Math.round((validToDate - validFromDate) / (365 * 86_400_000)), 2);
    assert.equal(await serve(), first);
    await createSelfSigned({ cert, key }, ['127.0.0.1'], -0.5);
    await serve();
  });

  it('without a trusted CA, clients need no certificate, as in etcd', async (t) => {
    const authority = await CertificateAuthority.open(join(root, 'no-ca'));
    const { cert, key } = await authority.issue('server', ['127.0.0.1'], 1);
    for (const tls of [{ 'cert-file': cert, 'key-file': key }, { 'auto-tls': true }]) {
      const flags = { ...flagsOf('a', at(0, 'https')), ...tls };
      const member = await start(t, flags);
      const trusted = 'auto-tls' in tls ? join(flags['data-dir'], 'fixtures/client/cert.pem') : authority.ca;
      const { stderr } = await runRecorded(['put', 'key', 'value', '--endpoints', urlOf(member), '--ca', trusted]);
      assert.equal(stderr, '');
      await member.stop();
    }
  });

  it('peer URLs are listed with their own scheme before any member has published its URLs', async (t) => {
    const [client, ...peers] = await freePorts(3);
    const [a, b] = peers.map((port, index) => flagsOf(`m${index}`, at(client), at(port, 'https')));
    launch(t, { ...a, 'peer-auto-tls': true, 'initial-cluster': clusterOf(a, b) }); // no quorum without b
    const { members } = await until(() => call(at(client), 'cluster/member/list').catch(() => undefined));
    assert.deepEqual(
      members.map(({ peerURLs }) => peerURLs),
      peers.map((port) => [at(port, 'https')]),
    );
  });

  it('a member added as a voter is listed as in etcd, and can join with --peer-auto-tls', async (t) => {
    const [a, b] = (await freePorts(2)).map((port, index) => ({
      ...flagsOf(`m${index}`, at(0), at(port, 'https')),
      'peer-auto-tls': true,
    }));
    const url = urlOf(await start(t, a));
    const { member, members } = await call(url, 'cluster/member/add', { peerURLs: [b['listen-peer-urls']] });
    const listed = (await call(url, 'cluster/member/list')).members;
    const unstarted = { ID: member.ID, peerURLs: [b['listen-peer-urls']] };
    assert.deepEqual([member, members[1], listed[1]], [unstarted, unstarted, unstarted]);
    assert.match((await call(url, 'cluster/member/promote', { ID: member.ID })).message, /promote a learner member$/);

    const joined = launch(t, { ...b, 'initial-cluster': clusterOf(a, b), 'initial-cluster-state': 'existing' });
    await joined.ready();
    // Coterie's own command shows that the member is really a learner.
    const { stdout } = await runRecorded(['member', 'list', '--json', '--endpoints', urlOf(joined)]);
    assert.deepEqual(
      stdout.match(/"learner": ?\w+/g)?.map((field) => field.endsWith('true')),
      [false, false],
      stdout,
    );
  });
});

describe('a revocation list', async () => {
  const authority = await CertificateAuthority.open(join(root, 'authority'));
  const { ca } = authority;
  const [server, app, revoked] = await Promise.all(
    ['server', 'app', 'revoked'].map((name) => authority.issue(name, ['127.0.0.1'], 365)),
  );

  async function writeList(name, days) {
    const signingAlgorithm = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
    const der = createPrivateKey(readFileSync(join(root, 'authority', 'ca.key'))).export({
      type: 'pkcs8',
      format: 'der',
    });
    const { rawData } = await x509.X509CrlGenerator.create({
      issuer: new X509Certificate(readFileSync(ca)).subject,
      signingKey: await subtle.importKey('pkcs8', der, signingAlgorithm, false, ['sign']),
      signingAlgorithm,
      thisUpdate: new Date(Date.now() - 2 * 86_400_000),
      nextUpdate: new Date(Date.now() + days * 86_400_000),
      entries: [{ serialNumber: new X509Certificate(readFileSync(revoked.cert)).serialNumber }],
    });
    writeFileSync(join(root, name), Buffer.from(rawData));
    return join(root, name);
  }

  it('under coterie etcd, an expired revocation list stays in use', async (t) => {
    const member = await start(t, {
      ...flagsOf('a', at(0, 'https')),
      ...{ 'cert-file': server.cert, 'key-file': server.key, 'trusted-ca-file': ca },
      'client-crl-file': await writeList('etcd.crl', -1),
      'listen-metrics-urls': at(0),
    });
    const stranger = await (await CertificateAuthority.open(join(root, 'other'))).issue('app', [], 1);
    const statuses = [app, revoked, stranger].map((files) => statusOverTls(urlOf(member), { ca, ...files }));
    assert.deepEqual(await Promise.all(statuses), [200, null, null]);
    const [, metrics] = /serving metrics at (\S+)/.exec(member.log.join('\n'));
    assert.equal(await (await fetch(`${metrics}/readyz/revocation_list`)).text(), 'ok\n');
  });

  it('outside coterie etcd, a revocation list causes a warning before expiry, and fails readiness after', async (t) => {
    const log = [];
    const crl = await writeList('serve.crl', 5.5);
    await using served = await serveMember({
      ...loadSecurity({ ca, crl, ...server, allowAnonymous: true }),
      onLog: (line) => log.push(line),
    });
    const probes = await serveMetrics(served.member, { host: '127.0.0.1', port: 0 });
    t.after(() => probes.close());
    const probe = async (path) => (await fetch(`http://${probes.address}${path}`)).text();
    await served.monitor.checkWarnings();
    assert.match(log.join('\n'), /the revocation list of a expires in 5 days/);
    const { stdout } = await runRecorded(['status', '--endpoints', served.address, '--ca', ca]);
    assert.match(stdout, /the revocation list of a expires in 5 days/);
    await writeList('serve.crl', -1);
    assert.match(await probe('/readyz'), /\[-\]revocation_list failed: the revocation list of a expired on/);
    assert.match(await probe('/health'), /"false"/);
    await writeList('serve.crl', 100);
    assert.equal(await probe('/readyz/revocation_list'), 'ok\n');
  });
});
