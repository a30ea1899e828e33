import assert from 'node:assert/strict';
import { rm } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { connect } from '../../../src/exports/coterie.ts';
import { Empty } from '../../../src/store/api/header_pb.ts';
import { maintenanceService } from '../../../src/store/api/maintenance_pb.ts';
import { connectBackend } from '../../../src/store/client/connection.ts';
import { coterie } from '../../support/command.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

test('after total data loss and a restore, clients continue and discard the writes made since the backup', async (t) => {
  const cluster = await TestCluster.start();
  t.after(() => cluster.close());
  const data = dirname(cluster.node('a').directory);
  const file = join(data, 'store.backup');
  await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
  const mirror = new Map<string, string>();
  const mirrors = (expected: object) =>
    until(
      () => isDeepStrictEqual(Object.fromEntries(mirror), expected) || undefined,
      () => `the watcher has ${[...mirror]}`,
    );
  const ended = new AbortController();
  const watching = (async () => {
    for await (const { keyText, kv } of store.watch({ prefix: '' }, { initial: true, signal: ended.signal })) {
      if (kv === null) mirror.delete(keyText);
      else mirror.set(keyText, kv.valueText);
    }
  })();
  const told = assert.rejects(Readable.from(store.watch({ prefix: '' }, { revision: 1 })).toArray(), {
    code: 'compacted',
  });

  const lease = await store.lease(600);
  await store.put('leased', 'saved', { lease });
  for (const key of ['changed', 'deleted']) await store.put(key, 'saved');
  await succeed('backup', file, '--endpoints', (await cluster.follower()).client);
  await store.put('changed', 'lost');
  await store.delete('deleted');
  const seen = await store.put('added', 'lost');
  await mirrors({ leased: 'saved', changed: 'lost', added: 'lost' });
  const before = await store.status();

  await cluster.killAll();
  for (const { directory } of cluster.nodes) await rm(directory, { recursive: true });
  await succeed('restore', file, '--nodes', '3', '--data', data);
  await cluster.startAll();

  await told;
  await mirrors({ leased: 'saved', changed: 'saved', deleted: 'saved' });
  assert.notEqual((await store.status()).clusterId, before.clusterId);
  assert((await store.put('changed', 'new')).revision > seen.revision);
  const earlier = await hashAt(cluster.node('a').client);
  await lease.close();
  await mirrors({ changed: 'new', deleted: 'saved' });
  const hashes = new Set(await Promise.all(cluster.endpoints.map(hashAt)));
  assert.deepEqual([hashes.size, hashes.has(earlier)], [1, false]);
  ended.abort();
  await assert.rejects(watching, { name: 'AbortError' });
});

/** Runs a command and checks only its exit code, because a slow run prints its progress on stderr. */
async function succeed(...words: string[]): Promise<void> {
  const { code, stderr } = await coterie(words);
  assert.equal(code, 0, stderr);
}

async function hashAt(address: string): Promise<number> {
  const member = connectBackend([address], { timeoutMs: PATIENCE_MS });
  return (await member.request(maintenanceService.hash, Empty.of(), true).finally(() => member.close())).hash;
}
