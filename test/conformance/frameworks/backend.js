/** Starts the store that a test file uses, with default settings: embedded, or in a server. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect, open } from 'coterie';
import { afterAll } from 'vitest';
// The path starts at the root, because this file runs from a copy in another folder.
import { TestCluster } from '../../../test/support/servers/cluster.ts';

export const IS_SERVER = process.env.CONFORMANCE_BACKEND === 'server';

/** Call it at the top level of a file. `endpoint` is null for an embedded store. */
export async function startBackend() {
  if (IS_SERVER) {
    const cluster = await TestCluster.start(1);
    const [endpoint] = cluster.endpoints;
    const store = connect(endpoint);
    afterAll(() => store.close().then(() => cluster.close()));
    return { store, endpoint };
  }
  const directory = await mkdtemp(join(tmpdir(), 'coterie-frameworks-'));
  const store = await open(directory);
  afterAll(() => store.close().then(() => rm(directory, { recursive: true })));
  return { store, endpoint: null };
}
