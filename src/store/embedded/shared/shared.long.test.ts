import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe } from 'node:test';
import { storeSuite } from '../../facade/store.suite.ts';
import type { Store } from '../../facade/store.ts';
import { open } from '../open.ts';

const newDirectory = (): Promise<string> => mkdtemp(join(tmpdir(), 'coterie-shared-'));

describe('as its owner', () => {
  storeSuite('a shared store', async () => {
    const directory = await newDirectory();
    const store = await open(directory, { shared: true });
    return {
      store,
      tearDown: async () => {
        await store.close();
        await rm(directory, { recursive: true });
      },
    };
  });
});

describe('beside its owner', () => {
  let directory: string;
  let owner: Store;
  before(async () => {
    directory = await newDirectory();
    owner = await open(directory, { shared: true });
  });
  after(async () => {
    await owner.close();
    await rm(directory, { recursive: true });
  });

  storeSuite('a shared store', async () => {
    await owner.delete({ all: true });
    const store = await open(directory, { shared: true });
    return { store, tearDown: () => store.close() };
  });
});
