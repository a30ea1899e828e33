// Does all that the npm package `etcd3` can do, at the etcd that ENDPOINT names.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, beforeEach, test } from 'node:test';
import { Etcd3, EtcdLeaseInvalidError, EtcdLockFailedError } from 'etcd3';

const etcd = new Etcd3({ hosts: process.env.ENDPOINT });
const client = etcd.namespace('etcd3/'); // others use this etcd meanwhile
beforeEach(() => client.delete().all());
after(() => etcd.close());

test('values are read in each encoding, one and many, sorted, counted and cut', async () => {
  await client.put('n/1').value('3');
  await client.put('n/2').value(2);
  await client.put('n/3').value('{"a":1}');
  assert.equal(await client.get('n/1').string(), '3');
  assert.equal(await client.get('n/2').number(), 2);
  assert.deepEqual(await client.get('n/3').json(), { a: 1 });
  assert.deepEqual(await client.get('n/1').buffer(), Buffer.from('3'));
  assert.equal(await client.get('none').string(), null);
  assert.equal(await client.get('none').exists(), false);
  const all = () => client.getAll().prefix('n/');
  assert.deepEqual(await all().keys(), ['n/1', 'n/2', 'n/3']);
  assert.equal(await all().count(), 3);
  assert.deepEqual(await all().sort('Value', 'Ascend').limit(2).strings(), { 'n/2': '2', 'n/1': '3' });
  const { header } = await client.get('n/1').exec();
  await client.put('n/1').value('later');
  assert.equal(await client.get('n/1').revision(header.revision).string(), '3');
});

test('writes and deletions tell what was there, and a touch keeps the value', async () => {
  await client.put('k').value('one');
  assert.equal((await client.put('k').value('two').getPrevious()).value.toString(), 'one');
  await client.put('k').touch();
  const { kvs } = await client.get('k').exec();
  assert.deepEqual([kvs[0].value.toString(), kvs[0].version], ['two', '3']);
  assert.deepEqual(
    (await client.delete().key('k').getPrevious()).map(({ value }) => value.toString()),
    ['two'],
  );
  assert.equal((await client.delete().key('k')).deleted, '0');
});

test('transactions take one branch, and those in software begin again on a conflict', async () => {
  await client.put('k').value('1');
  const swap = (from, to) =>
    client
      .if('k', 'Value', '==', from)
      .and('k', 'Version', '>', 0)
      .then(client.put('k').value(to))
      .else(client.get('k'));
  assert.equal((await swap('1', '2').commit()).succeeded, true);
  const { succeeded, responses } = await swap('1', '3').commit();
  assert.deepEqual([succeeded, responses[0].response_range.kvs[0].value.toString()], [false, '2']);
  let attempts = 0;
  await client.stm().transact(async (tx) => {
    attempts += 1;
    const value = await tx.get('k').number();
    if (attempts === 1) await client.put('k').value(10);
    await tx.put('k').value(value + 1);
  });
  assert.deepEqual([attempts, await client.get('k').number()], [2, 11]);
});

test('a namespace holds its keys, locks and transactions', async () => {
  const inside = client.namespace('in/');
  await inside.put('k').value('v');
  assert.equal(await client.get('in/k').string(), 'v');
  await inside.if('k', 'Value', '==', 'v').then(inside.put('k').value('w')).commit();
  assert.deepEqual(await inside.getAll().strings(), { k: 'w' });
  await inside.lock('l').do(async () => assert.equal((await client.getAll().prefix('in/l').keys()).length, 1));
  await inside.delete().all();
  assert.equal(await client.getAll().count(), 0);
});

test('a lease is kept alive, carries its keys, and takes them along', async () => {
  const lease = client.lease(60);
  const keptAlive = once(lease, 'keepaliveSucceeded');
  await lease.put('k').value('v');
  await keptAlive;
  assert.equal((await lease.keepaliveOnce()).TTL, '60');
  const id = await lease.grant();
  const { grantedTTL, keys } = await etcd.leaseClient.leaseTimeToLive({ ID: id, keys: true });
  assert.deepEqual([grantedTTL, keys.map(String)], ['60', ['etcd3/k']]);
  assert.ok((await etcd.leaseClient.leaseLeases()).leases.some(({ ID }) => ID === id));
  await lease.revoke();
  assert.equal(await client.get('k').exists(), false);
});

test('who loses a lease hears of it', async () => {
  const lease = client.lease(60);
  const lost = once(lease, 'lost');
  const id = await lease.grant();
  await etcd.leaseClient.leaseRevoke({ ID: id });
  await assert.rejects(lease.keepaliveOnce(), EtcdLeaseInvalidError);
  await lost;
  await assert.rejects(async () => client.put('k').value('v').lease(id), /requested lease not found/);
});

test('a lock has one holder', async () => {
  const [first, second] = [client.lock('l').ttl(60), client.lock('l').ttl(60)];
  await first.acquire();
  await assert.rejects(second.acquire(), EtcdLockFailedError);
  await first.release();
  await second.acquire();
  await second.release();
});

test('an election is won by the first, then by the next, and observed', async () => {
  const election = client.election('office', 60);
  const observer = await election.observe();
  const changes = [];
  observer.on('change', (leader) => changes.push(leader));
  const first = election.campaign('a');
  await first.wait();
  const second = election.campaign('b');
  await second.getCampaignKey();
  assert.equal(await election.leader(), 'a');
  await first.proclaim('A');
  while (!changes.includes('A')) await once(observer, 'change');
  await Promise.all([second.wait(), first.resign()]); // it may be elected before the answer comes
  while (!changes.includes('b')) await once(observer, 'change');
  await second.resign();
  while (changes.at(-1) !== undefined) await once(observer, 'change');
  await observer.cancel();
});

test('watches tell of changes, as they are wanted and from where', async () => {
  const { header } = await client.put('w/1').value('one');
  // The first event may come with the answer that the watch is made, so that answer is not waited for.
  const watcher = client.watch().prefix('w/').startRevision(header.revision).withPreviousKV().watcher();
  const [first] = await once(watcher, 'put');
  assert.equal(first.value.toString(), 'one');
  const deletions = await client.watch().key('w/1').only('delete').create();
  const deleted = once(deletions, 'delete');
  const next = once(watcher, 'put');
  await client.put('w/1').value('two');
  const [kv, previous] = await next;
  assert.deepEqual([kv.value.toString(), previous.value.toString()], ['two', 'one']);
  await client.delete().all();
  assert.equal((await deleted)[0].key.toString(), 'w/1');
  await Promise.all([watcher.cancel(), deletions.cancel()]);
});

test('a watch of what was compacted is cancelled', async () => {
  await client.put('k').value('1');
  const { header } = await client.put('k').value('2');
  await etcd.kv.compact({ revision: header.revision });
  const watcher = client.watch().key('k').startRevision('1').watcher();
  const [error] = await once(watcher, 'error');
  assert.match(error.message, /canceled/);
});

test('members, and how one is, are told', async () => {
  const { members } = await etcd.cluster.memberList({ linearizable: true });
  const { header, leader, version } = await etcd.maintenance.status();
  for (const id of [header.member_id, leader]) assert.ok(members.some(({ ID, isLearner }) => ID === id && !isLearner));
  assert.match(version, /^3\.\d+\.\d+$/);
  assert.deepEqual((await etcd.maintenance.alarm({ action: 'Get' })).alarms, []);
});

test('there are no roles and no users', async () => {
  assert.deepEqual(await etcd.getRoles(), []);
  assert.deepEqual(await etcd.getUsers(), []);
});
