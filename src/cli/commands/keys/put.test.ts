import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { servedCollections, stdin } from '../collections/served-collections.fixture.ts';

const { store, cli } = await servedCollections();

const bytesOf = async (key) => Buffer.from((await store.get(key)).value);

test('--stdin stores the exact bytes', async () => {
  for (const value of ['\n', '-', '\ufeffa\r\nb\n', Buffer.from('fffe0000', 'hex'), randomBytes(1_000_000)]) {
    const bytes = Buffer.from(value);
    const inputChunks = () => Readable.from([bytes.subarray(0, 1), bytes.subarray(1)]);
    const { code, stderr } = await cli('put config --stdin', { inputChunks, isInputPiped: () => true });
    assert.deepEqual([code, stderr], [0, '']);
    assert.ok(bytes.equals(await bytesOf('config')));
  }
});

test('--stdin works with the other flags, and --hex applies only to the key', async () => {
  await cli('put 6b --stdin --hex --namespace t/ --ttl 1h --if-absent', stdin('00ff'));
  assert.equal((await cli('put t/k --stdin --if-absent', stdin('other'))).code, 1);
  const { valueText, lease } = await store.get('t/k');
  assert.equal(valueText, '00ff');
  assert.notEqual(lease, 0n);
});

test('put leaves the key unchanged if the value is missing, empty on stdin, given twice or endless', async () => {
  await store.put('config', 'kept');
  async function* endless() {
    for (const chunk = Buffer.alloc(2 ** 20); ;) yield chunk;
  }
  for (const [line, terminal, expected] of [
    ['put config', stdin('new'), /VALUE is missing.* --stdin$/m],
    ['put config --stdin=false', stdin('new'), /VALUE is missing.* --stdin$/m],
    ['put --stdin', stdin('new'), /KEY is missing$/m],
    ['put config --stdin', stdin(''), /stdin is empty/],
    ['put config - --stdin', stdin('new'), /--stdin cannot be combined with VALUE/],
    ['put config --stdin', { inputChunks: () => null }, /stdin is a terminal/],
    ['put config --stdin', { inputChunks: endless }, /stdin is larger than the limit/],
    ['put config --stdin --ttl 1h --lease 1', { inputChunks: assert.fail }, /--ttl and --lease/],
  ]) {
    const { code, stderr } = await cli(line, terminal);
    assert.match(stderr, expected);
    assert.equal(code, 2);
  }
  assert.equal((await store.get('config')).valueText, 'kept');
});

test('put stores "-" literally, with a warning if stdin is piped', async () => {
  assert.equal((await cli('put a -')).stderr, '');
  assert.equal((await cli('put b other', { isInputPiped: () => true })).stderr, '');
  const { code, stderr } = await cli('put c -', { ...stdin('unread'), isInputPiped: () => true });
  assert.match(stderr, /^coterie: warning: .* --stdin$/m);
  assert.deepEqual([code, (await store.get('c')).valueText], [0, '-']);
});

test('a value that looks like a boolean may follow a flag', async () => {
  await cli('put enabled --if-absent true');
  assert.equal((await store.get('enabled')).valueText, 'true');
});

test('get --raw is the inverse of --stdin', async () => {
  for (const value of ['\n', 'a', '\ufeffa\r\n\x1b', Buffer.from('fffe000a', 'hex'), randomBytes(1_000_000)]) {
    const bytes = Buffer.from(value);
    for (const key of ['k', '6b --hex --namespace t/']) {
      await cli(`put ${key} --stdin`, stdin(bytes));
      const chunks = [];
      const { code, stderr } = await cli(`get ${key} --raw`, { write: async (chunk) => chunks.push(chunk) });
      assert.deepEqual([code, stderr], [0, '']);
      assert.ok(bytes.equals(Buffer.concat(chunks)));
    }
  }
});

test('get --raw distinguishes an empty value from a missing key, reads old revisions, and escapes for a terminal', async () => {
  const { revision } = await store.put('k', 'a\x1b');
  assert.equal((await cli('get k')).stdout, 'a\x1b\n');
  assert.equal((await cli('get k --raw', { isTty: true })).stdout, (await cli('get k', { isTty: true })).stdout);
  await store.put('k', '');
  assert.deepEqual(await cli('get k --raw'), { code: 0, stdout: '', stderr: '' });
  assert.equal((await cli(`get k --raw --rev ${revision}`)).stdout, 'a\x1b');
  assert.deepEqual(await cli('get no --raw'), {
    code: 1,
    stdout: '',
    stderr: "coterie: the key 'no' does not exist\n",
  });
});

test('get --raw rejects flags that would print anything but a single value', async () => {
  for (const flag of ['--prefix', '--range z', '--keys-only', '--json']) {
    const { code, stdout, stderr } = await cli(`get k --raw ${flag}`);
    assert.deepEqual([code, stdout], [2, '']);
    assert.match(stderr, new RegExp(`--raw cannot be combined with ${flag.split(' ')[0]}`));
  }
});
