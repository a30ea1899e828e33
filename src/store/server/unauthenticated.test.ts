import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { freePorts } from '../../../test/support/ports.ts';
import { PATIENCE_MS } from '../../../test/support/until.ts';
import { put } from '../machine/requests.ts';
import type { Member } from './api.ts';
import { startMember } from './member/start-member.ts';
import { impersonate } from './unauthenticated.fixture.ts';

// These members have no TLS.
const directory = await mkdtemp(join(tmpdir(), 'coterie-strangers-'));
const [atA = 0, atB = 0, atC = 0] = await freePorts(3);
const cluster = new Map(
  Object.entries({ a: atA, b: atB, c: atC }).map(([name, port]) => [name, { host: '127.0.0.1', port }]),
);
const started: Member[] = [];
after(async () => {
  await Promise.all(started.map((member) => member.close()));
  await rm(directory, { recursive: true });
});

async function start(name: string): Promise<Member> {
  // As under `coterie etcd`, a and c found the cluster before they have met b.
  const options = { name, cluster, announces: false };
  const member = await startMember({ ...options, directory: join(directory, name), clientAddress: 'door:1' });
  started.push(member);
  return member;
}

async function assertServes(member: Member): Promise<void> {
  const { type } = await member.call(put(Uint8Array.of(1), Uint8Array.of(1)), { timeoutMs: PATIENCE_MS });
  assert.equal(type, 'put');
}

const [a, c] = await Promise.all([start('a'), start('c')]);
await assertServes(a);

test('a handshake with a forged incarnation does not get the real member rejected, before or after first contact', async () => {
  for (const isLast of [false, true]) {
    assert.deepEqual([await impersonate(atA), await impersonate(atC, { to: 'c' })], ['', '']);
    const b = await start('b');
    await assertServes(b);
    if (!isLast) await b.close();
  }
});

test('an unauthenticated peer cannot remove a member, whatever name it claims', async () => {
  const clusterId = a.status().clusterId.toString(16);
  for (const [to, { port }] of cluster)
    for (const from of ['stranger', ...cluster.keys()])
      assert.doesNotMatch(await impersonate(port, { from, to, clusterId }), /hello/);
  await assertServes(c);
  assert.deepEqual(
    c.status().members.map(({ name }) => name),
    ['a', 'b', 'c'],
  );
});

test('an unauthenticated peer cannot stop a member by claiming another cluster', async () => {
  for (const from of ['b', 'c']) await impersonate(atA, { from, clusterId: 'f00' });
  await assertServes(a);
});

test('a refusal reveals no names to an unauthenticated peer', async () => {
  const id = a.status().clusterId.toString(16);
  for (const guess of [{ cluster: 'x' }, { cluster: 'x', protocol: 0 }, { protocol: 0 }, {}]) {
    const answer = await impersonate(atA, { from: 'y', to: 'z', ...guess });
    assert.match(answer, /refused/);
    for (const secret of [id, '"a"', 'door:1', ...('cluster' in guess ? ['a,b,c'] : [])])
      assert.ok(!answer.includes(secret), answer);
  }
});
