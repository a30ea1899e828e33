// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AdministeredCluster } from '../../admin/simulated-admin.fixture.ts';
import { fromByteString as bytes, toByteString } from '../../api/byte-string.ts';
import { AuthRequest } from '../../api/command_pb.ts';
import { EVERYTHING, put, range, remove } from '../../machine/requests.ts';
import { executeRestoreStep } from '../../server/maintenance/restore-steps.ts';
import { restoreInto } from './restore-into.ts';

const OPTIONS = { revision: 1e15, onProgress: () => {} };
const everything = (revision = 0) => range(EVERYTHING.key, { ...EVERYTHING, revision });
const plain = (kv) => ({ ...kv, key: toByteString(kv.key), value: kv.value.length });

/** 3,000 writes over 1,000 keys, of which every tenth is deleted in the end. */
const VERSIONS = Array.from({ length: 3_000 }, (_, index) => {
  const [key, round] = [index % 1_000, Math.floor(index / 1_000)];
  const version = round === 2 && key % 10 === 9 ? 0 : round + 1;
  const lease = key % 100 === round ? -7n : 0n;
  return {
    key: bytes(`k${1_000 + key}`),
    value: new Uint8Array(20),
    createRevision: 2 + key,
    modRevision: 2 + index,
    version,
    lease,
  };
});
const LIVE = VERSIONS.slice(2_000).filter(({ version }) => version > 0);

function source(id = 'first') {
  async function* records() {
    for (const kv of VERSIONS) yield { type: 'key', kv, sub: 0 };
    yield { type: 'lease', id: -7n, ttlSeconds: 5 };
    yield {
      type: 'users',
      users: { isEnabled: false, revision: 3, users: new Map(), roles: new Map([['reader', []]]) },
    };
  }
  return { id, records };
}

function destinationOf(store, onStep = (_step) => {}) {
  return {
    send: async (step) => {
      onStep(step);
      return store.retry(() => executeRestoreStep(store.hostAt('a'), step));
    },
    split: async (at) => assert.equal(store.wish({ type: 'split', at }), null),
  };
}

for (const [layout, settings] of Object.entries({ ranges: { splitBytes: 60_000 }, partitions: { partitions: 4 } })) {
  test(`an interrupted restore into ${layout} serves nothing, and a second run completes it`, async () => {
    const store = new AdministeredCluster([...'abc'], [...'de']).growBy(settings);
    store.put('k1000');
    await assert.rejects(restoreInto(source(), destinationOf(store), OPTIONS), /not empty \(keys: 1, leases: 0\)/);
    store.call(remove(bytes('k1000')));

    const steps = [];
    const interrupt = (step) => (step.type === 'finish' ? assert.fail('interrupted') : steps.push(step));
    await assert.rejects(restoreInto(source(), destinationOf(store, interrupt), OPTIONS), /did not finish/);
    for (const node of 'abcde') store.simulation.crash(node);
    for (const node of 'abcde') store.simulation.restart(node);
    store.settle();
    assert.throws(() => store.call(everything()), /ended as unavailable/); // this also outlasts the lease's TTL
    await assert.rejects(restoreInto(source('other'), destinationOf(store), OPTIONS), /part of another backup/);
    assert.equal(store.call(AuthRequest.of({ action: 'addUser', user: 'ann' })).code, 'restoring');
    if (layout === 'ranges') assert.match(store.wish({ type: 'split', at: 'z' }), /while a restore has not finished/);

    const { revision } = await restoreInto(source(), destinationOf(store), { ...OPTIONS, revision: 2e15 });
    const { rows, batch } = steps.find(({ type }) => type === 'load');
    const { group, epoch } = store.map.shards[0];
    const late = { type: 'restoreBatch', revision, run: 1, batch, isLast: false, epoch, rows, leases: [] };
    assert.equal(store.reply(store.begin({ type: 'order', group, command: late })).type, 'refused');
    assert.deepEqual(store.call(everything()).kvs.map(plain), LIVE.map(plain));
    assert.equal(store.call(everything(3_001)).code, 'compacted');
    assert(store.call(put(bytes('new'), bytes('v'))).revision > revision);
    assert.equal(store.call(AuthRequest.of({ action: 'addRole', role: 'reader' })).code, 'roleExists');
    assert.equal(store.call(AuthRequest.of({ action: 'addUser', user: 'ann' })).type, 'auth');
    assert(store.map.shards.length >= 4);
    const boundaries = store.map.shards.flatMap(({ from }) => from || []);
    assert.deepEqual(store.map.mergeable?.toSorted() ?? [], boundaries);
    for (const node of 'abcde') assert(store.held(node) < store.map.groups.size, `${node} holds everything`);

    assert.equal(store.call({ type: 'leaseTimeToLive', id: -7n, keys: true }).keys.length, 10);
    store.wait(8_000);
    assert.equal(store.call(everything()).kvs.length, LIVE.length + 1 - 10);
  });
}

test('a write that arrives as the restore begins cancels the restore, and is kept', async () => {
  const store = new AdministeredCluster([...'abc'], []).growBy({ partitions: 2 });
  const host = store.hostAt('a');
  const run = (job) => {
    if (job.command?.type === 'beginRestore') store.put('mine');
    return host.run(job);
  };
  const destination = { send: (step) => store.retry(() => executeRestoreStep({ ...host, run }, step)) };
  await assert.rejects(restoreInto(source(), destination, OPTIONS), /a client wrote to the target/);
  store.put('next');
  store.assertWhole();
});

test('a restore superseded by another restore is not advised to retry', async () => {
  const store = new AdministeredCluster([...'abc'], []).growBy({ partitions: 2 });
  const { send } = destinationOf(store);
  const overtaken = async (step) => {
    if (step.type === 'load') await restoreInto(source(), destinationOf(store), OPTIONS);
    return send(step);
  };
  await assert.rejects(restoreInto(source(), { send: overtaken }, OPTIONS), /another restore .* has finished/);
  assert.equal(store.call(everything()).kvs.length, LIVE.length);
});

test('of two backups whose restores begin at the same revision, only the first is loaded', async () => {
  const store = new AdministeredCluster([...'abc'], []).growBy({ partitions: 2 });
  const host = store.hostAt('a');
  const run = async (job) => {
    if (job.command?.type === 'beginRestore') await host.run({ ...job, command: { ...job.command, source: 'other' } });
    return host.run(job);
  };
  const destination = { send: (step) => store.retry(() => executeRestoreStep({ ...host, run }, step)) };
  await assert.rejects(restoreInto(source(), destination, OPTIONS), /part of another backup/);
});

test('a key too large for a request is refused before the target store is closed to clients', async () => {
  const store = new AdministeredCluster([...'abc'], []).growBy({ partitions: 2 });
  async function* records() {
    yield { type: 'key', kv: { ...VERSIONS[0], value: new Uint8Array(3_000_000) }, sub: 0 };
  }
  await assert.rejects(
    restoreInto({ id: 'large', records }, destinationOf(store), OPTIONS),
    /the key "k1000" .* 3000005 bytes.* --max-request-bytes/,
  );
  store.put('next');
});

test('a restored lease is revoked while a shard without its keys is down', async () => {
  const store = new AdministeredCluster([...'abc'], [...'de']).growBy({ bounds: ['m'], movesMax: 0, deadMs: 600_000 });
  for (const [index, nodes] of ['abc', 'abc', 'ade'].entries()) store.move(index + 1, [...nodes]);
  await restoreInto(source(), destinationOf(store), OPTIONS);
  store.wait(1_000);
  for (const node of 'de') store.simulation.crash(node);
  assert.equal(store.call({ type: 'leaseRevoke', id: -7n, grantedAt: 0 }).type, 'leaseRevoke');
  assert.equal(store.call(range(bytes('k'), { end: bytes('l') })).kvs.length, LIVE.length - 10);
});
