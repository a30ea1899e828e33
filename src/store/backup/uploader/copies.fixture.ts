import type { TestContext } from 'node:test';
import type { Member } from '../../server/api.ts';
import { serveMember } from '../../server/served.fixture.ts';
import { MemoryDestination } from '../destinations/memory.fixture.ts';
import { followMember } from './member-store.ts';
import type { SourceStore } from './source-store.ts';
import { TestClock, TestUploader, write } from './uploader.fixture.ts';
import type { UploaderOptions } from './uploader.ts';

export interface TestStore {
  readonly member: Member;
  readonly store: SourceStore;
  follow(options?: Partial<UploaderOptions>): TestUploader;
}

export interface SharedDestination {
  readonly destination: MemoryDestination;
  readonly clock: TestClock;
  /**
   * Starts a store with this cluster id and these keys. Two stores with the same id and keys simulate a copied
   * directory.
   */
  storeWith(clusterId: bigint, ...keys: string[]): Promise<TestStore>;
  paths(): string[];
}

/** Returns a destination to which several stores try to back up. */
export function setUp(t: TestContext): SharedDestination {
  const [destination, clock] = [new MemoryDestination(), new TestClock()];
  return {
    destination,
    clock,
    async storeWith(clusterId, ...keys) {
      const served = await serveMember();
      t.after(() => served[Symbol.asyncDispose]());
      const { member } = served;
      for (const key of keys) await write(member, key);
      const real = followMember(member);
      const store: SourceStore = {
        ...real,
        readHead: async (signal) => ({ ...(await real.readHead(signal)), clusterId }),
      };
      return {
        member,
        store,
        follow: (options) => new TestUploader(member, destination, clock, { store, ...options }),
      };
    },
    paths: () => [...destination.objects.keys()].sort(),
  };
}
