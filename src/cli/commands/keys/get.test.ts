import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, op } from '../../../exports/coterie.ts';
import { BackedStore } from '../../../store/facade/backed-store.ts';
import { LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

test('get prints one revision, although its keys are changed and compacted between its pages', async (t) => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  const writeAll = (value: string) =>
    store.commit({ success: Array.from({ length: 40 }, (_, n) => op.put(`k${10 + n}`, value)) });
  const { range } = BackedStore.prototype;
  t.mock.method(BackedStore.prototype, 'range', async function* (...given) {
    for await (const kv of range.apply(this, given)) {
      if (kv.keyText === 'k10') await store.compact((await writeAll('new')).revision);
      yield kv;
    }
  });
  for (const flags of [[], ['--json']]) {
    await writeAll('old');
    const { stdout, stderr } = await runRecorded(['get', 'k', '--prefix', '--endpoints', served.address, ...flags]);
    assert.deepEqual([stderr, stdout.match(/\b(old|new)\b/g)], ['', Array(40).fill('new')]);
  }
});

test('get --json reads a large range only as fast as it is printed, and at one revision', async (t) => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  const keys = Array.from({ length: 80 }, (_, n) => `k${10 + n}`);
  for (const key of keys) await store.put(key, Buffer.alloc(2 ** 20, 0xff));
  const { revision } = await store.put('other', '');
  const { range } = BackedStore.prototype;
  let read = 0;
  t.mock.method(BackedStore.prototype, 'range', async function* (...given) {
    for await (const kv of range.apply(this, given)) {
      read += 1;
      yield kv;
    }
  });
  const chunks = [];
  const write = async (chunk) => {
    if (chunks.push(chunk) > 1) return;
    await store.delete('k89');
    assert.ok(read < keys.length, `${read} keys were read before the first one was printed`);
  };
  const { stderr } = await runRecorded(['get', 'k', '--prefix', '--json', '--endpoints', served.address], { write });
  assert.equal(stderr, '');
  const { kvs, ...head } = JSON.parse(chunks.join(''));
  assert.deepEqual([head, kvs.map(({ key }) => key)], [{ revision, count: 80, more: false }, keys]);
});

test('txn --json and lease ttl print many keys in bounded chunks', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  await using lease = await store.lease(600);
  const keys = Array.from({ length: 100 }, (_, n) => `k${100 + n}`.padEnd(4_000, '-'));
  const { revision } = await store.commit({ success: keys.map((key) => op.put(key, 'v', { lease })) });
  const print = async (...words) => {
    const chunks = [];
    const terminal = { write: async (chunk) => void chunks.push(chunk), input: async () => 'then get k --prefix' };
    assert.equal((await runRecorded([...words, '--endpoints', served.address], terminal)).stderr, '');
    assert.ok(chunks.every(({ length }) => length < 100_000));
    return chunks.join('');
  };
  const kvs = await Array.fromAsync(store.range({ prefix: 'k' }));
  const txn = { succeeded: true, revision, results: [{ type: 'get', kvs, count: 100 }] };
  assert.equal(await print('txn', '--json'), `${JSON.stringify(txn)}\n`);
  const id = lease.id.toString(16);
  assert.deepEqual(JSON.parse(await print('lease', 'ttl', id, '--json')).keys.sort(), keys);
  assert.deepEqual((await print('lease', 'ttl', id)).split('\n').slice(1, -1).sort(), keys);
});
