import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deadlineIdAfter } from '../../../store/api/deadline.ts';
import { leaseDigits } from '../../../store/machine/lease/leases.ts';
import { serveMember } from '../../../store/server/served.fixture.ts';
import { cliAt, servedCollections } from '../collections/served-collections.fixture.ts';

const { store, cli } = await servedCollections();

test('a per-key deadline shows its TTL like a lease, but cannot be listed, revoked or renewed', async () => {
  await cli('put t/k v --ttl 1h');
  const id = leaseDigits((await store.get('t/k')).lease);
  assert.match((await cli(`lease ttl ${id}`)).stdout, /^3\d\d\d s until the deadline\nt\/k\n$/);
  const printed = /"lease":"(-\d+)"/.exec((await cli('get t/k --json')).stdout)[1];
  assert.match((await cli(`lease ttl -- ${printed}`)).stdout, /until the deadline/);
  assert.equal(JSON.parse((await cli(`lease ttl ${id} --json`)).stdout).grantedTtlSeconds, null);
  for (const line of ['lease list', 'lease list --namespace t/']) assert.equal((await cli(line)).stdout, '');
  for (const [line, message] of [
    [`revoke ${id}`, /is the deadline of a key with a TTL, and cannot be revoked: delete the key/],
    [`keep-alive ${id}`, /is the deadline of a key with a TTL, and cannot be renewed: put the key again/],
    [`ttl ${leaseDigits(deadlineIdAfter(-250))}`, /deadline 8020000000000000 has passed/],
  ]) {
    const { code, stderr } = await cli(`lease ${line}`);
    assert.match(stderr, message);
    assert.equal(code, 1);
  }
  assert.equal((await cli(`put t/other v --lease ${id}`)).code, 0);
  assert.equal(await store.count({ prefix: 't/' }), 2);
});

test('in a store without per-key deadlines, a lease may use an id from their range', async () => {
  await using served = await serveMember({ avoidsDeadlines: true });
  const [run, id] = [cliAt(served.address), deadlineIdAfter(0)];
  await served.member.call({ type: 'leaseGrant', id, ttlSeconds: 600 });
  const digits = leaseDigits(id);
  await run(`put t/k v --lease ${digits}`);
  assert.equal((await run('lease list --namespace t/')).stdout, `${digits}\n`);
  assert.match((await run(`lease ttl ${digits}`)).stdout, /^\d+ s of 600 s\n/);
  for (const line of [`keep-alive ${digits} --once`, `revoke ${digits}`])
    assert.equal((await run(`lease ${line}`)).code, 0);
});
