// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { connect } from '../../exports/coterie.ts';
import { LONG_TIMEOUT, serveMember } from '../../store/server/served.fixture.ts';
import { allCommands } from '../commands/index.ts';
import { type Printed, runRecorded } from '../recorded-terminal.fixture.ts';
import type { Terminal } from '../terminal.ts';

const served = await serveMember();
const store = connect(served.address, LONG_TIMEOUT);
const directory = await mkdtemp(join(tmpdir(), 'coterie-namespace-'));
after(async () => {
  await store.close();
  await served[Symbol.asyncDispose]();
  await rm(directory, { recursive: true });
});

function cli(words: readonly string[], changes: Partial<Terminal> = {}): Promise<Printed> {
  return runRecorded(words, { ...changes, env: { COTERIE_ENDPOINTS: served.address, ...changes.env } });
}

/** Returns a function that runs a command line in a namespace, and resolves with its output. */
function inside(prefix: string): (line: string, changes?: Partial<Terminal>) => Promise<string> {
  return async (line, changes) => {
    const { code, stdout, stderr } = await cli([...line.split(' '), '--namespace', prefix], changes);
    assert.equal(code, 0, stderr);
    return stdout;
  };
}

/** Interrupts a command once it has printed something. */
async function firstOutput(words: readonly string[]): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  await cli(words, {
    write: async (chunk) => resolve(Buffer.from(chunk).toString()),
    interrupted: async () => void (await promise),
  });
  return promise;
}

test('the commands for keys stay inside a namespace', async () => {
  const t1 = inside('t1/');
  await store.put('t10/a', 'other');
  await t1('put a one');
  await t1('incr n');
  await t1('txn', { input: async () => 'then put b two\n' });
  assert.equal((await store.get('t1/b'))?.valueText, 'two');
  assert.equal(await t1('get  --prefix'), 'a\tone\nb\ttwo\nn\t1\n');
  assert.equal((await cli(['get', 'a'], { env: { COTERIE_NAMESPACE: 't1/' } })).stdout, 'one\n');
  assert.equal(await firstOutput(['watch', 'a', '--initial', '--namespace', 't1/']), 'put\ta\tone\n');
  assert.match(await firstOutput(['elect', 'boss', '--value', 'me', '--namespace', 't1/']), /^boss\/\w+\tme\n$/);
  await t1('del --all');
  assert.deepEqual([await store.count({ prefix: 't1/' }), await store.count({ prefix: 't10/' })], [0, 1]);
});

test('lease commands in a namespace show only its leases and keys, and do not revoke a shared lease', async () => {
  const leased = inside('leased/');
  const [own = '', shared = '', foreign = ''] = await Promise.all(
    [1, 2, 3].map(async () => (await leased('lease grant 600')).trim()),
  );
  await leased(`put a 1 --lease ${own}`);
  await leased(`put b 1 --lease ${shared}`);
  for (const id of [shared, foreign]) await cli(['put', `leased0/${id}`, '1', '--lease', id]);
  assert.equal(await leased('lease list'), `${own}\n${shared}\n`);
  assert.match(await leased(`lease ttl ${shared}`), /^\d+ s of 600 s\nb\n$/);
  for (const id of [shared, foreign]) {
    const { stderr } = await cli(['lease', 'revoke', id, '--namespace', 'leased/']);
    assert.match(stderr, /not revoked, because it has keys outside the namespace "leased\/"/);
  }
  await leased(`lease revoke ${own}`);
  assert.deepEqual([await leased('get  --prefix'), await store.count({ prefix: 'leased0/' })], ['b\t1\n', 2]);
});

test('locks, queues and crons use the namespace, and child programs and suggested commands inherit it', async () => {
  const file = join(directory, 'seen');
  const report = ['--', 'sh', '-c', 'echo "$COTERIE_NAMESPACE$COTERIE_LOCK_KEY" > "$0"', file];
  assert.equal((await cli(['lock', 'nightly', '--namespace', 'jobs/', ...report])).code, 0);
  assert.match(await readFile(file, 'utf8'), /^jobs\/nightly\/\w+\n$/);

  const jobs = inside('jobs/');
  const id = (await jobs('queue add mail 1')).trim();
  assert.match(await jobs('queue list'), /^mail +1 /m);
  assert.deepEqual(await store.queues(), []);
  const interrupted = async (): Promise<void> => void (await store.namespace('jobs/').queue('mail').result(id));
  await cli(['queue', 'work', 'mail', '--namespace', 'jobs/', ...report], { interrupted });
  assert.equal(await readFile(file, 'utf8'), 'jobs/\n');

  await using _cron = await store.namespace('jobs/').cron('report', '0 0 0 1 1 * 2199', () => {});
  assert.match(await jobs('cron list'), /^report /m);
  const { stderr } = await cli(['cron', 'remove', 'other', '--namespace', 'jobs/']);
  assert.match(stderr, /see 'coterie cron list --namespace jobs\/'/);
  const future = await cli(['get', 'a', '--rev', '99999', '--namespace', 'jobs/']);
  assert.match(future.stderr, /'coterie status' shows/);
});

test('a prefix that is empty or does not end in a slash is an error that names its source', async () => {
  for (const words of [
    ['del', '--all'],
    ['lease', 'grant', '60'],
    ['queue', 'list'],
  ]) {
    for (const prefix of ['t1', '']) {
      const { code, stderr } = await cli([...words, '--namespace', prefix]);
      assert.equal(code, 2);
      assert.match(stderr, /--namespace must end in "\/"/);
    }
  }
  const { stderr } = await cli(['get', 'a'], { env: { COTERIE_NAMESPACE: 't1' } });
  assert.match(stderr, /got "t1" \(--namespace is set by \$COTERIE_NAMESPACE\)/);
});

test('an empty $COTERIE_NAMESPACE does not widen a command to the whole store', async () => {
  const env = { COTERIE_NAMESPACE: '' };
  await store.put('kept/a', '1');
  for (const line of ['del --all', 'del kept/ --prefix', 'get kept/a', 'put kept/a 2', 'queue list']) {
    const { code, stderr } = await cli(line.split(' '), { env });
    assert.match(stderr, /got "" \(--namespace is set by \$COTERIE_NAMESPACE\)/, line);
    assert.equal(code, 2);
  }
  assert.equal((await cli(['get', 'a', '--namespace', 'kept/'], { env })).stdout, '1\n');
  // A command that never works inside a namespace cannot be widened.
  assert.equal((await cli(['alarm', 'disarm'], { env })).code, 0);
});

test('every command that connects either works inside a namespace or refuses it', async () => {
  for (const { name, flags, arguments: wanted } of await allCommands()) {
    if (!('endpoints' in flags) || 'namespace' in flags) continue;
    const { code, stderr } = await cli([...name.split(' '), ...wanted.map(() => served.address), '--namespace', 't1/']);
    assert.deepEqual([code, stderr.includes(`${name} acts on the whole store`)], [2, true], stderr);
  }
});

test('a namespace from the environment or config blocks store-wide commands, except read-only reports', async () => {
  const config = join(directory, 'config.json');
  await writeFile(config, '{ "namespace": "t1/" }');
  const missing = join(directory, 'missing');
  for (const env of [{ COTERIE_NAMESPACE: 't1/' }, { COTERIE_CONFIG: config }]) {
    for (const words of [
      ['compact', '1'],
      ['backup', missing],
      ['restore', missing, '--data', missing],
      ['snapshot', 'restore', missing, '--data-dir', missing],
      ['copy', served.address, missing],
      ['role', 'grant', 'nobody', 'read', 'a'],
      ['call', 'put', 'a', 'b', '--server', served.address],
    ]) {
      const { stderr } = await cli(words, { env });
      assert.match(stderr, /acts on the whole store.*\(--namespace is set by /, words.join(' '));
    }
    assert.equal((await cli(['member', 'list'], { env })).code, 0);
  }
});

test('a member refuses a bad list of monitored namespaces', async () => {
  const data = join(directory, 'data');
  const env = { COTERIE_MONITORED_NAMESPACES: 't1/,t2' };
  for (const words of [
    ['serve', '--data', data],
    ['up', '--data', data],
    ['etcd', '--data-dir', data],
  ]) {
    const { code, stderr } = await runRecorded(words, { env });
    assert.equal(code, 2);
    assert.match(stderr, /monitored.namespaces has a prefix that must end in "\/".*got "t2"/i);
  }
});
