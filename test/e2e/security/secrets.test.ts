import assert from 'node:assert/strict';
import { createHash, createPrivateKey } from 'node:crypto';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, op, open } from '../../../src/exports/coterie.ts';
import { flagWords, shellLine } from '../../../src/runtimes/host/shell/words.ts';
import { Credentials } from '../../../src/runtimes/host/tls/credentials.ts';
import { quoteKey } from '../../../src/store/admin/errors.ts';
import { describeKeys } from '../../../src/store/api/calls/blocker.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { redact } from '../../../src/store/server/services/audit.ts';
import { freePorts } from '../../support/ports.ts';

const ROW = '_coterie/index/u%2F/v1/token/sSECRET/SECRET\n\0';
const ANYTHING = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };

test('the audit log names an index, but none of its values', async () => {
  const lines: string[] = [];
  await using served = await serveMember({ audit: 'writes', onLog: (...line) => lines.push(JSON.stringify(line)) });
  await using store = connect(served.address);
  const indexes = { token: { fields: ['token'], unique: true }, pair: { fields: ['team', 'token'] } };
  const users = store.collection('u/', ANYTHING, { indexes });
  await users.put('ann', { team: 'SECRET', token: 'SECRET/1' });
  await users.put('ann', { team: 'SECRET', token: 'SECRET/2' });
  await users.delete('ann');
  assert.doesNotMatch(lines.join(), /SECRET/);
  assert.match(lines.join(), /"_coterie\/index\/u%252F\/v1\/token\/…"/);
  assert.match(lines.join(), /"u\/ann"/);
});

test('the audit log has no indexed values from a namespace, however it is nested or named', async () => {
  const lines: string[] = [];
  await using served = await serveMember({ audit: 'writes', onLog: (...line) => lines.push(JSON.stringify(line)) });
  await using store = connect(served.address);
  const indexes = { token: { fields: ['token'], unique: true } };
  // lengths around the point at which long keys are truncated
  const long = Array.from({ length: 12 }, (_, at) => `${'n'.repeat(80 + 4 * at)}/`);
  for (const prefix of [
    't1/',
    'é %\n/',
    '_coterie/index/',
    '_coterie/index/a/v1/',
    '_coterie/index/a/v1/b/',
    ...long,
  ]) {
    const namespace = store.namespace(prefix);
    for (const view of [namespace, namespace.namespace('inner/')])
      await view.collection('u/', ANYTHING, { indexes }).put('ann', { token: 'SECRET/1' });
  }
  assert.doesNotMatch(lines.join(), /\/sS|SECRET/);
  assert.match(lines.join(), /"t1\/inner\/_coterie\/index\/u%252F\/v1\/token\/…"/);
});

test('indexed values are also redacted in range ends, shard bounds and errors, even under a prefix', async () => {
  await using store = await open(':memory:');
  for (const key of [ROW, `tenant/${ROW}`, `tenants/7/team/${ROW}`]) {
    for (const shown of [
      redact({ key: Buffer.from(key), end: Buffer.from(key) }),
      redact({ json: JSON.stringify({ type: 'split', at: key }) }),
      describeKeys({ from: key, to: key, partition: null }),
      quoteKey(Buffer.from(key)),
      await store.commit({ success: [op.put(key, ''), op.put(key, '')] }).catch((error) => error),
    ]) {
      assert.doesNotMatch(inspect(shown), /SECRET/);
      assert.match(inspect(shown), /v1\/token\/…/);
    }
  }
});

// An Ed25519 key is the shortest kind, and so the easiest to mistake for a path.
const seed = createHash('sha256').update('seed').digest();
const der = Buffer.concat([Buffer.from('302e020100300506032b657004220420', 'hex'), seed]);
const privateKey = createPrivateKey({ key: der, format: 'der', type: 'pkcs8' });
const pem = privateKey.export({ format: 'pem', type: 'pkcs8' });
const wrapped = btoa(pem).match(/.{1,76}/g);

function assertHidden(printed, key) {
  for (const piece of key.match(/.{16}/g)) assert(!printed.includes(piece), printed);
}

test('an encoded private key is not printed in an error as if it were a path', () => {
  for (const key of [
    btoa(pem),
    `"${btoa(pem)}"\n`,
    `data:;base64,${btoa(pem.repeat(50))}`,
    wrapped.join('\n'),
    pem.slice(3),
    ...['base64', 'base64url', 'hex'].flatMap((encoding) => [der.toString(encoding), seed.toString(encoding)]),
    der.toString('latin1'),
    JSON.stringify(privateKey.export({ format: 'jwk' })),
  ]) {
    for (const option of ['key', 'cert', 'ca', 'crl']) {
      assert.throws(
        () => new Credentials({ [option]: key }),
        (error) => {
          assertHidden(inspect(error), key);
          return error.code === 'badCertificate' && error.message.includes('decode it');
        },
      );
    }
  }
});

test('the path of a missing key file is shown', () => {
  for (const key of ['/missing/run/secrets/kubernetes/serviceaccount/tls1/key', 'C:\\Users\\Ann\\TLS\\member-key.pem'])
    assert.throws(
      () => new Credentials({ key }),
      ({ message }) => message.startsWith(`key "${key}" cannot be read`),
    );
});

test('the command line does not echo a private key', async () => {
  const address = `127.0.0.1:${await freePorts(1)}`;
  for (const typed of [
    ['status', '--endpoints', address, '--cert', btoa(pem), '--key', btoa(pem)],
    ['status', '--endpoints', address, '--key', ...wrapped],
    ['call', 'ping', '--server', address, '--key', btoa(pem)],
    ['etcd', '--key-file', ...wrapped],
    ['etcd', `--auth-token=jwt,priv-key=${btoa(pem)}=`],
  ]) {
    const { stderr } = await runRecorded(typed);
    assertHidden(stderr, btoa(pem));
    assert.match(stderr, /not shown/);
  }
});

test('a private key is not echoed if it is mistaken for a flag, or its flag precedes the command', async () => {
  const endpoints = ['--endpoints', `127.0.0.1:${await freePorts(1)}`];
  for (const [typed, advice] of [
    [['put', 'tls/key', pem], /put -- before/],
    [[`--key=${pem}`, 'status'], /must follow the command: got '--key'/],
  ]) {
    const { stderr } = await runRecorded([...typed, ...endpoints]);
    assertHidden(stderr, pem);
    assert.match(stderr, advice);
  }
});

test('a suggested command has a placeholder for an inline private key', () => {
  assert.equal(shellLine([...flagWords('key', pem), ...flagWords('cert', `\n${pem}`)]), '--key=FILE --cert FILE');
});
