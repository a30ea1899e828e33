import assert from 'node:assert/strict';
import { connect as connectHttp2 } from 'node:http2';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { httpGet } from '../../../../../test/support/servers/http-get.ts';
import { allowedHostsProblem } from '../../../api/security/allowed-hosts.ts';
import { hostCheck } from '../../../api/security/host-check.ts';
import { hostCheckFor } from '../../security.ts';
import { serveMember } from '../../served.fixture.ts';

test('loopback and the allowed names pass, with any port, and names that resemble them do not', () => {
  const check = hostCheck(['DB.test', 'fd00::1'], 'the setting');
  for (const host of ['localhost', 'LocalHost.:80', 'a.localhost', '127.0.0.2:1', '[::1]:2', 'db.test:3', '[fd00::1]'])
    assert.equal(check(host), null, host);
  const others = ['', 'localhost.x.test', '127.0.0.1.x.test', 'xlocalhost', 'localhost@x.test', 'x.db.test', '0.0.0.0'];
  for (const host of others) assert.match(check(host) ?? '', /is not allowed: .* with the setting\n$/, host);
  assert.equal(hostCheck(['*'], '')('x.test'), null);
});

test('the allowed hosts list accepts only host names', () => {
  assert.equal(allowedHostsProblem(['db.test', 'db.test:80', '::1', '*']), null);
  for (const hosts of ['db.test', [1], ['http://db.test'], ['*.test']])
    assert.match(allowedHostsProblem(hosts) ?? '', /^must list host names/);
});

test('a member accepts its own address, and any name if it listens beyond loopback', async () => {
  assert.equal((await hostCheckFor({}, '127.0.0.1', 'db.test:2379'))('db.test'), null);
  assert.equal((await hostCheckFor({ insecure: true }, '0.0.0.0'))('x.test'), null);
  assert.notEqual((await hostCheckFor({ insecure: true }, '127.0.0.1'))('x.test'), null);
});

test('a member checks Host for its page over both versions of HTTP, and never for probes or metrics', async () => {
  await using served = await serveMember();
  const { port } = served;
  assert.match(await httpGet(port, '/'), /^200/);
  for (const target of ['/', '/?a', '//localhost/'])
    assert.match(await httpGet(port, target, 'x.test'), /^403 .*--allowed-hosts.*allowedHosts/);
  for (const target of ['/livez', '/version', '/metrics']) assert.match(await httpGet(port, target, 'x.test'), /^200/);
  const session = connectHttp2(`http://${served.address}`);
  const page = await text(session.request({ ':path': '/', ':authority': 'x.test' }));
  session.close();
  assert.match(page, /^host "x\.test" is not allowed/);
});
