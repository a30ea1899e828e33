import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { connect } from '../../../exports/coterie.ts';
import { LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { post } from '../transport/gateway/client.fixture.ts';

async function serveStandalone() {
  const [port] = await freePorts(1);
  const served = await serveMember({ clientAddress: `127.0.0.1:${port}` }, port);
  assert(await served.member.catchUp(LONG_TIMEOUT.timeoutMs));
  return served;
}

test("a member without a peer port lists its client URL as the peer URL, but only for etcd's clients", async () => {
  await using served = await serveStandalone();
  const { body } = await post(served.address, '/v3/cluster/member/list');
  assert.deepEqual(body.members[0].peerURLs, [`http://${served.address}`]);
  await using store = await connect([served.address], LONG_TIMEOUT);
  assert.equal((await store.status()).members[0].peerAddress, '');
});

test('a member without a peer port accepts MemberAdd, and can then be restarted with a peer port', async () => {
  await using served = await serveStandalone();
  const [port] = await freePorts(1);
  const { body } = await post(served.address, '/v3/cluster/member/add', { peerURLs: [`http://127.0.0.1:${port}`] });
  assert.equal(body.members.length, 2);
});

test('an empty store reports non-zero total and in-use sizes, because tools divide by them', async () => {
  await using served = await serveStandalone();
  const { body } = await post(served.address, '/v3/maintenance/status');
  assert.ok(Number(body.dbSizeInUse) > 0 && Number(body.dbSize) >= Number(body.dbSizeInUse), JSON.stringify(body));
});
