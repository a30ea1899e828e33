import 'reflect-metadata';
import assert from 'node:assert/strict';
import { KeyObject, subtle } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import * as x509 from '@peculiar/x509';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { USAGE } from '../../../src/runtimes/host/tls/certificates.ts';
import { Credentials } from '../../../src/runtimes/host/tls/credentials.ts';
import { loadSecurity } from '../../../src/store/server/security.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const directory = temporaryDirectory();
const inDays = (days: number) => new Date(Date.now() + days * 86_400_000);

async function issue(name: string, issuer, { isAuthority = false, usages = [], days = 1, keysOf = null } = {}) {
  const { publicKey, privateKey } = keysOf ?? (await subtle.generateKey(ALGORITHM, true, ['sign', 'verify']));
  const subject = `CN=${name}`;
  const certificate = await x509.X509CertificateGenerator.create({
    ...{ subject, publicKey, notBefore: inDays(-2), notAfter: inDays(days), signingAlgorithm: ALGORITHM },
    ...{ issuer: issuer?.subject ?? subject, signingKey: issuer?.privateKey ?? privateKey },
    extensions: [
      new x509.BasicConstraintsExtension(isAuthority, undefined, true),
      ...(isAuthority ? [] : [new x509.SubjectAlternativeNameExtension([{ type: 'ip', value: '127.0.0.1' }])]),
      ...(usages.length === 0 ? [] : [new x509.ExtendedKeyUsageExtension(usages)]),
    ],
  });
  const key = KeyObject.from(privateKey).export({ type: 'pkcs8', format: 'pem' });
  const { serialNumber } = certificate;
  return { subject, publicKey, privateKey, key, pem: certificate.toString('pem'), serialNumber };
}

async function listOf({ subject, privateKey }, revoked = [], days = 1) {
  const { rawData } = await x509.X509CrlGenerator.create({
    ...{ issuer: subject, signingKey: privateKey, signingAlgorithm: ALGORITHM },
    ...{ thisUpdate: inDays(-2), nextUpdate: inDays(days) },
    entries: revoked.map(({ serialNumber }) => ({ serialNumber })),
  });
  return { pem: x509.PemConverter.encode(rawData, 'X509 CRL') };
}

const bundle = (...parts) => parts.map(({ pem }) => pem).join('\n');
const identity = (...chain) => ({ cert: bundle(...chain), key: chain[0].key });

function save(name: string, text: string): string {
  writeFileSync(join(directory, name), text);
  return join(directory, name);
}

/** Checks that the store works over the native protocol, and then over gRPC. */
async function use(address: string, options): Promise<void> {
  await using store = connect(address, options);
  await store.put('key', 'value');
  await store.status();
}

const root = await issue('root', null, { isAuthority: true });
const middle = await issue('middle', root, { isAuthority: true });
const lower = await issue('lower', middle, { isAuthority: true });
const sibling = await issue('sibling', root, { isAuthority: true });
const [member, client, deep] = [await issue('a', middle), await issue('app', middle), await issue('deep', lower)];

for (const [name, authorities, chain] of [
  ['as the only certificate in "ca"', [middle], [member]],
  ['in both "ca" and "cert"', [middle], [member, middle, root]],
  ['in "ca" with its root', [root, middle], [member]],
  ['in "ca" with another intermediate', [sibling, middle], [member]],
  ['in "cert" only', [root], [member, middle]],
  ['in "ca" with a subordinate intermediate', [middle, lower], [deep]],
]) {
  test(`an intermediate authority works ${name}`, async () => {
    const lists = await Promise.all([root, middle, lower].map((authority) => listOf(authority)));
    const tls = { ca: bundle(...authorities), ...identity(...chain) };
    for (const options of [{ ...tls, crl: bundle(...lists) }, tls]) {
      await using served = await serveMember(loadSecurity({ ...options, clientCertAuth: true }));
      await use(served.address, options);
      const flags = Object.entries(options).flatMap(([flag, pem]) => [`--${flag}`, save(flag, pem)]);
      assert.equal((await runRecorded(['member', 'list', '--endpoints', served.address, ...flags])).stderr, '');
      const request = get(`https://${served.address}/livez`, { ...tls, ca: bundle(root, middle), agent: false });
      assert.equal((await once(request, 'response'))[0].resume().statusCode, 200);
    }
  });
}

test('an intermediate CA in "ca" can anchor a chain with another intermediate, until it expires', async (t) => {
  const tls = { ca: middle.pem, ...identity(deep, lower) };
  await using served = await serveMember(loadSecurity({ ...tls, clientCertAuth: true }));
  await use(served.address, tls);
  const credentials = new Credentials({ ca: middle.pem });
  assert.match(String(credentials.current().settings.ca), /TRUSTED/);
  t.mock.timers.enable({ apis: ['Date'], now: inDays(2) });
  assert.doesNotMatch(String(credentials.current().settings.ca), /TRUSTED/);
});

test('members that trust only an intermediate authority form a cluster', async () => {
  const ports = await freePorts(2);
  const cluster = { a: `127.0.0.1:${ports[0]}`, b: `127.0.0.1:${ports[1]}` };
  const options = { cluster, ca: middle.pem, crl: bundle(await listOf(middle)), ...identity(member) };
  const stores = await Promise.all(['a', 'b'].map((name) => open(join(directory, name), { name, ...options })));
  try {
    await stores[0].put('key', 'value');
    assert.equal((await stores[1].get('key'))?.valueText, 'value');
  } finally {
    await Promise.all(stores.map((store) => store.close()));
  }
});

test('trust in an intermediate authority does not extend to its root, nor beyond its usages and validity', async () => {
  const forClients = await issue('for clients', root, { isAuthority: true, usages: [USAGE.clientAuth] });
  const expired = await issue('expired', root, { isAuthority: true, days: -1 });
  const ca = bundle(middle, forClients, expired);
  await using served = await serveMember(loadSecurity({ ca, ...identity(member), clientCertAuth: true }));
  await use(served.address, { ca, ...identity(await issue('x', forClients)) });
  for (const issuer of [root, sibling, expired, client]) {
    const stranger = identity(await issue('x', issuer), issuer);
    await assert.rejects(
      use(served.address, { ca, ...stranger }),
      /closed the connection after receiving our certificate/,
      issuer.subject,
    );
  }
  for (const issuer of [sibling, forClients]) {
    await using other = await serveMember(loadSecurity(identity(await issue('x', issuer), issuer)));
    await assert.rejects(use(other.address, { ca }), /its certificate|CERT_REJECTED/);
  }
});

test("an intermediate CA's revocation lists apply to servers and clients, and are reloaded", async () => {
  const ca = save('reloaded-ca', sibling.pem);
  const crl = save('reloaded-crl', bundle(await listOf(middle)));
  await using served = await serveMember(loadSecurity({ ca, crl, ...identity(member) }));
  const options = { ca: middle.pem, ...identity(client) };
  await assert.rejects(use(served.address, options), /closed the connection after receiving our certificate/);
  save('reloaded-ca', middle.pem);
  await using store = connect(served.address, options);
  await store.status();
  save('reloaded-crl', bundle(await listOf(middle, [client, lower])));
  await assert.rejects(use(served.address, options), /may be revoked/);
  await assert.rejects(store.status(), { code: 'unavailable' });
  await assert.rejects(use(served.address, { ...options, ...identity(deep, lower) }), /may be revoked/);
  await use(served.address, { ...options, ...identity(member) });
  for (const [lists, message] of [
    [[await listOf(middle, [member])], /is revoked/],
    [[await listOf(middle), await listOf(root, [middle])], /is revoked/],
    [[await listOf(middle, [], -1)], /list has expired/],
    [[await listOf(root)], /has no revocation list|without a revocation list/],
  ])
    await assert.rejects(use(served.address, { ca: middle.pem, crl: bundle(...lists) }), message);
});

test("under etcd's rules, a client's copy of a revoked intermediate authority does not hide the revocation", async () => {
  const crl = bundle(await listOf(root, [middle]));
  const server = await issue('a', root);
  const credentials = new Credentials({ ca: root.pem, crl, ...identity(server) }, { readsOnlyRevokedSerials: true });
  await using served = await serveMember({ tls: { credentials, isMutual: true } });
  const useAs = (...chain) => use(served.address, { ca: root.pem, ...identity(...chain) });
  await useAs(await issue('app', sibling), sibling);
  await assert.rejects(useAs(client, middle), /may be revoked/);
  // The root has not signed this copy. OpenSSL skips it because it has expired, but Node lists it as the issuer.
  const signer = { subject: root.subject, privateKey: middle.privateKey };
  const copy = await issue('middle', signer, { isAuthority: true, days: -1, keysOf: middle });
  await assert.rejects(useAs(client, copy, middle), /may be revoked/);
});

test("under etcd's rules, an expired CA certificate does not hide the revocation of its renewal", async () => {
  const crl = bundle(await listOf(root, [middle]));
  const server = await issue('a', root);
  const credentials = new Credentials({ ca: root.pem, crl, ...identity(server) }, { readsOnlyRevokedSerials: true });
  await using served = await serveMember({ tls: { credentials, isMutual: true } });
  const expired = await issue('middle', root, { isAuthority: true, days: -1, keysOf: middle });
  await assert.rejects(use(served.address, { ca: root.pem, ...identity(client, expired, middle) }), /may be revoked/);
});
