import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../src/exports/coterie.ts';
import { savedForms } from '../../../src/runtimes/host/encodings.fixture.ts';
import { serveMember } from '../../../src/store/server/served.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS } from '../../support/until.ts';

test('a password file works whatever its encoding and line ending', async () => {
  await using served = await serveMember();
  const terminal = { env: { COTERIE_ENDPOINTS: served.address }, input: async () => '\ufeffsécret \r\n\r\n' };
  for (const line of ['user add root', 'user grant root root', 'auth enable'])
    assert.equal((await runRecorded(line.split(' '), terminal)).stderr, '');
  const read = async (password) => {
    await using store = await connect(served.address, { user: 'root', password, timeoutMs: PATIENCE_MS });
    return await store.get('k');
  };
  for (const [name, bytes] of savedForms('sécret ')) assert.equal(await read(String(bytes)), null, name);
  await assert.rejects(read('sécret\n'), { code: 'wrongPassword' });
});

test('PEM files with a byte order mark and CRLF can be revoked, served and trusted', async (t) => {
  const root = temporaryDirectory(t);
  const out = join(root, 'certs');
  const saveAsOnWindows = () => {
    for (const file of readdirSync(out).map((name) => join(out, name)))
      writeFileSync(
        file,
        readFileSync(file, 'utf8')
          .replace(/^\ufeff?/, '\ufeff')
          .replace(/\r?\n/g, '\r\n'),
      );
  };
  await runRecorded(['certs', 'a=127.0.0.1', '--clients', 'app,old', '--out', out]);
  saveAsOnWindows();
  assert.equal((await runRecorded(['certs', '--revoke', join(out, 'old.pem'), '--out', out])).code, 0);
  saveAsOnWindows();
  const tlsOf = (name) => ({
    ca: join(out, 'ca.pem'),
    crl: join(out, 'crl.pem'),
    cert: join(out, `${name}.pem`),
    key: join(out, `${name}.key`),
  });
  const address = `127.0.0.1:${(await freePorts(1))[0]}`;
  await using member = await open(join(root, 'data'), { name: 'a', cluster: { a: address }, ...tlsOf('a') });
  await member.put('k', 'v');
  await using client = await connect(address, { ...tlsOf('app'), timeoutMs: PATIENCE_MS });
  assert.equal((await client.get('k')).valueText, 'v');
});
