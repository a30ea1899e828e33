import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { open } from '../open.ts';
import { storeSuite } from '../store.suite.ts';

storeSuite('a shared store', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'coterie-shared-'));
  const store = await open(directory, { shared: true });
  return {
    store,
    tearDown: async () => {
      await store.close();
      await rm(directory, { recursive: true });
    },
  };
});
