import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { Members } from '../../../src/store/client/members.ts';
import { hosts, newAddresses } from './hosts.ts';

async function coterie(...words: string[]) {
  assert.equal((await runRecorded(words)).stderr, '');
}

test('a host is replaced twice, and the deploy is rolled back', async (t) => {
  const service = await hosts(t);
  const [first, spare] = [await newAddresses(), await newAddresses()];
  const { a, b } = first;
  await service.start(first, 'a', 'b', 'c');
  await service.write('c', '1');
  await service.stop('c');
  service.differences();
  await service.start({ a, b, c: spare.a }, 'c-second');
  await service.write('c-second', '2');
  await service.stop('c-second');

  // This replacement is interrupted: its host never starts.
  await using members = new Members([a, b]);
  await members.add(spare.b, 'c', 'c.2');
  await service.start({ a, b, c: spare.c }, 'c-third');
  assert.deepEqual(await service.members('c-third'), { a, b, 'c.4': spare.c });
  assert.equal(service.differences(), '');
  await service.write('c-third', '3');
  await service.stop('c-third');

  await assert.rejects(service.start(first, 'c'), { code: 'removed', message: /move ".*" aside and start again/ });
  await service.start(first, 'c-emptied');
  assert.deepEqual(await service.members('c-emptied'), { a, b, 'c.5': first.c });
  assert.deepEqual(await service.keys('c-emptied'), ['1', '2', '3']);
});

test('with TLS, all instances move to new addresses and back, and a copy of a disk is refused', async (t) => {
  const service = await hosts(t, (name) => ({
    ca: service.path('tls/ca.pem'),
    cert: service.path(`tls/${name}.pem`),
    key: service.path(`tls/${name}.key`),
  }));
  await coterie('certs', '--out', service.path('tls'));
  const [first, second] = [await newAddresses(), await newAddresses()];
  await service.start(first, 'a', 'b', 'c');
  await service.write('a', '1');
  await service.stop('a', 'b', 'c');
  await service.copy('a');

  await service.start(second, 'a', 'b');
  await service.write('a', '2');
  assert.deepEqual(await service.members('a'), { ...second, c: first.c }, 'only c changes the address of c');
  assert.match(service.differences(), new RegExp(`"c" at ${second.c}, but member "c" is recorded at ${first.c}`));
  await service.start(second, 'c');
  assert.deepEqual(await service.members('c'), second);
  await service.stop('a');
  await assert.rejects(service.start(second, 'a-copy'), { code: 'lostData' });
  await service.stop('b', 'c');

  await service.start(first, 'a', 'b', 'c');
  assert.deepEqual(await service.keys('b'), ['1', '2']);
  assert.deepEqual(await service.members('b'), first);
  await assert.rejects(service.startWith('a-copy', { cluster: first, listen: second.a }), { code: 'duplicateMember' });
});

test('a store that began in one process survives rotated addresses and a lost disk', async (t) => {
  const service = await hosts(t);
  const { a, b, c } = await newAddresses();
  await service.startWith('b', { name: undefined });
  await service.write('b', 'key');
  await service.stop('b');
  await service.start({ a, b, c }, 'a', 'b', 'c');
  assert.doesNotMatch(service.differences(), /remove|recorded/);
  await service.stop('a', 'b', 'c');
  await service.start({ a: b, b: c, c: a }, 'a', 'b', 'c-new');
  assert.deepEqual(await service.keys('c-new'), ['key']);
  assert.deepEqual(await service.members('c-new'), { 'a.2': b, a: c, 'c.2': a });
});

test('a host of a sharded store is replaced, and an instance backs the store up', async (t) => {
  const service = await hosts(t);
  const [first, { c }] = [await newAddresses(), await newAddresses()];
  await service.start(first, 'a', 'b', 'c');
  await runRecorded(['shards', 'grow', '--at', 'm', '--endpoints', first.a]);
  for (const key of 'az') await service.write('a', key);
  await service.stop('c');
  await service.start({ ...first, c }, 'c-new');
  assert.deepEqual(await service.members('c-new'), { a: first.a, b: first.b, 'c.2': c });
  const store = service.store('c-new');
  assert.ok((await store.status()).groups);
  await assert.rejects(store.backup(service.path('no/file')), { name: 'DirectoryError', code: 'directoryUnusable' });
  const { file } = await store.backup(service.path('backups/'));
  await coterie('restore', file, '--data', service.path('a-restored'));
  await service.startWith('a-restored', {});
  assert.deepEqual(await service.keys('a-restored'), ['a', 'z']);
});

test('an instance restarts at the old address of a member that has not moved yet', async (t) => {
  const service = await hosts(t);
  const { a, b, c } = await newAddresses();
  await service.start({ a, b, c }, 'a', 'b', 'c');
  await service.stop('a', 'c');
  await service.start({ a: c, b, c: a }, 'a');
  await service.write('a', 'key');
  await service.stop('a');
  await service.start({ a: c, b, c: a }, 'a');
  assert.deepEqual(await service.keys('a'), ['key']);
});

test('a copy of a paused member cannot join the live cluster, but an unresponsive old port does not block a move', async (t) => {
  const service = await hosts(t);
  const [live, other] = [await newAddresses(), await newAddresses()];
  await service.start(live, 'a', 'b', 'c');
  await service.stop('c');
  await service.copy('c');
  // The port of a paused process accepts connections, and sends nothing.
  const paused = createServer((socket) => socket.resume().on('error', () => {}));
  paused.listen(Number(live.c.split(':')[1]), '127.0.0.1');
  t.after(() => paused.close());
  await assert.rejects(service.start(other, 'c-copy'), { code: 'duplicateMember', message: /may be paused/ });
  assert.deepEqual(await service.members('a'), live);
  await service.stop('a', 'b');
  await service.start(other, 'a', 'b', 'c');
});
