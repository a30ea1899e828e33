import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '../../../../../test/support/ports.ts';
import { connect } from '../../../../exports/coterie.ts';
import { AuthRequest } from '../../../api/command_pb.ts';
import { LONG_TIMEOUT, serveMember } from '../../served.fixture.ts';
import { MemoryClient } from '../../transport/memory.fixture.ts';
import { MEMORY_ORIGIN } from '../../transport/memory-call.ts';
import { enableAuth, methodsOf } from '../services.fixture.ts';
import { Authenticator } from './authenticator.ts';

// A joining member replays the log, so it can hold keys before it learns that authentication is enabled.
test('a joining member serves no data until it has the user list, but passes the liveness probe', async (t) => {
  const [port = 0] = await freePorts(1);
  await using served = await serveMember({ joins: 'abc', cluster: new Map([['a', { host: '127.0.0.1', port }]]) });
  t.mock.method(served.member, 'catchUp', async () => false); // as it would after its five-second timeout
  await using store = connect(served.address, { timeoutMs: 60_000 });
  await assert.rejects(store.get('key', { consistency: 'stale' }), {
    code: 'unavailable',
    message: /still receiving its data/,
  });
  const statusOf = async (path: string) => (await fetch(`http://${served.address}${path}`)).status;
  assert.deepEqual([await statusOf('/'), await statusOf('/livez')], [503, 200]);
});

test('the liveness probe passes if a snapshot transfer starts during the probe', async (t) => {
  await using served = await serveMember();
  const { catchUp } = served.member.core;
  t.mock.method(served.member, 'call', async () => {
    Object.assign(catchUp, { receiving: 1 });
    throw new Error('there is no state to read');
  });
  assert.equal((await fetch(`http://${served.address}/livez`)).status, 200);
});

// After an error about its token, etcd's Go client logs in and sends the write again.
test('a write executed through a lagging member still succeeds if authentication is enabled just afterwards', async (t) => {
  await using served = await serveMember();
  const { member } = served;
  const call = member.call.bind(member);
  const post = (path, body) =>
    fetch(`http://${served.address}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) });
  assert(await member.catchUp(LONG_TIMEOUT.timeoutMs));
  await post('auth/user/add', { name: 'root', options: { no_password: true } });
  await post('auth/user/grant', { user: 'root', role: 'root' });
  const { mock: catchUps } = t.mock.method(member, 'catchUp', async () => false);
  t.mock.getter(member, 'isAuthLoaded', () => catchUps.callCount() > 0);
  t.mock.method(member, 'call', async (request, options) => {
    const response = await call(request, options);
    await call(AuthRequest.of({ action: 'enable' }), LONG_TIMEOUT);
    return response;
  });
  const put = async () => (await post('kv/put', { key: btoa('key') })).text();
  assert.match(await put(), /"revision":"2"/);
  assert.match(await put(), /user name is empty/);
});

test('a token may have one case-sensitive "Bearer " prefix wherever it is sent, as in etcd 3.7', async (t) => {
  await using served = await serveMember();
  const token = await enableAuth(new MemoryClient(methodsOf(t, served.member)));
  const body = JSON.stringify({ key: btoa('key') });
  for (const [sent, isValid] of [
    [token, true],
    [`Bearer ${token}`, true],
    [`bearer ${token}`, false],
    [`Bearer Bearer ${token}`, false],
    ['Bearer unknown', false],
  ]) {
    for (const header of ['authorization', 'grpc-metadata-authorization', 'grpc-metadata-token']) {
      const headers = { [header]: sent };
      const response = await fetch(`http://${served.address}/v3/kv/range`, { method: 'POST', headers, body });
      assert.equal(response.ok, isValid, `${header}: ${sent}`);
    }
    const native = await new Authenticator(served.member).identify(sent, MEMORY_ORIGIN);
    assert.equal(typeof native === 'string', isValid, sent);
  }
});
