/** A member of a sharded store can start only 131,071 times. The tests raise the count in its identity file. */
import assert from 'node:assert/strict';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { connect, open, type Store } from '../../../src/exports/coterie.ts';
import { setStarts } from '../../../src/store/server/start-limit.fixture.ts';
import { coterie } from '../../support/command.ts';
import { freePorts } from '../../support/ports.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually, PATIENCE_MS, until } from '../../support/until.ts';

const STARTS_MAX = 131_071;
const PATIENT = { timeoutMs: PATIENCE_MS };

async function run(...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await coterie(words);
  assert.equal(code, 0, stderr);
  return stdout;
}

/** Starts a member for each letter. A node that is added to the result is killed after the test too. */
async function startCluster(t: TestContext, names: string): Promise<TestNode[]> {
  const nodes: TestNode[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.kill())));
  const root = temporaryDirectory(t);
  const addresses = (await freePorts(2 * names.length)).map((port) => `127.0.0.1:${port}`);
  const cluster = Array.from(names, (name) => `${name}=${addresses.pop()}`).join();
  const flags = names.length === 1 ? [] : ['--cluster', cluster];
  for (const name of names)
    nodes.push(new TestNode({ name, client: addresses.pop(), calls: 0 }, join(root, name), flags));
  await Promise.all(nodes.map((node) => node.start()));
  for (const node of nodes) await eventually(async () => (await node.status())?.leader, 'a leader');
  return nodes;
}

async function restartAs(node: TestNode, start: number): Promise<void> {
  await node.stop();
  await setStarts(node.directory, start - 1);
  await node.start();
}

/** Writes through the JSON gateway, so that the member's router numbers the requests. A native client has its own ids. */
async function putThrough({ client }: TestNode, label: string): Promise<string[]> {
  const keys = Array.from({ length: 20 }, (_, index) => `${index % 2 ? 'a' : 'z'}/${label}/${index}`);
  for (const key of keys) {
    const request = { method: 'POST', body: JSON.stringify({ key: btoa(key), value: btoa(key) }) };
    let answer = '';
    const tryPut = async () => {
      const response = await fetch(`http://${client}/v3/kv/put`, request);
      answer = await response.text();
      return response.ok || undefined;
    };
    await until(tryPut, () => `a put of ${key} to succeed: ${answer}`);
  }
  return keys;
}

async function assertStored(store: Store, keys: readonly string[]): Promise<void> {
  for (const key of keys) assert.equal((await store.get(key))?.valueText, key);
}

test('a member over the restart limit refuses to start, and its replacement stores every put', async (t) => {
  const nodes = await startCluster(t, 'abc');
  const [a, b] = nodes;
  await run('shards', 'grow', '--at', 'm', '--endpoints', a.client);
  await restartAs(b, STARTS_MAX);
  const keys = await putThrough(b, 'last');
  await b.stop();
  for (let attempt = 0; attempt < 2; attempt += 1) {
    await assert.rejects(b.start(), /member "b" has started more than 131,071 times.* --join HOST:PORT --replace b'/s);
    keys.push(...(await putThrough(a, `meanwhile-${attempt}`)));
  }

  const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const flags = ['--peer', peer, '--join', a.client, '--replace', 'b'];
  const successor = new TestNode({ name: 'b.2', client, calls: 0 }, `${b.directory}.2`, flags);
  nodes.push(successor);
  await successor.start();
  keys.push(...(await putThrough(successor, 'after')));
  await using store = connect(a.client, PATIENT);
  await eventually(async () => (await store.status()).members.every(({ name }) => name !== 'b'), 'b to be removed');
  await assertStored(store, keys);
});

test('a sole member over the restart limit refuses to start, and backup and restore keep its keys and leases', async (t) => {
  const [node] = await startCluster(t, 'a');
  await restartAs(node, STARTS_MAX);
  await run('shards', 'grow', '--at', 'm', '--endpoints', node.client);
  const keys = await putThrough(node, 'last');
  {
    await using store = connect(node.client, PATIENT);
    await store.put('a/expires', '', { ttlMs: 3_600_000 });
    await store.transact((tx) => {
      for (const key of ['a/both', 'z/both']) tx.put(key, key);
    });
    await node.kill();
  }
  await assert.rejects(node.start(), /has started more than 131,071 times.* backup FILE --from /s);
  await assert.rejects(open(node.directory), { name: 'DirectoryError', code: 'tooManyStarts' });
  await setStarts(node.directory, 3_000_000);
  await assert.rejects(open(node.directory, { shared: true }), { code: 'tooManyStarts' });

  const file = join(temporaryDirectory(t), 'backup');
  await run('backup', file, '--from', node.directory);
  await rename(node.directory, `${node.directory}-old`);
  await run('restore', file, '--data', node.directory);
  await node.start();
  await run('shards', 'grow', '--at', 'm', '--endpoints', node.client);
  keys.push('a/both', 'z/both', ...(await putThrough(node, 'after')));
  await using store = connect(node.client, PATIENT);
  await assertStored(store, keys);
  assert.notEqual((await store.get('a/expires'))?.lease, 0n);
});

test('an unsharded store keeps running with a member over the restart limit, but cannot be sharded', async (t) => {
  const [a, b] = await startCluster(t, 'abc');
  await restartAs(b, STARTS_MAX + 1);
  const keys = await putThrough(b, 'before');
  for (const { client } of [a, b]) {
    const { code, stderr } = await coterie(['shards', 'grow', '--endpoints', client]);
    assert.equal(code, 1);
    assert.match(stderr, /cannot be sharded: member "b" has started more than 131,071 times.* --replace b/s);
    assert.match(await run('shards', '--endpoints', client), /not sharded/);
  }
  keys.push(...(await putThrough(b, 'after')));
  await using store = connect(a.client, PATIENT);
  await assertStored(store, keys);
});
