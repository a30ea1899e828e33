/** Runs the suites of `Store` and of the recipes inside a namespace that has neighbours on both sides. */
import assert from 'node:assert/strict';
import { op, type Store } from '../../../exports/coterie.ts';
import { prefixEnd } from '../../client/kv/bytes.ts';
import type { LockFixture } from '../../recipes/lock/lock.suite.ts';
import type { StoreFixture } from '../store.suite.ts';

/** Several levels, with a character that is not ASCII and bytes that are not UTF-8. */
export const ODD_PREFIX: Uint8Array = Buffer.concat([Buffer.from('ténants/'), Buffer.of(0xff, 0xff), Buffer.from('/')]);

/** Returns a namespace that the suites can use as a store. `owner` compacts for it, and closing it closes `client`. */
function asStore(client: Store, owner: Store): Store {
  const view = client.namespace(ODD_PREFIX);
  return Object.assign(view, {
    compact: owner.compact.bind(owner),
    backup: owner.backup.bind(owner),
    close: client.close.bind(client),
  });
}

/** Writes the keys that are closest to the namespace. Returns a function that checks that nothing outside has changed. */
async function addNeighbours(owner: Store): Promise<() => Promise<void>> {
  const end = prefixEnd(ODD_PREFIX);
  const keys = [Buffer.of(0), ODD_PREFIX.subarray(0, -1), ODD_PREFIX, end, Buffer.of(0xff, 0xff, 0xff)];
  await owner.commit({ success: keys.map((key) => op.put(key, 'neighbour')) });
  const readOutside = async () => [
    ...(await Array.fromAsync(owner.range({ from: '', to: Buffer.concat([ODD_PREFIX, Buffer.of(0)]) }))),
    ...(await Array.fromAsync(owner.range({ from: end }))),
  ];
  const before = await readOutside();
  return async () => assert.deepEqual(await readOutside(), before);
}

/** @param owner  may read and write all keys, and is closed by the fixture */
export async function storeInNamespace(owner: Store, client: Store, hasGaps = false): Promise<StoreFixture> {
  await client.namespace(ODD_PREFIX).delete({ all: true });
  const { connect, tearDown } = await clientsInNamespace(owner, () => client);
  return { store: connect(), hasGaps, tearDown: () => client.close().then(tearDown) };
}

/** @param owner  may read and write all keys, and is closed by the fixture */
export async function clientsInNamespace(owner: Store, connect: () => Store): Promise<LockFixture> {
  const checkNeighbours = await addNeighbours(owner);
  return {
    connect: () => asStore(connect(), owner),
    tearDown: () => checkNeighbours().finally(() => owner.close()),
  };
}
