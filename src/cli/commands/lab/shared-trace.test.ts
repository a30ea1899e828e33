// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { readFile, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../../test/support/ports.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../../test/support/tools.ts';
import { eventually } from '../../../../test/support/until.ts';
import { compare, connect, op } from '../../../exports/coterie.ts';
import { encode } from '../../../exports/kernel.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const MARKER = 'TopSecret';
const NUMBER = 481_516_234;
const PASSWORD = `${MARKER}-root`;
const ROOT = { user: 'root', password: PASSWORD, ...LONG_TIMEOUT };

/** Returns the secrets in a saved trace, as text or in its byte arrays. */
function secretsIn(trace: string, secrets = [MARKER, 'scrypt']): string[] {
  return secrets.filter((secret) => trace.includes(secret) || trace.includes(Buffer.from(secret).toString('hex')));
}

/** Returns the session ids and nonce secrets found in a saved trace, in any encoding that a trace uses. */
function sessionSecretsIn(trace: string): string[] {
  const ids = Array.from(trace.matchAll(/"(?:session":|client":")(\d{16})/g), ([, id]) => Number(id));
  const nonces = Array.from(trace.matchAll(/"nonce":"(\w{16})/g), ([, nonce]) => nonce);
  const forms = ids.flatMap((id) => [String(id), id.toString(16), Buffer.from(encode(id)).toString('hex')]);
  return [...new Set([...nonces, ...forms])];
}

async function run(typed: string[], input = '') {
  const printed = await runRecorded(typed, { input: async () => input });
  assert.equal(printed.code, 0, printed.stderr + printed.stdout.slice(-1_000));
  return printed;
}

function asRoot({ address }, line: string, input?: string) {
  return run([...line.split(' '), '--endpoints', address, '--user', `root:${PASSWORD}`], input);
}

function recorded(t) {
  const directory = temporaryDirectory(t);
  return { directory, recording: { directory: join(directory, 'recording'), bytesMax: 2 ** 28 } };
}

/** Saves a recording without values, and checks that the trace replays. */
async function share(directory: string, ...range: string[]) {
  const file = join(directory, 'shared.trace');
  const quiet = ['--node', 'none'];
  const { stderr } = await run(['replay', directory, ...range, ...quiet, '--save', file, '--without-values']);
  assert.match((await run(['replay', file, ...quiet])).stdout, /replay matches/);
  return { trace: await readFile(file, 'utf8'), warning: stderr };
}

async function addUsers(served) {
  await asRoot(served, 'user add root', PASSWORD);
  await asRoot(served, 'user grant root root');
  await asRoot(served, 'user add ann', `${MARKER}-first`);
  await asRoot(served, 'user passwd ann', `${MARKER}-second`);
  await asRoot(served, 'auth enable');
}

/** Opens several sessions concurrently, so that a single step executes more than one open. */
async function openSessions({ address }) {
  const write = async () => {
    await using store = connect(address, LONG_TIMEOUT);
    await store.put('opened', '');
  };
  await Promise.all(Array.from({ length: 8 }, write));
}

async function addLearner({ member }, store, options, peers) {
  const change = { type: 'addLearner', node: 'b', to: { peer: peers.b, client: '' } } as const;
  await eventually(async () => (await member.changeMembers(change, LONG_TIMEOUT)) === null, 'a learner');
  const joins = BigInt((await store.status()).clusterId).toString(16);
  const joined = await serveMember({ ...options, name: 'b', cluster: new Map(Object.entries(peers)), joins });
  await eventually(() => joined.member.status().members.some((m) => m.name === 'b'), 'the new member');
  return joined;
}

/** Sends the marker in every kind of request that has a value, and reads it back in every kind of response. */
async function useValues(store) {
  const value = (name: string) => `${MARKER}-${name}`;
  const keys = ['a', 'b', 'c', 'x', 'y', 'z'];
  const { revision } = await store.put('start', '');
  await Promise.all(Array.from({ length: 40 }, (_, at) => store.put(keys[at % 6], value(`${at}`))));
  await store.put('large', MARKER.repeat(2_000));
  await store.put('leased', value('leased'), { lease: await store.lease(60) });
  await store.put('a', value('a'), { previous: true });
  await store.put('z', value('z'));
  for (let round = 0; round < 3; round += 1) await Promise.all([...keys, 'absent'].map((key) => store.get(key)));
  await store.getMany(keys);
  await Array.fromAsync(store.range({ prefix: '' }));
  for (const [key, relation, operand, holds] of [
    ['a', 'equals', 'a', true],
    ['a', 'equals', 'b', false],
    ['z', 'notEquals', 'y', true],
    ['z', 'greaterThan', 'long', true],
    ['a', 'lessThan', '', false],
  ]) {
    const check = compare.value(key)[relation](value(operand));
    const nested = op.txn({ compares: [check], success: [op.put('y', value('nested'), { previous: true })] });
    const txn = store
      .txn()
      .if(check)
      .then(op.put('b', value('then')), nested, op.get('z'));
    assert.equal((await txn.else(op.get('a')).commit()).succeeded, holds);
  }
  await store
    .txn()
    .then(op.put('c', value('c')), op.get('a'))
    .commit();
  await store.commit({ success: [op.get({ prefix: '' }, { sortBy: 'value' })] });
  await store.delete('c', { previous: true });
  await store.transact(async (tx) => tx.put('x', `${(await tx.get('a')).valueText}!`));
  await (await store.elect('leader', { value: value('candidate') })).release();
  await store.topic('news').publish(value('message'));
  for await (const change of store.watch({ prefix: '' }, { revision, previous: true }))
    if (change.keyText === 'c' && change.type === 'delete') break;
}

for (const [layout, shards] of Object.entries({ 'one group': null, ranges: ['m'], 'hash partitions': 2 })) {
  test(`a redacted trace of ${layout} has no value, password hash or session id, and replays like its recording`, async (t) => {
    const [first, second] = [recorded(t), recorded(t)];
    const [a, b] = (await freePorts(2)).map((port) => ({ host: '127.0.0.1', port }));
    {
      await using served = await serveMember({ ...first, listen: a });
      await using store = connect(served.address, ROOT);
      await openSessions(served);
      await addUsers(served);
      await store.put('inherited', MARKER);
      if (shards !== null) await enableSharding([served], shards);
      await useValues(store);
      if (Array.isArray(shards)) await asRoot(served, 'shards split y');
      await store.compact((await store.put('compacted', MARKER)).revision);
    }
    {
      // After a restart, secrets appear in the recovered log, in rows read from disk, and in the data that a new member
      // fetches.
      await using served = await serveMember({ ...first, listen: a });
      await using store = connect(served.address, ROOT);
      await using joined = await addLearner(served, store, second, { a, b });
      if (shards !== null) await eventually(() => asRoot(served, 'shards move 2 a,b').catch(() => null), 'a move');
      served.member.startRecordingFile();
      await using remote = connect(joined.address, ROOT);
      await useValues(remote);
    }
    for (const { directory } of [first, second]) {
      const file = join(directory, 'whole.trace');
      await run(['replay', directory, '--from', '1', '--node', 'none', '--save', file]);
      const whole = await readFile(file, 'utf8');
      assert.deepEqual(secretsIn(whole), [MARKER, 'scrypt']);
      const sessionSecrets = sessionSecretsIn(whole);
      assert.ok(sessionSecrets.length > 0);
      for (const range of [['--from', '1'], []]) {
        const { trace, warning } = await share(directory, ...range);
        assert.deepEqual([secretsIn(trace), secretsIn(trace, sessionSecrets), warning], [[], [], '']);
      }
    }
  });

  test(`a redacted trace of ${layout} has no counter values, and replays with a warning`, async (t) => {
    const options = recorded(t);
    {
      await using served = await serveMember(options);
      await using store = connect(served.address, LONG_TIMEOUT);
      if (shards !== null) await enableSharding([served], shards);
      await store.put('a', String(NUMBER));
      await store.increment('a', 0);
      await store.increment('b', NUMBER);
      await store.transact((tx) => [tx.add('c', NUMBER), tx.add('z', NUMBER)]);
      await store.getMany(['a', 'b', 'c', 'z']);
      const queue = store.queue('mail');
      await using _worker = await queue.work(() => MARKER);
      await (await queue.add(MARKER)).result?.();
      await store.put('last', MARKER);
    }
    const { trace, warning } = await share(options.directory, '--from', '1');
    assert.deepEqual(secretsIn(trace, [MARKER, String(NUMBER)]), []);
    assert.deepEqual(secretsIn(trace, ['last']), ['last']);
    assert.match(warning, /^coterie: warning: the run depends on its values, so from step \d+ on/);
  });
}

test('a redacted trace has no secrets from a snapshot, on the sender or the receiver', async (t) => {
  const [first, second] = [recorded(t), recorded(t)];
  const [a, b] = (await freePorts(2)).map((port) => ({ host: '127.0.0.1', port }));
  {
    await using served = await serveMember({ ...first, listen: a });
    await using store = connect(served.address, ROOT);
    await openSessions(served);
    await addUsers(served);
    await store.put('a', MARKER);
    // When the recording starts a new file, at most 1 MiB of the log stays in memory.
    await store.put('large', 'x'.repeat(2 ** 20));
    served.member.startRecordingFile();
    await eventually(() => served.member.core.acceptor.log.bytes < 2 ** 20, 'a short log');
    await using _joined = await addLearner(served, store, second, { a, b });
  }
  const file = join(first.directory, 'whole.trace');
  await run(['replay', first.directory, '--from', '1', '--node', 'none', '--save', file]);
  const secrets = [MARKER, 'scrypt', ...sessionSecretsIn(await readFile(file, 'utf8'))];
  for (const { directory } of [first, second]) {
    const { trace, warning } = await share(directory, '--from', '1');
    assert.deepEqual([secretsIn(trace, [...secrets, 'snapshotRows']), warning], [['snapshotRows'], '']);
  }
});

test('a redacted trace has no data from a backup that was restored into the shards', async (t) => {
  const options = recorded(t);
  const backup = join(temporaryDirectory(t), 'backup');
  {
    await using source = await serveMember();
    await using store = connect(source.address, ROOT);
    await addUsers(source);
    await store.put('a', MARKER);
    await asRoot(source, `backup ${backup}`);
    await using target = await serveMember(options);
    await enableSharding([target], ['m']);
    await run(['restore', backup, '--into', target.address]);
  }
  const { trace, warning } = await share(options.directory, '--from', '1');
  assert.deepEqual([secretsIn(trace, [MARKER, 'scrypt', 'ann']), warning], [['ann'], '']);
});

test('only its owner can read a saved trace, even if it replaces a public file', {
  skip: skipWithoutPosix(),
}, async (t) => {
  const options = recorded(t);
  await (await serveMember(options))[Symbol.asyncDispose]();
  const [created, replaced] = ['created', 'replaced'].map((name) => join(options.directory, name));
  await writeFile(replaced, '', { mode: 0o644 });
  for (const file of [created, replaced]) {
    await run(['replay', options.directory, '--save', file]);
    assert.equal((await stat(file)).mode & 0o777, 0o600);
  }
});
